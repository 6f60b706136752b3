#include "storage/types/collection.h"

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <cmath>
#include <cstring>
#include <utility>

#include "storage/common/varint.h"
#include "storage/tree/ordered_map.h"
#include "storage/types/field_lifetimes.h"
#include "storage/types/tree_layout.h"

namespace torc::storage {
namespace {

static_assert(std::endian::native == std::endian::little, "counts and scores are copied as bytes");

constexpr size_t kCountBytes = sizeof(uint32_t);
constexpr std::array<std::string_view, 6> kTypeNames = {"string", "hash", "list",
                                                        "set",    "zset", "stream"};

bool has_flat_form(ValueType type) {
  return type != ValueType::kStream && type != ValueType::kPagedString;
}

bool are_distinct(Elements names) {
  std::ranges::sort(names);
  return std::ranges::adjacent_find(names) == names.end();
}

bool is_hash(const Elements& elements) {
  Elements fields;
  for (size_t i = 0; i + 1 < elements.size(); i += 2) fields.push_back(elements[i]);
  const bool has_expiries = elements.size() % 2 != 0;  // field_lifetimes.h
  if (has_expiries &&
      (fields.empty() || elements.back().size() != sizeof(uint64_t) * fields.size()))
    return false;
  return are_distinct(std::move(fields));
}

bool is_sorted_set(const Elements& elements) {
  Elements names;
  std::optional<ScoredMember> before;
  for (const std::string_view element : elements) {
    const auto member = ScoredMember::of(element);
    if (!member || (before && *member < *before)) return false;
    names.push_back(member->name);
    before = member;
  }
  return are_distinct(std::move(names));
}

std::vector<std::string> arguments_of(ValueType type, std::span<const tree::Entry> entries) {
  std::vector<std::string> arguments;
  for (const tree::Entry& entry : entries) {
    if (type == ValueType::kSortedSet) arguments.push_back(score_text(tree::score_in(entry.value)));
    if (type != ValueType::kList) arguments.emplace_back(tree::name_in(type, entry.key));
    if (type == ValueType::kList || type == ValueType::kHash) arguments.emplace_back(entry.value);
  }
  return arguments;
}

}  // namespace

std::string_view name_of(ValueType type) {
  if (type == ValueType::kCausal) return "causal";
  return kTypeNames.at(std::to_underlying(shown_type(type)));
}

std::optional<ValueType> type_named(std::string_view name) {
  const auto* const found = std::ranges::find(kTypeNames, name);
  if (found == kTypeNames.end()) return std::nullopt;
  return static_cast<ValueType>(found - kTypeNames.begin());
}

size_t count_elements(std::string_view bytes) {
  uint32_t count = 0;
  if (bytes.size() >= kCountBytes) std::memcpy(&count, bytes.data(), kCountBytes);
  return count;
}

std::optional<Elements> decode_collection(std::string_view bytes, size_t at_most) {
  const size_t count = count_elements(bytes);
  if (count == 0 || count > bytes.size()) return std::nullopt;
  bytes.remove_prefix(kCountBytes);
  Elements elements(std::min(count, at_most));
  for (std::string_view& element : elements) {
    const auto taken = take_piece(bytes);
    if (!taken) return std::nullopt;
    element = *taken;
  }
  if (elements.size() == count && !bytes.empty()) return std::nullopt;
  return elements;
}

bool is_well_formed(ValueType type, std::string_view bytes) {
  if (type == ValueType::kString) return true;
  const auto elements = decode_collection(bytes);
  if (!elements || !has_flat_form(type)) return false;
  if (type == ValueType::kHash) return is_hash(*elements);
  if (type == ValueType::kSortedSet) return is_sorted_set(*elements);
  return type == ValueType::kList ||
         (std::ranges::is_sorted(*elements, precedes_in_set) && are_distinct(*elements));
}

std::vector<std::string> arguments_for(ValueType type, std::string_view bytes) {
  std::vector<std::string> arguments;
  const Elements elements = *decode_collection(bytes);
  for (const std::string_view element : elements) {
    if (type == ValueType::kSortedSet) {
      const ScoredMember member = *ScoredMember::of(element);
      arguments.push_back(score_text(member.score));
      arguments.emplace_back(member.name);
    } else {
      arguments.emplace_back(element);
    }
  }
  return arguments;
}

Status walk_collection(ValueType type, std::string_view key, std::string_view bytes,
                       PageSource& pages,
                       const std::function<Status(std::vector<std::string> arguments)>& take) {
  if (!is_root(bytes)) {
    if (!is_well_formed(type, bytes) || carries_lifetimes(type, bytes))
      return {StatusCode::kCorruption, tree::kDamagedWords};
    return take(arguments_for(type, bytes));
  }
  return tree::walk(
      key, bytes, pages, type == ValueType::kSortedSet,
      [&](std::span<const tree::Entry> entries) { return take(arguments_of(type, entries)); });
}

std::optional<std::string> flat_of(ValueType type, std::string_view key, std::string_view root,
                                   PageSource& pages, size_t bytes_max) {
  constexpr size_t kFrameBytesMax = 12;  // two lengths, or one and a score
  if (!has_flat_form(type)) return std::nullopt;
  tree::OrderedMap map(key, root, &pages);
  if (map.lifetimes().count != 0) return flat_with_lifetimes(key, root, pages, bytes_max);
  const size_t size = type == ValueType::kSortedSet ? map.size() / 2 : map.size();
  const uint64_t content =
      tree::content_bytes(type, map.size(), map.key_bytes(), map.value_bytes());
  if (content > bytes_max || size > (bytes_max - content) / kFrameBytesMax) return std::nullopt;
  uint64_t unlimited = UINT64_MAX;
  const std::vector<tree::Entry> entries = map.range(0, size, unlimited);
  if (entries.empty()) return std::nullopt;
  Elements elements;
  std::vector<ScoredMember> members;
  for (const tree::Entry& entry : entries) {
    if (type == ValueType::kSortedSet) {
      members.push_back({tree::score_in(entry.value), tree::name_in(type, entry.key)});
      continue;
    }
    if (type != ValueType::kList) elements.push_back(tree::name_in(type, entry.key));
    if (type != ValueType::kSet) elements.push_back(entry.value);
  }
  if (type == ValueType::kSet) std::ranges::sort(elements, precedes_in_set);
  std::sort(members.begin(), members.end());
  CollectionWriter flat(content);
  for (const std::string_view element : elements) flat.add(element);
  for (const ScoredMember& member : members) flat.add(member.score, member.name);
  return flat.take();
}

CollectionWriter::CollectionWriter(size_t bytes) {
  bytes_.reserve(kCountBytes + bytes);
  bytes_.resize(kCountBytes);
}

void CollectionWriter::add_length(size_t length) {
  append_varint(bytes_, length);
  ++count_;
}

void CollectionWriter::add(std::string_view element) {
  add_length(element.size());
  bytes_.append(element);
}

void CollectionWriter::add(std::span<const std::string_view> elements) {
  // Most are short, and stand one behind the other in the former value: these are copied together.
  const auto follows = [](std::string_view before, std::string_view next) {
    return next.size() < 0x80 && before.data() != nullptr &&
           next.data() == before.data() + before.size() + 1 &&
           next.data()[-1] == static_cast<char>(next.size());
  };
  for (size_t first = 0, last = 0; first < elements.size(); first = ++last) {
    while (last + 1 < elements.size() && follows(elements[last], elements[last + 1])) ++last;
    add_length(elements[first].size());
    const char* const begin = elements[first].data();
    const char* const end = elements[last].data() + elements[last].size();
    bytes_.append(begin, static_cast<size_t>(end - begin));
    count_ += last - first;
  }
}

void CollectionWriter::add(double score, std::string_view member) {
  add_length(sizeof score + member.size());
  bytes_.append(std::bit_cast<std::array<char, sizeof score>>(score).data(), sizeof score);
  bytes_.append(member);
}

void CollectionWriter::add_rest(std::string_view bytes, std::span<const std::string_view> skipped) {
  if (bytes.size() < kCountBytes) return;
  const char* const begin =
      skipped.empty() ? bytes.data() + kCountBytes : skipped.back().data() + skipped.back().size();
  bytes_.append(begin, static_cast<size_t>(bytes.data() + bytes.size() - begin));
  count_ += count_elements(bytes) - skipped.size();
}

std::string CollectionWriter::take() {
  const auto count = static_cast<uint32_t>(count_);
  std::memcpy(bytes_.data(), &count, kCountBytes);
  return std::move(bytes_);
}

std::optional<ScoredMember> ScoredMember::of(std::string_view element) {
  double score = 0;
  if (element.size() < sizeof score) return std::nullopt;
  std::memcpy(&score, element.data(), sizeof score);
  if (std::isnan(score)) return std::nullopt;
  return ScoredMember{score, element.substr(sizeof score)};
}

std::string score_text(double score) {
  std::array<char, 32> buffer{};
  const auto text_of = [&](auto... number) {
    return std::string(buffer.data(), std::to_chars(buffer.begin(), buffer.end(), number...).ptr);
  };
  if (!std::isfinite(score) || score == 0) return text_of(score);
  if (std::fabs(score) <= 0x1p62 && score == std::trunc(score))
    return text_of(static_cast<int64_t>(score));
  std::string text = text_of(score, std::chars_format::scientific);
  const size_t mark = text.find('e');
  const int exponent = std::stoi(text.substr(mark + 1));
  text.resize(mark);
  // The power of ten of the last digit.
  const int last = exponent - static_cast<int>(text.contains('.') ? mark - text.find('.') - 1 : 0);
  if (last < 0 && (last > -7 || std::abs(exponent) < 4))
    return text_of(score, std::chars_format::fixed);
  if (last < 0 || last > 7) return text + (exponent < 0 ? "e" : "e+") + std::to_string(exponent);
  std::erase(text, '.');
  return text.append(last, '0');
}

}  // namespace torc::storage
