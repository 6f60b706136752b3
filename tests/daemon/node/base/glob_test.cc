#include "daemon/node/base/util/glob.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <ctime>
#include <random>
#include <string>
#include <vector>

namespace torc::node::glob_test {
namespace {

// Whether the element at the begin of `pattern` stands for `c`, and how long it is.
std::pair<bool, size_t> look_at(std::string_view pattern, unsigned char c) {
  const auto is = [&](size_t i) { return static_cast<unsigned char>(pattern[i]) == c; };
  if (pattern[0] == '?') return {true, 1};
  if (pattern[0] == '\\' && pattern.size() > 1) return {is(1), 2};
  if (pattern[0] != '[') return {is(0), 1};
  const bool negated = pattern.substr(1).starts_with('^');
  bool found = false;
  size_t i = negated ? 2 : 1;
  for (; i < pattern.size() && pattern[i] != ']'; ++i) {
    if (pattern[i] == '\\' && i + 1 < pattern.size()) ++i;
    if (i + 2 < pattern.size() && pattern[i + 1] == '-') {
      const auto [low, high] = std::minmax(
          {static_cast<unsigned char>(pattern[i]), static_cast<unsigned char>(pattern[i + 2])});
      found |= low <= c && c <= high;
      i += 2;
    } else {
      found |= is(i);
    }
  }
  return {found != negated, std::min(i + 1, pattern.size())};
}

// The same the slow way: which parts of the pattern the text may be followed by.
bool matches_slowly(std::string_view pattern, std::string_view text) {
  std::vector<char> rests(pattern.size() + 1);
  rests[0] = 1;
  const auto skip_stars = [&] {
    for (size_t i = 0; i < pattern.size(); ++i) {
      if (rests[i] != 0 && pattern[i] == '*') rests[i + 1] = 1;
    }
  };
  skip_stars();
  for (const char c : text) {
    std::vector<char> before(pattern.size() + 1);
    before.swap(rests);
    for (size_t i = 0; i < pattern.size(); ++i) {
      if (before[i] == 0) continue;
      const auto [fits, size] = pattern[i] == '*'
                                    ? std::pair(true, size_t{0})
                                    : look_at(pattern.substr(i), static_cast<unsigned char>(c));
      if (fits) rests[i + size] = 1;
    }
    skip_stars();
  }
  return rests.back() != 0;
}

TEST_CASE("glob: it matches as Redis does") {
  struct Row {
    std::string_view pattern;
    std::string_view text;
    bool matches;
  };
  const Row rows[] = {
      {"*", "", true},
      {"", "", true},
      {"", "a", false},
      {"user:*", "user:1", true},
      {"user:*", "user", false},
      {"*:1", "user:1", true},
      {"h?llo", "hello", true},
      {"h?llo", "hllo", false},
      {"h[ae]llo", "hallo", true},
      {"h[ae]llo", "hillo", false},
      {"h[^e]llo", "hallo", true},
      {"h[^e]llo", "hello", false},
      {"h[a-c]llo", "hbllo", true},
      {"h[c-a]llo", "hbllo", true},
      {"h[a-c]llo", "hdllo", false},
      {"a\\*b", "a*b", true},
      {"a\\*b", "axb", false},
      {"[\\]]", "]", true},
      {"*a*b*c", "xxaxxbxxc", true},
      {"*a*b*c", "xxaxxcxxb", false},
      {"a*", "A", false},
      {"[ab", "b", true},
      {"a\\", "a\\", true},
  };
  for (const Row& row : rows) {
    CHECK_MESSAGE(matches_slowly(row.pattern, row.text) == row.matches, row.pattern, " ", row.text);
    CHECK_MESSAGE(Glob(row.pattern).matches(row.text) == row.matches, row.pattern, " ", row.text);
  }
}

TEST_CASE("glob: no pattern takes for ever") {
  std::string pattern;
  for (int i = 0; i < 300; ++i) pattern += "*a";
  CHECK_FALSE(Glob(pattern + "b").matches(std::string(1000, 'a')));
  CHECK_FALSE(Glob(std::string(1000, '*') + "x").matches("save"));
}

TEST_CASE("glob: any pattern means what the slow way finds") {
  std::mt19937 random(1);
  const auto text_of = [&](std::string_view characters, size_t size) {
    std::string text;
    while (text.size() < size) text += characters[random() % characters.size()];
    return text;
  };
  size_t matching = 0;
  for (int i = 0; i < 200'000; ++i) {
    // Every other pattern begins with elements that fill the first states.
    const std::string before(i % 2 == 0 ? 0 : 60 + random() % 10, 'a');
    const std::string pattern = before + text_of("aab**?[]^-\\\xff", random() % 10);
    const std::string text = before + text_of("aab-]\xff", random() % 8);
    const bool matches = matches_slowly(pattern, text);
    matching += matches ? 1 : 0;
    REQUIRE_MESSAGE(Glob(pattern).matches(text) == matches, pattern, " ", text);
  }
  CHECK(matching > 10'000);
}

TEST_CASE("glob: a long pattern is matched in one pass over a long text") {
  const std::string pattern = "*" + std::string(998, 'a') + "b";
  const std::string text(60'000, 'a');
  const std::clock_t begin = std::clock();
  CHECK_FALSE(matches_slowly(pattern, text));
  const std::clock_t middle = std::clock();
  CHECK_FALSE(Glob(pattern).matches(text));
  CHECK(Glob(pattern).matches(text + "b"));
  // About a thirtieth.
  CHECK(std::clock() - middle < (middle - begin) / 4);
}

}  // namespace
}  // namespace torc::node::glob_test
