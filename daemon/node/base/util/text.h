// Helpers for texts in logs, errors and alarms. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace torc::node {

// Printable ASCII and nothing else.
bool is_printable(std::string_view text);

// Makes untrusted text safe for a log: replaces everything but printable ASCII, and cuts it to
// `bytes_max`.
std::string printable(std::string_view text, size_t bytes_max);

// "n1, n2": in order.
std::string list_of(std::vector<std::string> names);

// The text as one word of a command that is meant to be pasted into a shell.
std::string shell_word(std::string_view text);

// Sixteen digits, as ids and digests are shown.
std::string hex(uint64_t value);

}  // namespace torc::node
