// The commands on the members of sorted sets, and on several such sets.
#include <algorithm>
#include <cmath>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/values/types/commands.h"
#include "daemon/node/values/types/dictionary.h"
#include "daemon/node/values/types/sorted_set.h"

namespace torc::node::commands {
namespace {

// The outermost members of a sorted set.
struct Outermost {
  Outermost(Call& call, size_t key, bool highest, size_t wanted)
      : set(call, key), word(key), event(highest ? "zpopmax" : "zpopmin") {
    const size_t count = std::min(wanted, set.size());
    range = highest ? Range{set.size() - count, set.size()} : Range{0, count};
    set.expect_reply(range);
    members = set.members(range);
    if (highest) std::ranges::reverse(members);
  }

  void remove(Call& call) {
    set.remove(range);
    if (range.size() > 0) call.notify(word, event);
  }

  SortedSet set;
  size_t word;
  const char* event;
  Range range;
  Members members;  // The outermost member comes first.
};

// Combination runs ZUNION, ZINTER, ZDIFF and related commands.
struct Combination {
  enum class Aggregate { kSum, kMin, kMax };
  struct Source {
    size_t word = 0;
    size_t size = 0;
    double weight = 1;
  };

  explicit Combination(Call& call) : name(lower_case(call[0])) {
    const size_t count_at = stores() ? 2 : 1;
    const int64_t count = call.integer(count_at);
    if (count < 1) call.fail("ERR at least 1 input key is needed for '" + name + "' command");
    if (count >= static_cast<int64_t>(call.size() - count_at)) call.fail(kSyntaxError);
    size_t i = count_at + 1;
    for (; static_cast<int64_t>(sources.size()) < count && !call.failed(); ++i)
      sources.push_back({i, StoredCollection(call, i, type_at(call, i)).size()});
    while (i < call.size() && !call.failed()) i = take_option(call, i);
  }

  bool stores() const { return name.ends_with("store"); }
  bool counts() const { return name.ends_with("card"); }
  bool is_difference() const { return name.starts_with("zdiff"); }

  static ValueType type_at(Call& call, size_t i) {
    return call.key(i).state.type == ValueType::kSet ? ValueType::kSet : kSortedSet;
  }

  // Returns all members of a source, or of a large source only the `wanted` ones. The members of a
  // plain set have the score 1.
  static Members members_in(Call& call, const Source& source, const Elements* wanted) {
    constexpr size_t kWorkOfMember = 40;  // A member's place in a map takes this work.
    Members members;
    if (type_at(call, source.word) == ValueType::kSet) {
      Dictionary set(call, source.word, ValueType::kSet);
      if (wanted == nullptr || !set.prefers_lookups(wanted->size())) {
        for (const std::string_view member : set.elements()) members.push_back({1, member});
      } else {
        for (const std::string_view member : *wanted) {
          if (set.find(member)) members.push_back({1, member});
        }
      }
    } else if (SortedSet set(call, source.word);
               wanted == nullptr || !set.prefers_lookups(wanted->size())) {
      members = set.members(set.all());
    } else {
      for (const std::string_view member : *wanted) {
        if (const auto score = set.score_of(member)) members.push_back({*score, member});
      }
    }
    if (!call.spend(kWorkOfMember * members.size())) members.clear();
    return members;
  }

  // Reads the option at word `i`, and returns the index of the next word.
  size_t take_option(Call& call, size_t i) {
    const bool has_scores = !is_difference() && !counts();
    if (has_scores && call.is(i, "WEIGHTS") && i + sources.size() < call.size()) {
      for (Source& source : sources)
        source.weight = call.score(++i, "ERR weight value is not a float");
    } else if (has_scores && call.is_option(i, "AGGREGATE")) {
      ++i;
      aggregate = call.is(i, "MIN")   ? Aggregate::kMin
                  : call.is(i, "MAX") ? Aggregate::kMax
                                      : Aggregate::kSum;
      if (aggregate == Aggregate::kSum && !call.is(i, "SUM")) call.fail(kSyntaxError);
    } else if (!stores() && !counts() && call.is(i, "WITHSCORES")) {
      with_scores = true;
    } else if (counts() && call.is_option(i, "LIMIT")) {
      limit = call.at_least(++i, 0, "ERR LIMIT can't be negative");
    } else {
      call.fail(kSyntaxError);
    }
    return i + 1;
  }

  // A NaN, such as the sum of both infinities, counts as 0.
  static double or_zero(double score) { return std::isnan(score) ? 0 : score; }
  double joined(double a, double b) const {
    if (aggregate == Aggregate::kSum) return or_zero(a + b);
    return aggregate == Aggregate::kMin ? std::min(a, b) : std::max(a, b);
  }

  Members result(Call& call) {
    // The sources are sorted by size as in Redis, so that sums are rounded alike.
    if (!is_difference()) std::ranges::stable_sort(sources, {}, &Source::size);
    const bool is_union = name.starts_with("zunion");
    Elements names;
    NameIndex index(names);
    // For each name, this has its score and the number of sources that contain it.
    std::vector<std::pair<double, size_t>> found;
    for (const Source& source : sources) {
      const bool adds = is_union || &source == &sources.front();
      for (const ScoredMember& member : members_in(call, source, adds ? nullptr : &names)) {
        const double score = member.score * source.weight;
        if (const std::optional<size_t> at = index.find(member.name)) {
          found[*at] = {joined(found[*at].first, is_union ? or_zero(score) : score),
                        found[*at].second + 1};
        } else if (adds) {
          if (!call.may_collect(names.size() + 1)) return {};
          names.push_back(member.name);
          found.emplace_back(or_zero(score), 1);
        }
      }
    }
    Members members;
    for (size_t i = 0; i < names.size(); ++i) {
      if (is_union || found[i].second == (is_difference() ? 1 : sources.size()))
        members.push_back({found[i].first + 0.0, names[i]});  // Adding 0 turns -0 into 0.
    }
    return members;
  }

  std::string name;
  std::vector<Source> sources{};
  Aggregate aggregate = Aggregate::kSum;
  bool with_scores = false;
  size_t limit = 0;
};

}  // namespace

bool AddOptions::take(const Call& call, size_t i) {
  bool* const flag = call.is(i, "NX")     ? &only_new
                     : call.is(i, "XX")   ? &only_known
                     : call.is(i, "GT")   ? &only_higher
                     : call.is(i, "LT")   ? &only_lower
                     : call.is(i, "CH")   ? &counts_changes
                     : call.is(i, "INCR") ? &increments
                                          : nullptr;
  if (flag != nullptr) *flag = true;
  return flag != nullptr;
}

void zadd(Call& call) {
  AddOptions options{.increments = call.is(0, "ZINCRBY")};
  size_t i = 2;
  while (options.take(call, i)) ++i;
  const size_t words = call.size() - i;
  if (words == 0 || words % 2 != 0) call.fail(kSyntaxError);
  if (options.only_new && options.only_known)
    call.fail("ERR XX and NX options at the same time are not compatible");
  if (options.only_new + options.only_higher + options.only_lower > 1)
    call.fail("ERR GT, LT, and/or NX options at the same time are not compatible");
  if (options.increments && words > 2)
    call.fail("ERR INCR option supports a single increment-element pair");
  Members members;
  for (; i < call.size() && !call.failed(); i += 2) members.push_back({call.score(i), call[i + 1]});
  add_members(call, options, members);
}

void add_members(Call& call, const AddOptions& options, std::span<const ScoredMember> members) {
  SortedSet set(call, 1);
  if (call.failed()) return;
  // Each name has one change, however often it is given.
  std::vector<SortedSet::Change> changes;
  Elements names;
  NameIndex index(names);
  size_t added = 0;
  size_t changed = 0;
  std::optional<double> last;  // This is the score of the last member that was not skipped.
  for (const auto& [given, name] : members) {
    const size_t at = index.find(name).value_or(names.size());
    if (at == names.size()) {
      const std::optional<double> stored = set.score_of(names.emplace_back(name));
      changes.push_back({name, stored, stored});
    }
    std::optional<double>& held = changes[at].after;
    if (held ? options.only_new : options.only_known) continue;
    const double score = given + (held && options.increments ? *held : 0);
    if (std::isnan(score)) return call.fail("ERR resulting score is not a number (NaN)");
    if (held && ((options.only_higher && score <= *held) || (options.only_lower && score >= *held)))
      continue;
    if (held != score) ++(held ? changed : added);
    last = held = score;
  }
  if (options.increments) {
    last ? call.show(*last) : call.reply.null();
  } else {
    call.show_count(options.counts_changes ? added + changed : added);
  }
  std::erase_if(changes, [](const SortedSet::Change& one) { return one.before == one.after; });
  if (added + changed == 0) return;
  set.change(changes);
  call.notify(1, options.increments ? "zincr" : "zadd");
}

void zrem(Call& call) {
  Elements names = words_from(call, 2);
  std::ranges::sort(names);
  names.erase(std::unique(names.begin(), names.end()), names.end());
  SortedSet set(call, 1);
  std::vector<SortedSet::Change> changes;
  for (const std::string_view name : names) {
    if (const std::optional<double> score = set.score_of(name))
      changes.push_back({name, score, {}});
  }
  call.show_count(changes.size());
  if (changes.empty()) return;
  set.change(changes);
  call.notify(1);
}

void zcard(Call& call) {
  call.show_count(StoredCollection(call, 1, kSortedSet).size());
}

void zscore(Call& call) {
  SortedSet set(call, 1);
  if (call.is(0, "ZMSCORE")) call.reply.array(call.size() - 2);
  for (size_t i = 2; i < call.size(); ++i) {
    const std::optional<double> score = set.score_of(call[i]);
    score ? call.show(*score) : call.reply.null();
  }
}

void zrank(Call& call) {
  if (call.size() > 4) return call.fail_arity();
  const bool with_score = call.size() == 4;
  if (with_score && !call.is(3, "WITHSCORE")) return call.fail(kSyntaxError);
  SortedSet set(call, 1);
  const std::optional<double> score = set.score_of(call[2]);
  if (!score) return with_score ? call.reply.null_array() : call.reply.null();
  const size_t before = set.count_before({*score, call[2]});
  if (with_score) call.reply.array(2);
  call.show_count(call.is(0, "ZRANK") ? before : set.size() - 1 - before);
  if (with_score) call.show(*score);
}

void zpop(Call& call) {
  if (call.size() > 3) return call.fail(kSyntaxError);
  const size_t count = call.size() == 3 ? call.at_least(2, 0, kNotPositive) : 1;
  Outermost taken(call, 1, call.is(0, "ZPOPMAX"), count);
  if (call.size() == 3 || taken.members.empty()) {
    answer_members(call, taken.members, true);
  } else {
    call.reply.array(2);
    call.show(taken.members.front().name);
    call.show(taken.members.front().score);
  }
  taken.remove(call);
}

void pop_first_sorted_set(Call& call) {
  const size_t key = first_filled(call, kSortedSet, {1, call.size() - 1});
  if (key == 0) return call.reply.null_array();
  Outermost taken(call, key, call.is(0, "BZPOPMAX"), 1);
  call.reply.array(3);
  call.reply.bulk(call[key]);
  for (const ScoredMember& member : taken.members) {
    call.show(member.name);
    call.show(member.score);
  }
  taken.remove(call);
}

void zmpop(Call& call) {
  const PopOptions options = PopOptions::of(call, kSortedSet);
  const size_t key = first_filled(call, kSortedSet, options.keys);
  if (key == 0) return call.reply.null_array();
  Outermost taken(call, key, options.is_from_end, options.count);
  call.reply.array(2);
  call.reply.bulk(call[key]);
  call.reply.array(taken.members.size());
  for (const ScoredMember& member : taken.members) {
    call.reply.array(2);
    call.show(member.name);
    call.show(member.score);
  }
  taken.remove(call);
}

void zrandmember(Call& call) {
  const PickOptions options = PickOptions::of(call, "WITHSCORES");
  SortedSet set(call, 1);
  const Members picked =
      set.members_at(pick_at_random(call, options.count.value_or(-1), set.size()));
  if (options.count) return answer_members(call, picked, options.with_values);
  picked.empty() ? call.reply.null() : call.show(picked.front().name);
}

void zscan(Call& call) {
  const ScanOptions options = ScanOptions::of(call, kSortedSet);
  SortedSet(call, 1).scan(options);
}

void combine_sorted_sets(Call& call) {
  Combination combination(call);
  if (call.failed()) return;
  Members members = combination.result(call);
  if (combination.counts())
    return call.show_count(combination.limit == 0 ? members.size()
                                                  : std::min(members.size(), combination.limit));
  sort_members(call, members);
  if (!combination.stores()) return answer_members(call, members, combination.with_scores);
  call.show_count(members.size());
  call.replace(1, kSortedSet, encoded(members));
  call.notify_stored(1);
}

}  // namespace torc::node::commands
