#include "daemon/ctl/terminal.h"

#include <absl/strings/str_cat.h>
#include <sys/ioctl.h>
#include <unistd.h>
#include <utf8.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>

namespace torc::ctl {
namespace {

std::string wrap_line(std::string_view line, size_t columns) {
  const size_t label = line.find_first_not_of(' ', line.find("  ", line.find_first_not_of(' ')));
  const size_t indent = label < columns / 2 ? label : 0;
  const size_t room = columns - indent;
  std::string out(line.substr(0, indent));
  line.remove_prefix(indent);
  while (line.size() > room) {
    const size_t fitting = line.rfind(' ', room);
    const size_t end = fitting != std::string_view::npos ? fitting : line.find(' ');
    const size_t next = line.find_first_not_of(' ', end);
    if (next == std::string_view::npos) break;
    out.append(line.substr(0, end)).append("\n").append(indent, ' ');
    line.remove_prefix(next);
  }
  return out.append(line);
}

// Control characters; invisible ones, line separators and marks of direction.
constexpr std::array<std::pair<char32_t, char32_t>, 8> kUnprintable = {{{0x00, 0x1f},
                                                                        {0x7f, 0x9f},
                                                                        {0x61c, 0x61c},
                                                                        {0x200b, 0x200f},
                                                                        {0x2028, 0x202e},
                                                                        {0x2060, 0x206f},
                                                                        {0xfeff, 0xfeff},
                                                                        {0xe0000, 0xe007f}}};

// The bytes of the first character of `text`; 0 if it is not printable.
size_t printable_bytes(std::string_view text) {
  constexpr size_t kCharacterBytesMax = 4;
  const std::string_view start = text.substr(0, kCharacterBytesMax);
  if (utf8::find_invalid(start) == 0) return 0;
  auto end = start.begin();
  const char32_t code = utf8::next(end, start.end());
  const auto holds = [code](const auto& range) {
    return range.first <= code && code <= range.second;
  };
  return std::ranges::any_of(kUnprintable, holds) ? 0 : end - start.begin();
}

}  // namespace

std::string printable(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const size_t size = printable_bytes(text);
    const auto first = static_cast<uint8_t>(text.front());
    if (size == 0) absl::StrAppend(&out, "\\x", absl::Hex(first, absl::kZeroPad2));
    if (first == '\\') out += '\\';
    out += text.substr(0, size);
    text.remove_prefix(std::max<size_t>(size, 1));
  }
  return out;
}

std::string wrap_lines(std::string_view text, size_t columns) {
  std::string out;
  for (size_t begin = 0; begin < text.size();) {
    const size_t end = std::min(text.find('\n', begin), text.size());
    out.append(wrap_line(text.substr(begin, end - begin), columns)).append(text.substr(end, 1));
    begin = end + 1;
  }
  return out;
}

std::string fit_to_terminal(std::string_view text) {
  winsize size{};
  const bool has_width = ::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0;
  return has_width ? wrap_lines(text, size.ws_col) : std::string(text);
}

std::string erasure_of(std::string_view lines) {
  const auto count = std::ranges::count(lines, '\n');
  return count == 0 ? "" : "\x1b[" + std::to_string(count) + "A\x1b[J";
}

}  // namespace torc::ctl
