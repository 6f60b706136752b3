#include "daemon/node/base/util/glob.h"

#include <algorithm>
#include <array>
#include <cassert>

namespace torc::node {
namespace {

constexpr size_t kWordBits = 64;
constexpr size_t kCharacters = 256;

size_t take_character(std::string_view& pattern) {
  const auto character = static_cast<unsigned char>(pattern.front());
  pattern.remove_prefix(1);
  return character;
}

uint64_t bit_of(size_t state) {
  return uint64_t{1} << state % kWordBits;
}

}  // namespace

Glob::Glob(std::string_view pattern)
    : text_(pattern),
      words_(pattern.size() / kWordBits + 1),
      stars_(words_),
      any_(words_),
      steps_(kCharacters * words_) {
  assert(pattern.size() <= kPatternBytesMax);
  while (!pattern.empty()) {
    if (pattern.starts_with('*')) {
      stars_[last_ / kWordBits] |= bit_of(last_);
      pattern.remove_prefix(1);
    } else {
      add_element(pattern);
      ++last_;
    }
  }
}

void Glob::add_element(std::string_view& pattern) {
  size_t character = take_character(pattern);
  if (character == '?') {
    any_[last_ / kWordBits] |= bit_of(last_);
    return;
  }
  if (character == '[') return add_set(pattern);
  if (character == '\\' && !pattern.empty()) character = take_character(pattern);
  add_range(character, character);
}

// A set that does not end reaches to the pattern's end.
void Glob::add_set(std::string_view& pattern) {
  const bool is_negated = pattern.starts_with('^');
  if (is_negated) pattern.remove_prefix(1);
  while (!pattern.empty() && pattern.front() != ']') {
    if (pattern.front() == '\\' && pattern.size() >= 2) pattern.remove_prefix(1);
    const size_t first = take_character(pattern);
    size_t last = first;
    if (pattern.size() >= 2 && pattern.front() == '-') {
      pattern.remove_prefix(1);
      last = take_character(pattern);
    }
    add_range(std::min(first, last), std::max(first, last));
  }
  if (!pattern.empty()) pattern.remove_prefix(1);
  if (!is_negated) return;
  for (size_t c = 0; c < kCharacters; ++c) steps_[c * words_ + last_ / kWordBits] ^= bit_of(last_);
}

void Glob::add_range(size_t first, size_t last) {
  for (size_t c = first; c <= last; ++c) steps_[c * words_ + last_ / kWordBits] |= bit_of(last_);
}

bool Glob::matches(std::string_view text, uint64_t& steps) const {
  constexpr uint64_t kStepsOfCall = 8;
  std::array<uint64_t, kPatternBytesMax / kWordBits + 1> states{1};
  const uint64_t& last = states[last_ / kWordBits];
  const uint64_t takes_rest = stars_[last_ / kWordBits] & bit_of(last_);
  steps += kStepsOfCall;
  for (const char c : text) {
    if ((last & takes_rest) != 0) return true;
    steps += words_;
    const uint64_t* const taken = &steps_[static_cast<unsigned char>(c) * words_];
    uint64_t carry = 0;
    uint64_t any = 0;
    for (size_t i = 0; i < words_; ++i) {
      const uint64_t moving = states[i] & (taken[i] | any_[i]);
      states[i] = (states[i] & stars_[i]) | moving << 1 | carry;
      carry = moving >> (kWordBits - 1);
      any |= states[i];
    }
    if (any == 0) return false;
  }
  return (last & bit_of(last_)) != 0;
}

bool any_matches(const std::vector<Glob>& globs, std::string_view text, uint64_t& steps) {
  return std::ranges::any_of(globs, [&](const Glob& glob) { return glob.matches(text, steps); });
}

}  // namespace torc::node
