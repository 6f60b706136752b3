// Expansion: what `~` and `${NAME}` stand for in a setting. What looks like one of them and cannot
// be replaced is an error, never text. Pure; used by config.cc.
#pragma once

#include <expected>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace torc {

using Environment = std::map<std::string, std::string, std::less<>>;

struct ExpansionRules {
  bool is_path = false;       // a leading `~` is HOME
  bool needs_braces = false;  // `$NAME` is text, as in a flag: a shell has left it there
};

// A variable that is empty counts as not set. `$${NAME}` is the text `${NAME}`.
std::expected<std::string, std::string> expand(std::string_view text, ExpansionRules rules,
                                               const Environment& environment);

}  // namespace torc
