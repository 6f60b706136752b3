#include "daemon/ctl/terminal.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <bit>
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

// Control characters; invisible ones, line separators and marks of direction; what is not Unicode.
constexpr std::array<std::pair<char32_t, char32_t>, 10> kUnprintable = {{{0x00, 0x1f},
                                                                         {0x7f, 0x9f},
                                                                         {0x61c, 0x61c},
                                                                         {0x200b, 0x200f},
                                                                         {0x2028, 0x202e},
                                                                         {0x2060, 0x206f},
                                                                         {0xd800, 0xdfff},
                                                                         {0xfeff, 0xfeff},
                                                                         {0xe0000, 0xe007f},
                                                                         {0x110000, 0x1fffff}}};

// The bytes of the first character of `text`; 0 if it is not printable.
size_t printable_bytes(std::string_view text) {
  constexpr std::array<char32_t, 5> kLeastOfSize = {0, 0, 0x80, 0x800, 0x10000};
  const auto first = static_cast<uint8_t>(text.front());
  const auto ones = static_cast<size_t>(std::countl_one(first));
  const size_t size = std::max<size_t>(ones, 1);
  if (ones == 1 || size > 4 || size > text.size()) return 0;
  char32_t code = first & (0x7fU >> ones);
  for (const char byte : text.substr(1, size - 1)) {
    if ((byte & 0xc0) != 0x80) return 0;
    code = code << 6 | (byte & 0x3f);
  }
  const auto holds = [code](const auto& range) {
    return range.first <= code && code <= range.second;
  };
  return code < kLeastOfSize[size] || std::ranges::any_of(kUnprintable, holds) ? 0 : size;
}

}  // namespace

std::string printable(std::string_view text) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string out;
  while (!text.empty()) {
    const size_t size = printable_bytes(text);
    const auto first = static_cast<uint8_t>(text.front());
    if (size == 0) out += {'\\', 'x', kDigits[first >> 4], kDigits[first & 15]};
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
