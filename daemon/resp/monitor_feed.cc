#include "daemon/resp/monitor_feed.h"

#include <format>

namespace torc::resp {
namespace {

constexpr size_t kMonitorLineBytesMax = 64 << 10;

void append_quoted_byte(char byte, std::string& line) {
  constexpr std::string_view kSpecial = "\\\"\n\r\t\a\b";
  constexpr std::string_view kLetters = "\\\"nrtab";
  constexpr std::string_view kHex = "0123456789abcdef";
  const auto code = static_cast<unsigned char>(byte);
  if (const size_t at = kSpecial.find(byte); at != std::string_view::npos) {
    line += {'\\', kLetters[at]};
  } else if (code >= ' ' && code <= '~') {
    line += byte;
  } else {
    line += {'\\', 'x', kHex[code >> 4], kHex[code & 15]};
  }
}

}  // namespace

std::string monitor_line(int database, std::string_view remote, const Arguments& arguments) {
  std::string line = std::format("[{} {}]", database, remote);
  for (size_t i = 0; i < arguments.size(); ++i) {
    if (line.size() >= kMonitorLineBytesMax)
      return line + std::format(" \"... ({} more arguments)\"", arguments.size() - i);
    std::string_view word = arguments[i];
    line += " \"";
    for (; !word.empty() && line.size() < kMonitorLineBytesMax; word.remove_prefix(1))
      append_quoted_byte(word.front(), line);
    if (!word.empty()) line += std::format("... ({} more bytes)", word.size());
    line += '"';
  }
  return line;
}

}  // namespace torc::resp
