#include "daemon/node/values/types/sorted_set.h"

#include <algorithm>
#include <iterator>
#include <string>

namespace torc::node::commands {

namespace tree = storage::tree;

const Members& SortedSet::flat_members() {
  if (!flat_members_.empty()) return flat_members_;
  flat_members_.reserve(flat().size());
  for (const std::string_view element : flat_) {
    const auto member = ScoredMember::of(element);
    if (!member) call_.fail(kDamagedCollection);
    flat_members_.push_back(member.value_or(ScoredMember()));
  }
  return flat_members_;
}

Members SortedSet::members_of(std::span<const Entry> by_score) {
  Members found(by_score.size());
  std::ranges::transform(by_score, found.begin(), tree::member_in, &Entry::key);
  return found;
}

std::optional<double> SortedSet::score_of(std::string_view name) {
  if (map_) {
    const std::optional<std::string_view> value = find_key(tree::name_key(type_, name));
    return value ? std::optional(tree::score_in(*value)) : std::nullopt;
  }
  if (flat_names_.empty()) {
    flat_names_.resize(flat_members().size());
    std::ranges::transform(flat_members_, flat_names_.begin(), &ScoredMember::name);
  }
  const std::optional<size_t> at = index_.find(name);
  return at ? std::optional(flat_members_[*at].score) : std::nullopt;
}

size_t SortedSet::count_before(const ScoredMember& member) {
  if (map_) return count_before_key(tree::score_key(member));
  const Members& held = flat_members();
  return std::lower_bound(held.begin(), held.end(), member) - held.begin();
}

size_t SortedSet::count_up_to(double score) {
  if (map_) return count_before_key(tree::score_key_behind(score));
  const Members& held = flat_members();
  return std::ranges::upper_bound(held, score, {}, &ScoredMember::score) - held.begin();
}

size_t SortedSet::count_before_key(std::string_view score_key) {
  return std::clamp(rank_of_key(score_key), size(), 2 * size()) - size();
}

size_t SortedSet::count_before_name(std::string_view name) {
  if (map_) {
    const Members first = members({0, std::min<size_t>(size(), 1)});
    if (!first.empty()) return count_before({first[0].score, name});
    map_->forget_ranks();
    return 0;
  }
  const Members& held = flat_members();
  return std::ranges::find_if(held, [&](const ScoredMember& m) { return m.name >= name; }) -
         held.begin();
}

Members SortedSet::members(Range range) {
  if (map_) return members_of(entries({size() + range.begin, size() + range.end}));
  const Members& held = flat_members();
  if (held.size() < range.end) return {};
  return {held.begin() + range.begin, held.begin() + range.end};
}

void SortedSet::for_each(Range range, const std::function<void(const ScoredMember&)>& visitor,
                         bool is_reversed) {
  if (map_) {
    const auto visit = [&](const Entry& entry) { visitor(tree::member_in(entry.key)); };
    return visit_entries({size() + range.begin, size() + range.end}, visit, is_reversed);
  }
  const Members& held = flat_members();
  for (size_t i = 0; i < range.size() && range.end <= held.size(); ++i)
    visitor(held[is_reversed ? range.end - 1 - i : range.begin + i]);
}

Members SortedSet::members_at(std::span<const size_t> places) {
  if (map_) return members_of(entries_at(places, size()));
  const Members& held = flat_members();
  Members found;
  for (size_t i = 0; i < places.size() && !held.empty(); ++i) found.push_back(held[places[i]]);
  return found;
}

void SortedSet::scan(const ScanOptions& options) {
  const ScanStep step = map_ ? scan_names(options) : ScanStep();
  Members met = map_ ? Members() : flat_members();
  for (const Entry& entry : step.entries)
    met.push_back({tree::score_in(entry.value), tree::name_in(type_, entry.key)});
  std::vector<std::string> found;
  for (const ScoredMember& member : met) {
    if (!options.wants(call_, member.name)) continue;
    found.emplace_back(member.name);
    if (options.with_values) found.push_back(storage::score_text(member.score));
  }
  answer_scan(call_, step.cursor, Elements(found.begin(), found.end()));
}

void SortedSet::note(const Change& change) {
  const auto& [name, before, after] = change;
  const std::string key = tree::name_key(type_, name);
  if (before && after) {
    map_->replace(key, tree::score_value(*before), tree::score_value(*after));
  } else if (before) {
    map_->erase(key, tree::score_value(*before));
  } else if (after) {
    map_->insert(key, tree::score_value(*after));
  }
  if (before) map_->erase(tree::score_key({*before, name}), {});
  if (after) map_->insert(tree::score_key({*after, name}), {});
}

void SortedSet::change(std::span<const Change> changes) {
  for (const Change& one : changes) check_element(one.name, {});
  if (call_.is_void()) return;
  if (map_) {
    for (const Change& one : changes) note(one);
    return store_changes();
  }
  Members removed;
  Members added;
  for (const auto& [name, before, after] : changes) {
    if (before) removed.push_back({*before, name});
    if (after) added.push_back({*after, name});
  }
  sort_members(call_, removed);
  sort_members(call_, added);
  const Members& held = flat_members();
  Members result;
  result.reserve(held.size() + added.size());
  std::set_difference(held.begin(), held.end(), removed.begin(), removed.end(),
                      std::back_inserter(result));
  Members merged(result.size() + added.size());
  std::merge(result.begin(), result.end(), added.begin(), added.end(), merged.begin());
  call_.store(word_, type_, encoded(merged));
}

void SortedSet::remove(Range range) {
  if (range.size() == 0 || (map_ && !map_->knows_ranks())) return;
  if (map_ && !prefers_rebuild(range.size())) {
    for (const ScoredMember& member : members(range)) note({member.name, member.score, {}});
    return store_changes();
  }
  Members kept = members({0, range.begin});
  std::ranges::copy(members({range.end, size()}), std::back_inserter(kept));
  call_.store(word_, type_, encoded(kept));
}

void sort_members(Call& call, std::span<ScoredMember> members) {
  if (call.spend(work_to_sort(members.size()))) std::sort(members.begin(), members.end());
}

CollectionWriter encoded(std::span<const ScoredMember> members) {
  size_t bytes = 0;
  for (const ScoredMember& member : members) bytes += sizeof member.score + member.name.size() + 2;
  CollectionWriter collection(bytes);
  for (const ScoredMember& member : members) collection.add(member.score, member.name);
  return collection;
}

void show_member(Call& call, const ScoredMember& member, bool with_score) {
  begin_pair(call, with_score);
  call.show(member.name);
  if (with_score) call.show(member.score);
}

void answer_members(Call& call, std::span<const ScoredMember> members, bool with_scores) {
  expect_names(call, members, with_scores ? 44 : 10, &ScoredMember::name);
  begin_pairs(call, members.size(), with_scores);
  for (const ScoredMember& member : members) show_member(call, member, with_scores);
}

}  // namespace torc::node::commands
