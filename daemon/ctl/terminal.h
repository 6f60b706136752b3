// Makes text fit for a terminal, and its width. Pipes and files get each sentence in one line, for
// grep. Plain functions.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace torc::ctl {

// With \xNN for each byte of what a terminal would obey, hide or reorder, or that is no UTF-8, and
// with two backslashes for one.
std::string printable(std::string_view text);

// Breaks each line of more than `columns` bytes at blanks; a longer word stays whole. If a line
// begins with a label, which ends in two blanks, its rest is indented behind that.
std::string wrap_lines(std::string_view text, size_t columns);

// Wrapped if standard output is a terminal that tells its width.
std::string fit_to_terminal(std::string_view text);
// What takes these lines off a terminal again. REQUIRES: they fit, and were printed last.
std::string erasure_of(std::string_view lines);

}  // namespace torc::ctl
