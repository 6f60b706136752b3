// Text as editors save it and people type it. Pure.
#pragma once

#include <string>
#include <string_view>

namespace torc::input {

// The text of a file without a UTF-8 byte order mark at its start, and with LF for each CRLF.
std::string plain_text(std::string_view saved);

// Without the spaces, tabs and line ends around it.
std::string_view trimmed(std::string_view text);

// Changes ASCII letters only.
std::string lower_case(std::string_view text);

}  // namespace torc::input
