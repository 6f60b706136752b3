#include "daemon/node/values/types/helpers.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "daemon/input/number.h"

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

std::vector<size_t> pick_at_random(Call& call, int64_t count, size_t size) {
  constexpr size_t kElementBytesMin = 6;  // in a reply
  std::vector<size_t> picked;
  if (size == 0) return picked;
  if (count < 0) {
    if (static_cast<size_t>(-count) > call.keyspace.room / kElementBytesMin) call.fail(kTooMuch);
    picked.resize(call.failed() ? 0 : static_cast<size_t>(-count));
    for (size_t& place : picked) place = call.random() % size;
    return picked;
  }
  picked.resize(size);
  std::iota(picked.begin(), picked.end(), 0);
  if (static_cast<size_t>(count) >= size) return picked;
  for (size_t i = 0; i < static_cast<size_t>(count); ++i)
    std::swap(picked[i], picked[i + call.random() % (size - i)]);
  picked.resize(static_cast<size_t>(count));
  return picked;
}

PickOptions PickOptions::of(Call& call, std::string_view with) {
  if (call.size() == 2) return {};
  if (with.empty() && call.size() > 3) call.fail(kSyntaxError);
  const int64_t count = call.integer(2);
  if (count == INT64_MIN) {
    call.fail("ERR value is out of range, value must between " + std::to_string(-INT64_MAX) +
              " and " + std::to_string(INT64_MAX));
  }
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
  const std::string_view digits = call[2].substr(call[2].starts_with('-') ? 1 : 0);
  if (!call[2].empty() && !input::to_number<uint64_t>(digits)) call.fail("ERR invalid cursor");
  ScanOptions options;
  if (call.count(1, type) == 0) return options;
  for (size_t i = 3; i < call.size() && !call.failed(); i += 2) {
    if (call.is_option(i, "COUNT")) {
      if (call.integer(i + 1) < 1) call.fail(kSyntaxError);
    } else if (!call.is_option(i, "MATCH")) {
      call.fail(kSyntaxError);
    } else if (call[i + 1].size() > kPatternBytesMax) {
      call.fail("TOOBIG a pattern has at most " + std::to_string(kPatternBytesMax) + " bytes");
    } else {
      options.pattern.emplace(call[i + 1]);
    }
  }
  return options;
}

bool ScanOptions::wants(Call& call, std::string_view name) const {
  return !pattern || pattern->matches(name, call.keyspace.work);
}

void answer_scan(Call& call, const Elements& found) {
  call.reply.array(2);
  call.reply.bulk("0");
  call.reply.array(found.size());
  for (const std::string_view element : found) call.show(element);
}

PopOptions PopOptions::of(Call& call, ValueType type, std::string_view begin,
                          std::string_view end) {
  const size_t side = 2 + call.at_least(1, 1, kNoKeys);
  PopOptions options{.is_from_end = call.is(side, end)};
  if (!options.is_from_end && !call.is(side, begin)) call.fail(kSyntaxError);
  const bool has_count = call.is_option(side + 1, "COUNT");
  if (has_count) options.count = call.at_least(side + 2, 1, "ERR count should be greater than 0");
  if (call.size() > side + (has_count ? 3 : 1)) call.fail(kSyntaxError);
  for (size_t i = 2; i < side && options.key == 0 && !call.failed(); ++i) {
    if (call.count(i, type) > 0) options.key = i;
  }
  return options;
}

}  // namespace torc::node::commands
