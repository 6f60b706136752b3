#include "daemon/ctl/terminal.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>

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

}  // namespace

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
