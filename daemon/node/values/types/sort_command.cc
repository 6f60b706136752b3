// SORT and SORT_RO. The keys of BY, GET and STORE are found only while they run (other_keys.h).
#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/values/other_keys.h"
#include "daemon/node/values/types/commands.h"
#include "daemon/node/values/types/dictionary.h"
#include "daemon/node/values/types/list.h"
#include "daemon/node/values/types/sorted_set.h"
#include "daemon/node/values/types/string_value.h"

namespace torc::node::commands {
namespace {

struct SortOptions {
  int64_t offset = 0;
  int64_t count = -1;
  bool is_descending = false;
  bool is_alphabetic = false;
  bool keeps_order = false;
  std::optional<std::string_view> by{};
  Elements gets{};
  size_t destination = 0;  // This word names the key to store into, unless it is 0.

  static SortOptions of(Call& call) {
    SortOptions options;
    for (size_t i = 2; i < call.size() && !call.failed(); ++i) {
      if (call.is(i, "ASC") || call.is(i, "DESC")) {
        options.is_descending = call.is(i, "DESC");
      } else if (call.is(i, "ALPHA")) {
        options.is_alphabetic = true;
      } else if (call.is(i, "LIMIT") && i + 2 < call.size()) {
        options.offset = std::max<int64_t>(call.integer(++i), 0);
        options.count = call.integer(++i);
      } else if (call.is_option(i, "BY")) {
        options.by = call[++i];
        options.keeps_order |= !options.by->contains('*');
      } else if (call.is_option(i, "GET")) {
        options.gets.push_back(call[++i]);
      } else if (call.is_option(i, "STORE") && call.is(0, "SORT")) {
        options.destination = ++i;
      } else {
        call.fail(kSyntaxError);
      }
    }
    return options;
  }
};

struct SortedElement {
  std::string_view name;
  std::optional<std::string_view> weight{};
  double score = 0;
};

bool reach_for_sort(Call& call, std::string_view key) {
  call.limit_work();
  if (!call.spend(50 + key.size())) return false;
  if (const std::string error = reach_key(call.database(), key, call.caller(), call.keyspace);
      !error.empty())
    call.fail(error);
  return !call.failed();
}

// Copies of the paged strings that patterns have named, by their keys.
struct CopiedStrings {
  std::map<std::string, std::string> by_key;
  size_t bytes = 0;
};

// Returns what a pattern of BY or GET yields for this element: a string, or a field of a hash.
std::optional<std::string_view> look_up_pattern(Call& call, std::string_view pattern,
                                                std::string_view element, CopiedStrings& copies) {
  if (pattern == "#") return element;
  const size_t star = pattern.find('*');
  if (star == pattern.npos) return std::nullopt;
  size_t arrow = pattern.find("->", star);
  if (arrow == pattern.npos || arrow + 2 == pattern.size()) arrow = pattern.size();
  std::string name(pattern.substr(0, arrow));
  name.replace(star, 1, element);
  if (!reach_for_sort(call, name)) return std::nullopt;

  // The key is read through a call of its own, whose only word is the key's name.
  const std::array<Arguments::Span, 1> spans{{{0, name.size()}}};
  const Arguments words(name, spans);
  std::string unused;
  Call inner(words, call.caller(), call.keyspace, unused);
  const KeyState& state = inner.key(0).state;
  if (!state.value && call.notifies()) call.keyspace.notified.add(inner.key(0).name, "keymiss");
  const bool has_field = arrow < pattern.size();
  if (!state.value || shown_type(state.type) != (has_field ? ValueType::kHash : ValueType::kString))
    return std::nullopt;
  if (state.type == ValueType::kString) return *state.value;
  std::optional<std::string_view> value;
  if (has_field) {
    value = Dictionary(inner, 0, ValueType::kHash).find(pattern.substr(arrow + 2));
  } else if (const auto known = copies.by_key.find(name); known != copies.by_key.end()) {
    value = known->second;
  } else {
    StringValue string(inner, 0);
    call.reserve(copies.bytes + std::min(string.size(), kValueBytesMax));
    value = copies.by_key[name] = string.view(string.all());
    copies.bytes += value->size();
    if (copies.bytes > TransactionRequest::kBytesMax)
      call.fail("TOOBIG the patterns of SORT name more than 64 MiB of strings");
  }
  if (inner.is_void()) inner.failed() ? call.fail(inner.take_error()) : call.lack_pages();
  return value;
}

std::vector<SortedElement> elements_to_sort(Call& call) {
  const ValueType type = call.key(1).state.type;
  std::vector<SortedElement> elements;
  if (type == ValueType::kSortedSet) {
    SortedSet set(call, 1);
    for (const ScoredMember& member : set.members(set.all())) elements.push_back({member.name});
  } else if (type == ValueType::kSet) {
    for (const std::string_view name : Dictionary(call, 1, type).elements())
      elements.push_back({name});
  } else {
    List list(call, 1);
    for (const std::string_view name : list.elements(list.all())) elements.push_back({name});
  }
  return elements;
}

void sort_by_weight(Call& call, const SortOptions& options, std::vector<SortedElement>& elements,
                    CopiedStrings& copies) {
  for (SortedElement& element : elements) {
    element.weight =
        options.by ? look_up_pattern(call, *options.by, element.name, copies) : element.name;
    if (options.is_alphabetic || !element.weight) continue;
    // Redis reads the weight as a C string.
    const auto number = parse_score(element.weight->substr(0, element.weight->find('\0')));
    if (!number) return call.fail("ERR One or more scores can't be converted into double");
    element.score = *number;
  }
  if (!call.spend(work_to_sort(elements.size()))) return;
  const auto precedes = [&](const SortedElement& a, const SortedElement& b) {
    return options.is_alphabetic ? a.weight < b.weight
                                 : std::pair(a.score, a.name) < std::pair(b.score, b.name);
  };
  std::ranges::stable_sort(elements, [&](const SortedElement& a, const SortedElement& b) {
    return options.is_descending ? precedes(b, a) : precedes(a, b);
  });
}

}  // namespace

void sort(Call& call) {
  SortOptions options = SortOptions::of(call);
  const bool stores = options.destination != 0;
  if (stores) reach_for_sort(call, call[options.destination]);
  // As in Redis, what is stored does not depend on the order of a set.
  if (options.keeps_order && stores && call.key(1).state.type == ValueType::kSet) {
    options.keeps_order = false;
    options.is_alphabetic = true;
    options.by.reset();
  }
  std::vector<SortedElement> elements = elements_to_sort(call);
  CopiedStrings copies;
  if (!options.keeps_order) sort_by_weight(call, options, elements, copies);
  if (options.keeps_order && options.is_descending) std::ranges::reverse(elements);

  const size_t begin = std::min(static_cast<size_t>(options.offset), elements.size());
  const size_t count = std::min(static_cast<size_t>(options.count), elements.size() - begin);
  if (options.gets.empty()) options.gets.emplace_back("#");
  const size_t results = count * options.gets.size();
  if (stores && !call.may_collect(results)) return;
  if (!stores)
    expect_names(call, std::span(elements).subspan(begin, count), 10, &SortedElement::name);
  stores ? call.show_count(results) : call.reply.array(results);
  CollectionWriter stored;
  uint64_t stored_bytes = 0;
  for (size_t i = 0; i < results && !call.failed(); ++i) {
    const auto value = look_up_pattern(call, options.gets[i % options.gets.size()],
                                       elements[begin + i / options.gets.size()].name, copies);
    stored_bytes += 8 + value.value_or("").size();
    if (!stores) {
      value ? call.show(*value) : call.reply.null();
    } else if (stored_bytes <= TransactionRequest::kBytesMax &&
               value.value_or("").size() <= storage::kElementBytesMax) {
      if (call.reserve(copies.bytes + stored_bytes)) stored.add(value.value_or(""));
    } else {
      call.fail("TOOBIG the sorted list would have more than 64 MiB, or too large an element");
    }
    if (call.reply_bytes() > call.keyspace.room) call.fail(kTooMuch);
  }
  if (!stores) return;
  call.replace(options.destination, ValueType::kList, std::move(stored));
  call.notify_stored(options.destination, "sortstore");
}

}  // namespace torc::node::commands
