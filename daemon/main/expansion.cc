#include "daemon/main/expansion.h"

namespace torc {
namespace {

// The name of a variable at the front of `text`; empty if there is none.
std::string_view variable_at(std::string_view text) {
  constexpr std::string_view kLetters =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_0123456789";
  if (text.find_first_of("0123456789") == 0) return {};
  return text.substr(0, text.find_first_not_of(kLetters));
}

bool begins_with_reference(std::string_view text, ExpansionRules rules) {
  if (text.starts_with("${") || text.starts_with("$(")) return true;
  return !rules.needs_braces && text.starts_with('$') && !variable_at(text.substr(1)).empty();
}

// Takes the reference from the front of `text`, and gives the name in it.
std::expected<std::string_view, std::string> take_reference(std::string_view& text) {
  const bool has_braces = text.starts_with("${");
  text.remove_prefix(has_braces ? 2 : 1);
  const std::string_view name = variable_at(text);
  text.remove_prefix(name.size());
  if (name.empty() || (has_braces && !text.starts_with('}'))) {
    return std::unexpected("a variable is written ${NAME}; there are no defaults or commands");
  }
  if (has_braces) text.remove_prefix(1);
  return name;
}

std::expected<std::string, std::string> value_of(std::string_view name,
                                                 const Environment& environment) {
  const auto found = environment.find(name);
  if (found != environment.end() && !found->second.empty()) return found->second;
  return std::unexpected("the environment variable " + std::string(name) + " is not set");
}

}  // namespace

std::expected<std::string, std::string> expand(std::string_view text, ExpansionRules rules,
                                               const Environment& environment) {
  std::string expanded;
  if (rules.is_path && text.starts_with('~')) {
    if (text != "~" && !text.starts_with("~/")) {
      return std::unexpected("only ~/ stands for a home directory; write the whole path");
    }
    auto home = value_of("HOME", environment);
    if (!home) return home;
    expanded = *home;
    text.remove_prefix(1);
  }
  while (!text.empty()) {
    if (begins_with_reference(text, rules)) {
      const auto name = take_reference(text);
      if (!name) return std::unexpected(name.error());
      auto value = value_of(*name, environment);
      if (!value) return value;
      expanded += *value;
      continue;
    }
    const bool is_escape = text.starts_with('$') && begins_with_reference(text.substr(1), rules);
    expanded += text.front();
    text.remove_prefix(is_escape ? 2 : 1);
  }
  return expanded;
}

}  // namespace torc
