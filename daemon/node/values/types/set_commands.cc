// The commands on sets.
#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "daemon/node/values/types/commands.h"
#include "daemon/node/values/types/dictionary.h"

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

Elements ordered_members(Call& call, Dictionary& set) {
  Elements members = set.elements();
  if (!std::ranges::is_sorted(members, precedes_in_set) && call.spend(work_to_sort(members.size())))
    std::ranges::sort(members, precedes_in_set);
  return members;
}

// Returns the result of the operation on the sets that these words name.
Elements combined_keys(Call& call, SetOperation operation, Range words) {
  // An intersection begins with the smallest set, so that large ones need not be read.
  size_t first = words.begin;
  for (size_t i = words.begin, smallest = SIZE_MAX; i < words.end; ++i) {
    const size_t size = StoredCollection(call, i, kSet).size();
    if (operation == SetOperation::kIntersection && size < smallest) first = i;
    smallest = std::min(smallest, size);
  }
  Dictionary first_set(call, first, kSet);
  Elements result = ordered_members(call, first_set);
  for (size_t i = words.begin; i < words.end && !call.failed(); ++i) {
    if (i == first) continue;
    // A void call stops here, since the pages that an intersection or a difference needs depend on
    // the result so far.
    if (operation != SetOperation::kUnion && call.is_void()) break;
    call.keyspace.work += result.size();
    Dictionary set(call, i, kSet);
    if (operation != SetOperation::kUnion && set.prefers_lookups(result.size())) {
      std::erase_if(result, [&](std::string_view member) {
        return set.find(member).has_value() == (operation == SetOperation::kDifference);
      });
    } else {
      result = combined(operation, result, ordered_members(call, set));
      if (!call.may_collect(result.size())) return {};
    }
  }
  return result;
}

void answer_set(Call& call, const Elements& members) {
  expect_names(call, members, 10);
  call.reply.set(members.size());
  for (const std::string_view member : members) call.show(member);
}

}  // namespace

void sadd(Call& call) {
  const size_t added = Dictionary(call, 1, kSet).put(words_from(call, 2));
  call.show_count(added);
  if (added > 0) call.notify(1);
}

void srem(Call& call) {
  const size_t removed = Dictionary(call, 1, kSet).remove(words_from(call, 2));
  call.show_count(removed);
  if (removed > 0) call.notify(1);
}

void scard(Call& call) {
  call.show_count(StoredCollection(call, 1, kSet).size());
}

void sismember(Call& call) {
  Dictionary set(call, 1, kSet);
  if (call.is(0, "SMISMEMBER")) call.reply.array(call.size() - 2);
  for (size_t i = 2; i < call.size(); ++i) call.reply.integer(set.find(call[i]) ? 1 : 0);
}

void smembers(Call& call) {
  Dictionary set(call, 1, kSet);
  set.expect_reply(set.all());
  call.reply.set(set.size());
  set.for_each([&](std::string_view member, std::string_view) { call.show(member); });
}

void srandmember(Call& call) {
  const PickOptions options = PickOptions::of(call);
  Dictionary set(call, 1, kSet);
  const Elements picked =
      set.elements_at(pick_at_random(call, options.count.value_or(-1), set.size()));
  if (options.count) call.reply.array(picked.size());
  if (!options.count && picked.empty()) call.reply.null();
  for (const std::string_view member : picked) call.show(member);
}

void spop(Call& call) {
  if (call.size() > 3) return call.fail(kSyntaxError);
  const bool has_count = call.size() == 3;
  const auto count = has_count ? static_cast<int64_t>(call.at_least(2, 0, kNotPositive)) : -1;
  Dictionary set(call, 1, kSet);
  Elements taken = set.elements_at(pick_at_random(call, count, set.size()));
  if (has_count) {
    answer_set(call, taken);
  } else {
    taken.empty() ? call.reply.null() : call.show(taken.front());
  }
  if (taken.empty()) return;
  taken.size() == set.size() ? call.put(1, {}) : set.remove_members(std::move(taken));
  call.notify(1);
}

void smove(Call& call) {
  Dictionary source(call, 1, kSet);
  if (source.size() == 0) return call.reply.integer(0);
  Dictionary target(call, 2, kSet);
  const bool is_there = source.find(call[3]).has_value();
  call.show_count(is_there ? 1 : 0);
  if (!is_there || call[1] == call[2]) return;
  Key& joined = call.key(2);
  const Key before = joined;
  const size_t added = target.put({call[3]});
  source.remove({call[3]});
  if (call.is_void()) joined = before;
  call.notify(1, "srem");
  if (added > 0) call.notify(2, "sadd");
}

void sscan(Call& call) {
  const ScanOptions options = ScanOptions::of(call, kSet);
  Dictionary(call, 1, kSet).scan(options);
}

void combine_sets(Call& call) {
  const std::string name = lower_case(call[0]);
  const SetOperation operation = name.starts_with("sunion")   ? SetOperation::kUnion
                                 : name.starts_with("sinter") ? SetOperation::kIntersection
                                                              : SetOperation::kDifference;
  const bool stores = name.ends_with("store");
  if (operation == SetOperation::kUnion && !stores) {
    for (size_t i = 1; i < call.size(); ++i) {
      StoredCollection set(call, i, kSet);
      set.expect_reply(set.all());
    }
  }
  const Elements result = combined_keys(call, operation, {stores ? 2u : 1u, call.size()});
  if (!stores) return answer_set(call, result);
  if (call.is_void()) return;
  CollectionWriter members;
  members.add(result);
  call.show_count(result.size());
  call.replace(1, kSet, std::move(members));
  call.notify_stored(1);
}

void sintercard(Call& call) {
  const size_t keys = call.at_least(1, 1, kNoKeys);
  if (keys > call.size() - 2) call.fail("ERR Number of keys can't be greater than number of args");
  size_t limit = 0;
  for (size_t i = 2 + keys; i < call.size() && !call.failed(); i += 2) {
    if (!call.is_option(i, "LIMIT")) return call.fail(kSyntaxError);
    limit = call.at_least(i + 1, 0, "ERR LIMIT can't be negative");
  }
  if (call.failed()) return;
  const size_t count = combined_keys(call, SetOperation::kIntersection, {2, 2 + keys}).size();
  call.show_count(limit == 0 ? count : std::min(count, limit));
}

}  // namespace torc::node::commands
