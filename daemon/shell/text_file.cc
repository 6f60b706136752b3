#include "daemon/shell/text_file.h"

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <system_error>

namespace torc::shell {

std::expected<std::string, std::string> read_text(const std::string& path) {
  std::error_code error;
  const std::uintmax_t bytes = std::filesystem::file_size(path, error);
  if (error) return std::unexpected(error.message());
  if (bytes > 16 << 20) return std::unexpected("is larger than 16 MiB");
  std::string text(bytes, '\0');
  std::ifstream file(path, std::ios::binary);
  if (!file.read(text.data(), static_cast<std::streamsize>(bytes))) {
    return std::unexpected("cannot be read");
  }
  return text;
}

}  // namespace torc::shell
