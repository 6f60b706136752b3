#include "daemon/input/toml_text.h"

#include <doctest/doctest.h>

namespace torc::toml_text_test {
namespace {

std::string times(int count, const std::string& part) {
  std::string text;
  for (int i = 0; i < count; ++i) text += part;
  return text;
}

std::string error_of(const std::string& text) {
  const auto table = parse_toml(text);
  return table ? "" : table.error();
}

TEST_CASE("toml: keys that would overflow the stack are refused, wherever they stand") {
  const std::string key = times(100'000, "a.") + "a";
  for (const std::string& text :
       {"x = 1\n" + key + " = 1", "# it's\n[" + key + "]", "x = '\\'\n[[" + key + "]]",
        "x = \"\\\"\"\n" + times(100'000, "'a'.") + "a = 1",
        "x = {y = \"\"\"\n\"\"\"\", " + key + " = 1}", "x = {y = '''\n''''', " + key + " = 1}",
        "x = [\n" + times(120, "{" + times(250, "a.") + "a = [") + times(120, "]}") + "]"}) {
    CHECK(error_of(text) == "line 2: keys are nested too deep");
  }
  const std::string level = "{" + times(kTomlDotsMax, "a.") + "a = [\n";
  CHECK(error_of("x = " + times(120, level) + times(120, "]}")).starts_with("line 2: keys are"));
}

TEST_CASE("toml: dots in strings, in comments and in other lines do not count") {
  const std::string dots(1000, '.');
  CHECK(error_of("a = '" + dots + "'\nb = [\"\\\"" + dots + "\", ''] # " + dots) == "");
  CHECK(error_of("a = '''\n'" + dots + "'''") == "");
  std::string users;
  for (int i = 0; i < 1000; ++i) users += "u" + std::to_string(i) + ".keys = ['[']\n";
  CHECK(error_of(users) == "");
  CHECK(error_of("a = 1\nb = 'open").starts_with("line 2: "));
}

}  // namespace
}  // namespace torc::toml_text_test
