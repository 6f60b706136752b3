// The words of a command that is typed in one line, with the quotes and escapes of redis-cli.
// hiredis's sdssplitargs() does not serve, since it ends a line at a zero byte. Pure.
#pragma once

#include <expected>
#include <string>
#include <string_view>

namespace torc::input {

// Takes the next word off the front of `line`, and appends it to `out` without its quotes. False:
// only blanks were left.
std::expected<bool, std::string_view> take_word(std::string_view& line, std::string& out);

}  // namespace torc::input
