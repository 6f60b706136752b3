#include "daemon/ctl/files.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <memory>

namespace torc::ctl {
namespace {

std::unexpected<std::string> file_failure(const std::string& file) {
  return std::unexpected(file + ": " + std::strerror(errno));
}

}  // namespace

void CloseFile::operator()(std::FILE* file) const {
  if (file != stdin) std::fclose(file);
}

std::expected<File, std::string> open_input(const std::string& name) {
  File file(name == "-" ? stdin : std::fopen(name.c_str(), "rb"));
  if (!file) return file_failure(name);
  return file;
}

std::expected<std::string, std::string> read_file(const std::string& name, size_t bytes_max) {
  const auto opened = open_input(name);
  if (!opened) return std::unexpected(opened.error());
  std::FILE* file = opened->get();
  std::string text;
  char buffer[65536];
  while (const size_t got = std::fread(buffer, 1, sizeof buffer, file)) {
    text.append(buffer, got);
    if (text.size() > bytes_max) {
      return std::unexpected(name + ": more than " + std::to_string(bytes_max) + " bytes");
    }
  }
  if (std::ferror(file)) return file_failure(name);
  return text;
}

void reserve_closed_streams() {
  for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    // The lowest free number is the one that is opened.
    if (::fcntl(stream, F_GETFD) < 0)
      ::open("/dev/null", stream == STDIN_FILENO ? O_WRONLY : O_RDONLY);
  }
}

std::expected<void, std::string> flush_output() {
  if (std::fflush(stdout) == 0 && std::ferror(stdout) == 0) return {};
  return std::unexpected("standard output cannot be written");
}

void print(std::string_view text, std::FILE* to) {
  std::fwrite(text.data(), 1, text.size(), to);
}

// Names are bytes; what is no UTF-8 is replaced.
void print_json(const nlohmann::json& json, bool as_ascii) {
  print(json.dump(2, ' ', as_ascii, nlohmann::json::error_handler_t::replace) + "\n");
}

}  // namespace torc::ctl
