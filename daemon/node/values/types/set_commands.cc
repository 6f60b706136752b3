// The commands on sets.
#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "daemon/node/values/types/commands.h"
#include "daemon/node/values/types/helpers.h"

namespace torc::node::commands {
namespace {

using storage::precedes_in_set;

constexpr ValueType kSet = ValueType::kSet;

enum class SetOperation { kUnion, kIntersection, kDifference };

Elements combined(SetOperation operation, const Elements& a, const Elements& b) {
  Elements result;
  const auto out = std::back_inserter(result);
  if (operation == SetOperation::kUnion) {
    std::ranges::set_union(a, b, out, precedes_in_set);
  } else if (operation == SetOperation::kIntersection) {
    std::ranges::set_intersection(a, b, out, precedes_in_set);
  } else {
    std::ranges::set_difference(a, b, out, precedes_in_set);
  }
  return result;
}

// Of the keys in these words.
Elements combined_keys(Call& call, SetOperation operation, Range words) {
  Elements result = call.elements(words.begin, kSet);
  for (size_t i = words.begin + 1; i < words.end && !call.failed(); ++i) {
    call.keyspace.work += result.size();
    result = combined(operation, result, call.elements(i, kSet));
  }
  return result;
}

// Adds or removes the members in the words from number 2 on.
void change_members(Call& call, SetOperation operation) {
  Elements named;
  for (size_t i = 2; i < call.size(); ++i) named.push_back(call[i]);
  std::ranges::sort(named, precedes_in_set);
  named.erase(std::unique(named.begin(), named.end()), named.end());
  const Elements before = call.elements(1, kSet);
  const Elements after = combined(operation, before, named);
  call.show_count(std::max(before.size(), after.size()) - std::min(before.size(), after.size()));
  if (after.size() != before.size()) call.store(1, kSet, after);
}

void answer_set(Call& call, const Elements& members) {
  call.reply.set(members.size());
  for (const std::string_view member : members) call.show(member);
}

}  // namespace

void sadd(Call& call) {
  change_members(call, SetOperation::kUnion);
}

void srem(Call& call) {
  change_members(call, SetOperation::kDifference);
}

void scard(Call& call) {
  call.show_count(call.count(1, kSet));
}

void sismember(Call& call) {
  const Elements members = call.elements(1, kSet);
  if (call.is(0, "SMISMEMBER")) call.reply.array(call.size() - 2);
  for (size_t i = 2; i < call.size(); ++i)
    call.reply.integer(std::ranges::binary_search(members, call[i], precedes_in_set) ? 1 : 0);
}

void smembers(Call& call) {
  answer_set(call, call.elements(1, kSet));
}

void srandmember(Call& call) {
  const PickOptions options = PickOptions::of(call);
  const Elements members = call.elements(1, kSet);
  const auto picked = pick_at_random(call, options.count.value_or(-1), members.size());
  if (options.count) call.reply.array(picked.size());
  if (!options.count && picked.empty()) call.reply.null();
  for (const size_t place : picked) call.show(members[place]);
}

void spop(Call& call) {
  if (call.size() > 3) return call.fail(kSyntaxError);
  const bool has_count = call.size() == 3;
  const auto count = has_count ? static_cast<int64_t>(call.at_least(2, 0, kNotPositive)) : -1;
  const Elements members = call.elements(1, kSet);
  Elements taken;
  for (const size_t place : pick_at_random(call, count, members.size()))
    taken.push_back(members[place]);
  if (has_count) {
    answer_set(call, taken);
  } else {
    taken.empty() ? call.reply.null() : call.show(taken.front());
  }
  std::ranges::sort(taken, precedes_in_set);
  if (!taken.empty()) call.store(1, kSet, combined(SetOperation::kDifference, members, taken));
}

void smove(Call& call) {
  const Elements source = call.elements(1, kSet);
  if (source.empty()) return call.reply.integer(0);
  const Elements target = call.elements(2, kSet);
  const Elements rest = combined(SetOperation::kDifference, source, {call[3]});
  call.show_count(source.size() - rest.size());
  if (rest.size() == source.size() || call[1] == call[2]) return;
  // First the one that can be too large.
  const Elements joined = combined(SetOperation::kUnion, target, {call[3]});
  if (joined.size() > target.size()) call.store(2, kSet, joined);
  call.store(1, kSet, rest);
}

void sscan(Call& call) {
  const ScanOptions options = ScanOptions::of(call, kSet);
  Elements members = call.elements(1, kSet);
  std::erase_if(members, [&](std::string_view member) { return !options.wants(call, member); });
  answer_scan(call, members);
}

void combine_sets(Call& call) {
  const std::string name = lower_case(call[0]);
  const SetOperation operation = name.starts_with("sunion")   ? SetOperation::kUnion
                                 : name.starts_with("sinter") ? SetOperation::kIntersection
                                                              : SetOperation::kDifference;
  const bool stores = name.ends_with("store");
  const Elements result = combined_keys(call, operation, {stores ? 2u : 1u, call.size()});
  if (!stores) return answer_set(call, result);
  CollectionWriter members;
  members.add(result);
  call.show_count(result.size());
  call.replace(1, kSet, std::move(members));
}

void sintercard(Call& call) {
  const size_t keys = call.at_least(1, 1, kNoKeys);
  if (keys > call.size() - 2) call.fail("ERR Number of keys can't be greater than number of args");
  size_t limit = 0;
  for (size_t i = 2 + keys; i < call.size() && !call.failed(); i += 2) {
    if (!call.is_option(i, "LIMIT")) return call.fail(kSyntaxError);
    limit = call.at_least(i + 1, 0, "ERR LIMIT can't be negative");
  }
  const size_t count = combined_keys(call, SetOperation::kIntersection, {2, 2 + keys}).size();
  call.show_count(limit == 0 ? count : std::min(count, limit));
}

}  // namespace torc::node::commands
