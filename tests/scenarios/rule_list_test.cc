// Compares the rules in base/interface/rules.h with the simulator's names and with the stories.
#include <doctest/doctest.h>

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <fstream>
#include <string>
#include <string_view>
#include <vector>

#include "tests/sim/rule_check.h"
#include "tests/source_dir.h"

namespace torc::sim::rule_list_test {
namespace {

const std::filesystem::path kSources = source_dir();

// Without comments.
std::vector<std::string> lines_of(const std::filesystem::path& path) {
  std::vector<std::string> lines;
  std::ifstream file(path);
  for (std::string line; std::getline(file, line);)
    lines.push_back(line.substr(0, line.find("//")));
  return lines;
}

// As "kCloseFirst", in their order.
std::vector<std::string> enumerators() {
  std::vector<std::string> names;
  for (const std::string& line : lines_of(kSources / "daemon/node/base/interface/rules.h")) {
    if (line.starts_with("  k")) names.push_back(line.substr(2, line.find(',') - 2));
  }
  REQUIRE(names.size() == node::kRules);
  return names;
}

TEST_CASE("rules: the simulator knows each by its name") {
  uint8_t number = 0;
  for (const std::string& enumerator : enumerators()) {
    std::string name;
    for (const char letter : enumerator.substr(1)) {
      if (std::isupper(letter) != 0 && !name.empty()) name += '-';
      name += static_cast<char>(std::tolower(letter));
    }
    CHECK_MESSAGE(parse_rule(name) == static_cast<node::Rule>(number++), name);
  }
}

TEST_CASE("rules: each has a story that switches it off") {
  std::string stories;
  for (const auto& file : std::filesystem::directory_iterator(kSources / "tests/scenarios")) {
    for (const std::string& line : lines_of(file)) stories += line;
  }
  for (const std::string& enumerator : enumerators()) {
    const auto is_before = [&](char next) {
      return stories.contains("Rule::" + enumerator + next);
    };
    CHECK_MESSAGE(std::ranges::any_of(std::string_view(",);"), is_before), enumerator);
  }
}

}  // namespace
}  // namespace torc::sim::rule_list_test
