// Glob: the patterns of KEYS, SCAN, CONFIG GET and a user's keys, as Redis has them: * ? [a-c] [^a]
// and \ before a character that stands for itself. It takes one pass over a text, whatever the
// pattern holds. A plain value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace torc::node {

// Of one pattern.
constexpr size_t kPatternBytesMax = 1024;

// An automaton with one bit per state (Baeza-Yates and Gonnet, "A new approach to text searching",
// 1992). In state i, the text so far matches the first i elements; stars are no elements but let a
// state stay.
class Glob {
 public:
  // REQUIRES: at most kPatternBytesMax
  explicit Glob(std::string_view pattern);

  bool matches(std::string_view text) const {
    uint64_t steps = 0;
    return matches(text, steps);
  }
  // The same, and adds the steps that it has taken, and a few for the call.
  bool matches(std::string_view text, uint64_t& steps) const;
  // The most work that this takes for a text of so many bytes, in steps of a few instructions.
  uint64_t steps_for(size_t bytes) const { return uint64_t{bytes} * words_; }
  const std::string& text() const { return text_; }
  bool operator==(const Glob&) const = default;

 private:
  // What takes state `last_` to the next one: the element at the begin of `pattern`, which is no
  // star; takes it off.
  void add_element(std::string_view& pattern);
  void add_set(std::string_view& pattern);
  void add_range(size_t first, size_t last);

  std::string text_;
  size_t words_;                 // of 64 states
  size_t last_ = 0;              // the state in which all elements match
  std::vector<uint64_t> stars_;  // the states that may stay
  std::vector<uint64_t> any_;    // the states that each character takes to the next one
  std::vector<uint64_t> steps_;  // for each character: the other states that it takes there
};

// Whether one of them matches. Adds the steps, as Glob::matches does.
bool any_matches(const std::vector<Glob>& globs, std::string_view text, uint64_t& steps);
// Of matching a user's patterns with the keys of one command, or of one range of a scan. Other
// clients wait meanwhile.
constexpr uint64_t kUserStepsMax = 64 << 20;

}  // namespace torc::node
