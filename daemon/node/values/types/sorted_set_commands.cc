// The commands on the members of sorted sets, and on several such sets.
#include <algorithm>
#include <cmath>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/values/types/commands.h"
#include "daemon/node/values/types/helpers.h"
#include "daemon/node/values/types/sorted_set.h"

namespace torc::node::commands {
namespace {

Elements names_of(const Members& members) {
  Elements names(members.size());
  std::ranges::transform(members, names.begin(), &ScoredMember::name);
  return names;
}

struct AddOptions {
  bool only_new = false;
  bool only_known = false;
  bool only_higher = false;
  bool only_lower = false;
  bool counts_changes = false;
  bool increments = false;
  size_t first = 2;  // the word with the first score

  bool take(const Call& call) {
    bool* const flag = call.is(first, "NX")     ? &only_new
                       : call.is(first, "XX")   ? &only_known
                       : call.is(first, "GT")   ? &only_higher
                       : call.is(first, "LT")   ? &only_lower
                       : call.is(first, "CH")   ? &counts_changes
                       : call.is(first, "INCR") ? &increments
                                                : nullptr;
    if (flag != nullptr) *flag = true;
    return flag != nullptr;
  }

  static AddOptions of(Call& call) {
    AddOptions options{.increments = call.is(0, "ZINCRBY")};
    while (options.take(call)) ++options.first;
    const size_t words = call.size() - options.first;
    if (words == 0 || words % 2 != 0) call.fail(kSyntaxError);
    if (options.only_new && options.only_known)
      call.fail("ERR XX and NX options at the same time are not compatible");
    if (options.only_new + options.only_higher + options.only_lower > 1)
      call.fail("ERR GT, LT, and/or NX options at the same time are not compatible");
    if (options.increments && words > 2)
      call.fail("ERR INCR option supports a single increment-element pair");
    return options;
  }
};

// Members that have kept their scores are in order already.
void store_changed(Call& call, const Members& members, const std::vector<bool>& is_changed) {
  Members kept;
  Members changed;
  kept.reserve(members.size());
  for (size_t i = 0; i < members.size(); ++i)
    (is_changed[i] ? changed : kept).push_back(members[i]);
  sort_members(call, changed);
  Members merged(members.size());
  std::merge(kept.begin(), kept.end(), changed.begin(), changed.end(), merged.begin());
  call.store(1, kSortedSet, encoded(merged));
}

// Takes them out of `members`, the outermost first.
Members take_members(Members& members, bool highest, size_t count) {
  const auto taken = static_cast<std::ptrdiff_t>(std::min(count, members.size()));
  const auto begin = highest ? members.end() - taken : members.begin();
  Members result(begin, begin + taken);
  members.erase(begin, begin + taken);
  if (highest) std::ranges::reverse(result);
  return result;
}

// ZUNION, ZINTER, ZDIFF and their kin.
struct Combination {
  enum class Aggregate { kSum, kMin, kMax };
  struct Source {
    Members members;
    double weight = 1;
  };

  explicit Combination(Call& call) : name(lower_case(call[0])) {
    const size_t count_at = stores() ? 2 : 1;
    const int64_t count = call.integer(count_at);
    if (count < 1) call.fail("ERR at least 1 input key is needed for '" + name + "' command");
    if (count >= static_cast<int64_t>(call.size() - count_at)) call.fail(kSyntaxError);
    size_t i = count_at + 1;
    for (; static_cast<int64_t>(sources.size()) < count && !call.failed(); ++i)
      read_source(call, i);
    while (i < call.size() && !call.failed()) i = take_option(call, i);
  }

  bool stores() const { return name.ends_with("store"); }
  bool counts() const { return name.ends_with("card"); }
  bool is_difference() const { return name.starts_with("zdiff"); }

  // The members of a set have the score 1.
  void read_source(Call& call, size_t i) {
    constexpr size_t kWorkOfMember = 40;  // for its place in a map; this bounds the memory, too
    Members& members = sources.emplace_back().members;
    if (call.key(i).state.type == ValueType::kSet) {
      for (const std::string_view member : call.elements(i, ValueType::kSet))
        members.push_back({1, member});
    } else {
      members = members_of(call, i);
    }
    call.keyspace.work += kWorkOfMember * members.size();
  }

  // Returns the word behind it.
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

  // What is no number, as the sum of both infinities, counts as 0.
  static double or_zero(double score) { return std::isnan(score) ? 0 : score; }
  double joined(double a, double b) const {
    if (aggregate == Aggregate::kSum) return or_zero(a + b);
    return aggregate == Aggregate::kMin ? std::min(a, b) : std::max(a, b);
  }

  Members result() {
    // As in Redis, so that sums are rounded alike.
    if (!is_difference())
      std::ranges::stable_sort(sources, {},
                               [](const Source& source) { return source.members.size(); });
    const bool is_union = name.starts_with("zunion");
    std::map<std::string_view, std::pair<double, size_t>> found;  // the score, and in how many
    for (const Source& source : sources) {
      for (const ScoredMember& member : source.members) {
        const double score = member.score * source.weight;
        if (const auto known = found.find(member.name); known != found.end()) {
          known->second = {joined(known->second.first, is_union ? or_zero(score) : score),
                           known->second.second + 1};
        } else if (is_union || &source == &sources.front()) {
          found.emplace(member.name, std::pair(or_zero(score), 1));
        }
      }
    }
    Members members;
    for (const auto& [member, seen] : found) {
      if (is_union || seen.second == (is_difference() ? 1 : sources.size()))
        members.push_back({seen.first + 0.0, member});  // -0 becomes 0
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

void zadd(Call& call) {
  const AddOptions options = AddOptions::of(call);
  std::vector<double> scores;
  for (size_t i = options.first; i < call.size() && !call.failed(); i += 2)
    scores.push_back(call.score(i));
  Members members = members_of(call, 1);
  if (call.failed()) return;
  Elements names = names_of(members);
  NameIndex index(names);
  std::vector<bool> is_changed(members.size() + scores.size());
  size_t added = 0;
  size_t changed = 0;
  std::optional<double> last;  // the score of the last member that was not passed over
  for (size_t pair = 0; pair < scores.size(); ++pair) {
    const std::string_view name = call[options.first + 2 * pair + 1];
    const std::optional<size_t> at = index.find(name);
    if (at ? options.only_new : options.only_known) continue;
    const double score = scores[pair] + (at && options.increments ? members[*at].score : 0);
    if (std::isnan(score)) return call.fail("ERR resulting score is not a number (NaN)");
    if (!at) {
      is_changed[members.size()] = true;
      members.push_back({score, names.emplace_back(name)});
      ++added;
    } else if ((options.only_higher && score <= members[*at].score) ||
               (options.only_lower && score >= members[*at].score)) {
      continue;
    } else if (std::exchange(members[*at].score, score) != score) {
      is_changed[*at] = true;
      ++changed;
    }
    last = score;
  }
  if (options.increments) {
    last ? call.show(*last) : call.reply.null();
  } else {
    call.show_count(options.counts_changes ? added + changed : added);
  }
  if (added + changed > 0) store_changed(call, members, is_changed);
}

void zrem(Call& call) {
  Elements named;
  for (size_t i = 2; i < call.size(); ++i) named.push_back(call[i]);
  std::ranges::sort(named);
  Members members = members_of(call, 1);
  const size_t removed = std::erase_if(members, [&](const ScoredMember& member) {
    return std::ranges::binary_search(named, member.name);
  });
  call.show_count(removed);
  if (removed > 0) call.store(1, kSortedSet, encoded(members));
}

void zcard(Call& call) {
  call.show_count(call.count(1, kSortedSet));
}

void zscore(Call& call) {
  const Members members = members_of(call, 1);
  const Elements names = names_of(members);
  NameIndex index(names);
  if (call.is(0, "ZMSCORE")) call.reply.array(call.size() - 2);
  for (size_t i = 2; i < call.size(); ++i) {
    const std::optional<size_t> at = index.find(call[i]);
    at ? call.show(members[*at].score) : call.reply.null();
  }
}

void zrank(Call& call) {
  const Members members = members_of(call, 1);
  const auto at = std::ranges::find(members, call[2], &ScoredMember::name);
  if (at == members.end()) return call.reply.null();
  call.reply.integer(call.is(0, "ZRANK") ? at - members.begin() : members.end() - at - 1);
}

void zpop(Call& call) {
  if (call.size() > 3) return call.fail(kSyntaxError);
  const size_t count = call.size() == 3 ? call.at_least(2, 0, kNotPositive) : 1;
  Members members = members_of(call, 1);
  const Members taken = take_members(members, call.is(0, "ZPOPMAX"), count);
  if (call.size() == 3 || taken.empty()) {
    answer_members(call, taken, true);
  } else {
    call.reply.array(2);
    call.show(taken.front().name);
    call.show(taken.front().score);
  }
  if (!taken.empty()) call.store(1, kSortedSet, encoded(members));
}

void zmpop(Call& call) {
  const PopOptions options = PopOptions::of(call, kSortedSet, "MIN", "MAX");
  if (options.key == 0) return call.reply.null_array();
  Members members = members_of(call, options.key);
  const Members taken = take_members(members, options.is_from_end, options.count);
  call.reply.array(2);
  call.reply.bulk(call[options.key]);
  call.reply.array(taken.size());
  for (const ScoredMember& member : taken) {
    call.reply.array(2);
    call.show(member.name);
    call.show(member.score);
  }
  call.store(options.key, kSortedSet, encoded(members));
}

void zrandmember(Call& call) {
  const PickOptions options = PickOptions::of(call, "WITHSCORES");
  const Members members = members_of(call, 1);
  Members picked;
  for (const size_t place : pick_at_random(call, options.count.value_or(-1), members.size()))
    picked.push_back(members[place]);
  if (options.count) return answer_members(call, picked, options.with_values);
  picked.empty() ? call.reply.null() : call.show(picked.front().name);
}

void zscan(Call& call) {
  const ScanOptions options = ScanOptions::of(call, kSortedSet);
  std::vector<std::string> found;
  for (const ScoredMember& member : members_of(call, 1)) {
    if (!options.wants(call, member.name)) continue;
    found.emplace_back(member.name);
    found.push_back(storage::score_text(member.score));
  }
  answer_scan(call, Elements(found.begin(), found.end()));
}

void combine_sorted_sets(Call& call) {
  Combination combination(call);
  if (call.failed()) return;
  Members members = combination.result();
  if (combination.counts())
    return call.show_count(combination.limit == 0 ? members.size()
                                                  : std::min(members.size(), combination.limit));
  sort_members(call, members);
  if (!combination.stores()) return answer_members(call, members, combination.with_scores);
  call.show_count(members.size());
  call.replace(1, kSortedSet, encoded(members));
}

}  // namespace torc::node::commands
