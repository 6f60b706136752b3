#include "daemon/node/values/types/helpers.h"

#include <algorithm>
#include <array>
#include <numeric>
#include <utility>

#include "daemon/input/number.h"
#include "daemon/node/values/types/stored_collection.h"

namespace torc::node::commands {

Range range_of(int64_t first, int64_t last, size_t size) {
  const auto count = static_cast<int64_t>(size);
  first = std::max<int64_t>(first < 0 ? first + count : first, 0);
  last = std::min(last < 0 ? last + count : last, count - 1);
  if (first > last) return {};
  return {static_cast<size_t>(first), static_cast<size_t>(last + 1)};
}

Range byte_range_of(int64_t first, int64_t last, size_t size) {
  if (first < 0 && last < 0 && first > last) return {};
  return range_of(first, last < -static_cast<int64_t>(size) ? 0 : last, size);
}

std::optional<size_t> NameIndex::find(std::string_view name) {
  constexpr size_t kSearchesWithoutTable = 16;
  if (++searches_ <= kSearchesWithoutTable) {
    for (size_t i = 0; i < elements_.size(); i += stride_) {
      if (elements_[i] == name) return i;
    }
    return std::nullopt;
  }
  for (; indexed_ < elements_.size(); indexed_ += stride_)
    places_.emplace(elements_[indexed_], indexed_);
  const auto found = places_.find(name);
  if (found == places_.end()) return std::nullopt;
  return found->second;
}

Elements words_from(const Call& call, size_t first) {
  Elements words;
  words.reserve(call.size() - first);
  for (size_t i = first; i < call.size(); ++i) words.push_back(call[i]);
  return words;
}

int64_t negatable_at(Call& call, size_t i) {
  const int64_t number = call.integer(i);
  if (number != INT64_MIN) return number;
  call.fail("ERR value is out of range, value must between " + std::to_string(-INT64_MAX) +
            " and " + std::to_string(INT64_MAX));
  return 0;
}

std::string quoted_name(std::string_view name) {
  constexpr size_t kQuotedBytesMax = 128;
  return "'" + escaped(name, kQuotedBytesMax) + "'";
}

std::string flaw_of_subcommand(const Arguments& arguments) {
  struct Subcommand {
    std::string_view command;
    std::string_view name;
    size_t words_min;
    size_t words_max;
  };
  constexpr auto kSubcommands = std::to_array<Subcommand>({{"OBJECT", "ENCODING", 3, 3},
                                                           {"OBJECT", "FREQ", 3, 3},
                                                           {"OBJECT", "IDLETIME", 3, 3},
                                                           {"OBJECT", "REFCOUNT", 3, 3},
                                                           {"XGROUP", "CREATE", 5, SIZE_MAX},
                                                           {"XGROUP", "SETID", 5, SIZE_MAX},
                                                           {"XGROUP", "DESTROY", 4, 4},
                                                           {"XGROUP", "CREATECONSUMER", 5, 5},
                                                           {"XGROUP", "DELCONSUMER", 5, 5},
                                                           {"XINFO", "STREAM", 3, SIZE_MAX},
                                                           {"XINFO", "GROUPS", 3, 3},
                                                           {"XINFO", "CONSUMERS", 4, 4}});
  std::string known;
  for (const auto& [command, name, words_min, words_max] : kSubcommands) {
    if (!equals_word(arguments[0], command)) continue;
    known.append(" ").append(name);
    if (!equals_word(arguments[1], name)) continue;
    if (words_min <= arguments.size() && arguments.size() <= words_max) return {};
    return "ERR wrong number of arguments for '" + lower_case(command) + "|" + lower_case(name) +
           "' command";
  }
  return "ERR unknown subcommand " + quoted_name(arguments[1]) + ": torc knows" + known;
}

std::vector<size_t> pick_at_random(Call& call, int64_t count, size_t size) {
  constexpr uint64_t kWorkPerPick = 10;
  constexpr size_t kFrameBytesMin = 6;
  if (size == 0) return {};
  const size_t wanted = count < 0 ? static_cast<size_t>(-count) : std::min<size_t>(count, size);
  if (wanted > call.keyspace.room / kFrameBytesMin) call.fail(kTooMuch);
  if (call.failed() || !call.spend(kWorkPerPick * wanted)) return {};
  std::vector<size_t> picked(wanted);
  if (count < 0) {
    for (size_t& place : picked) place = call.random() % size;
    return picked;
  }
  std::iota(picked.begin(), picked.end(), 0);
  if (wanted == size) return picked;
  // This is the beginning of a Fisher-Yates shuffle. Of the places behind that beginning, only
  // those that have changed are kept in memory.
  std::unordered_map<size_t, size_t> behind;
  for (size_t i = 0; i < wanted; ++i) {
    const size_t other = i + call.random() % (size - i);
    std::swap(picked[i],
              other < wanted ? picked[other] : behind.emplace(other, other).first->second);
  }
  return picked;
}

PickOptions PickOptions::of(Call& call, std::string_view with) {
  if (call.size() == 2) return {};
  if (with.empty() && call.size() > 3) call.fail(kSyntaxError);
  const int64_t count = negatable_at(call, 2);
  const bool with_values = call.size() > 3;
  if (with_values && (call.size() > 4 || !call.is(3, with))) call.fail(kSyntaxError);
  if (with_values && (count < -INT64_MAX / 2 || count > INT64_MAX / 2))
    call.fail("ERR value is out of range");
  return {call.failed() ? 0 : count, with_values};
}

void begin_pairs(Call& call, size_t count, bool with_values) {
  call.reply.array(with_values && call.reply.protocol() == Protocol::kResp2 ? 2 * count : count);
}

void begin_pair(Call& call, bool with_values) {
  if (with_values && call.reply.protocol() == Protocol::kResp3) call.reply.array(2);
}

ScanOptions ScanOptions::of(Call& call, ValueType type) {
  const auto cursor = input::to_number<uint64_t>(call[2]);
  if (!cursor) call.fail("ERR invalid cursor");
  ScanOptions options{.cursor = cursor.value_or(0)};
  if (StoredCollection(call, 1, type).size() == 0) return options;
  for (size_t i = 3; i < call.size() && !call.failed(); ++i) {
    if (call.is_option(i, "COUNT")) {
      const int64_t count = call.integer(++i);
      if (count < 1) call.fail(kSyntaxError);
      options.count = static_cast<size_t>(count);
    } else if (call.is(i, "NOVALUES")) {
      if (type != ValueType::kHash) call.fail("ERR NOVALUES option can only be used in HSCAN");
      options.with_values = false;
    } else if (call.is(i, "NOSCORES")) {
      if (type != ValueType::kSortedSet) call.fail("ERR NOSCORES option can only be used in ZSCAN");
      options.with_values = false;
    } else if (!call.is_option(i, "MATCH")) {
      call.fail(kSyntaxError);
    } else if (call[i + 1].size() > kPatternBytesMax) {
      call.fail("TOOBIG a pattern has at most " + std::to_string(kPatternBytesMax) + " bytes");
    } else {
      options.pattern.emplace(call[++i]);
    }
  }
  return options;
}

bool ScanOptions::wants(Call& call, std::string_view name) const {
  if (!pattern) return true;
  if (call.failed()) return false;
  uint64_t steps = 0;
  const bool matches = pattern->matches(name, steps);
  call.spend(steps);
  call.limit_work();
  return matches;
}

void answer_scan(Call& call, uint64_t cursor, const Elements& found) {
  call.reply.array(2);
  call.reply.bulk(std::to_string(cursor));
  call.reply.array(found.size());
  for (const std::string_view element : found) call.show(element);
}

PopOptions PopOptions::of(Call& call, ValueType type) {
  const size_t first = call.is(0, "LMPOP") || call.is(0, "ZMPOP") ? 2 : 3;
  const size_t side = first + call.at_least(first - 1, 1, kNoKeys);
  const bool is_list = type == ValueType::kList;
  PopOptions options{{first, side}, call.is(side, is_list ? "RIGHT" : "MAX")};
  if (!options.is_from_end && !call.is(side, is_list ? "LEFT" : "MIN")) call.fail(kSyntaxError);
  const bool has_count = call.is_option(side + 1, "COUNT");
  if (has_count) options.count = call.at_least(side + 2, 1, "ERR count should be greater than 0");
  if (call.size() > side + (has_count ? 3 : 1)) call.fail(kSyntaxError);
  return options;
}

size_t first_filled(Call& call, ValueType type, Range keys) {
  for (size_t i = keys.begin; i < keys.end && !call.failed(); ++i) {
    if (StoredCollection(call, i, type).size() > 0) return i;
  }
  return 0;
}

bool is_right(Call& call, size_t i) {
  if (!call.is(i, "LEFT") && !call.is(i, "RIGHT")) call.fail(kSyntaxError);
  return call.is(i, "RIGHT");
}

}  // namespace torc::node::commands
