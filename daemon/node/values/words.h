// Helpers for the text of arguments: keywords, numbers, and quoting in errors. Pure functions,
// linear in the length of their input.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace torc::node {

// Whether `text` is the keyword `upper` (in capitals), ignoring case.
bool equals_word(std::string_view text, std::string_view upper);

// The row of a table, sorted by names in capitals, that has this name in any case; or nullptr.
template <typename Row>
const Row* find_by_name(std::span<const Row> rows, std::string_view name) {
  std::array<char, 32> upper;
  if (name.size() > upper.size()) return nullptr;
  for (size_t i = 0; i < name.size(); ++i) {
    const char c = name[i];
    upper[i] = c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  }
  const std::string_view wanted(upper.data(), name.size());
  // The first letters decide most comparisons, so a call of memcmp would cost more than they do.
  const auto is_before = [](std::string_view a, std::string_view b) {
    const auto [in_a, in_b] = std::ranges::mismatch(a, b);
    return in_b != b.end() && (in_a == a.end() || *in_a < *in_b);
  };
  const auto found = std::ranges::lower_bound(rows, wanted, is_before, &Row::name);
  return found != rows.end() && found->name == wanted ? &*found : nullptr;
}

std::string lower_case(std::string_view text);

// The whole text as a decimal number, written as Redis wants it: neither a plus sign nor leading
// zeros.
std::optional<int64_t> parse_integer(std::string_view text);

// `text` as printable ASCII (other bytes as \xHH), cut before it gets longer than `bytes_max`.
std::string escaped(std::string_view text, size_t bytes_max);

}  // namespace torc::node
