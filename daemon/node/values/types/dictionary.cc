#include "daemon/node/values/types/dictionary.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

namespace torc::node::commands {
namespace {

constexpr uint64_t kWorkPerField = 40;

void sort_distinct(Elements& names) {
  std::ranges::sort(names, storage::precedes_in_set);
  names.erase(std::unique(names.begin(), names.end()), names.end());
}

}  // namespace

std::optional<size_t> Dictionary::place_of(std::string_view name) {
  const Elements& held = flat();
  if (is_hash()) return index_.find(name);
  const auto at = std::ranges::lower_bound(held, name, storage::precedes_in_set);
  if (at == held.end() || *at != name) return std::nullopt;
  return at - held.begin();
}

uint64_t Dictionary::expiry_of(std::string_view key) {
  if (map_->lifetimes().count == 0) return 0;
  return storage::tree::expiry_in_value(find_key(storage::tree::lifetime_key(key)));
}

bool Dictionary::has_ended(std::string_view key) {
  return map_->lifetimes().ended != 0 && map_->lifetimes().has_ended(expiry_of(key));
}

std::optional<std::string_view> Dictionary::find(std::string_view name) {
  if (map_) {
    const std::string key = storage::tree::name_key(type_, name);
    return has_ended(key) ? std::nullopt : find_key(key);
  }
  const std::optional<size_t> at = place_of(name);
  if (!at) return std::nullopt;
  return is_hash() ? flat_[*at + 1] : std::string_view();
}

Elements Dictionary::elements_of(std::span<const Entry> found) {
  Elements result;
  result.reserve(stride() * found.size());
  for (const Entry& entry : found) {
    if (has_ended(entry.key)) continue;
    result.push_back(storage::tree::name_in(type_, entry.key));
    if (is_hash()) result.push_back(entry.value);
  }
  return result;
}

Elements Dictionary::elements() {
  if (!map_) return flat();
  if (!call_.may_collect(size())) return {};
  Elements result;
  result.reserve(stride() * size());
  for_each([&](std::string_view name, std::string_view value) {
    result.push_back(name);
    if (is_hash()) result.push_back(value);
  });
  if (call_.is_void()) result.clear();
  return result;
}

void Dictionary::for_each(const std::function<void(std::string_view, std::string_view)>& visitor) {
  if (lifetimes().ended != 0) {
    return for_each_field(
        [&](std::string_view name, storage::HashField field) { visitor(name, field.value); });
  }
  if (map_) {
    return visit_entries(all(), [&](const Entry& entry) {
      visitor(storage::tree::name_in(type_, entry.key), entry.value);
    });
  }
  const Elements& held = flat();
  for (size_t i = 0; i < held.size(); i += stride())
    visitor(held[i], is_hash() ? held[i + 1] : std::string_view());
}

// One pass is enough, since the entries of the lifetimes are in the same order as their fields.
void Dictionary::for_each_field(
    const std::function<void(std::string_view, storage::HashField)>& visitor) {
  const storage::tree::Lifetimes& all_lifetimes = map_->lifetimes();
  std::span<const Entry> times = entries({stored_size(), stored_size() + all_lifetimes.count});
  visit_entries({0, stored_size()}, [&](const Entry& entry) {
    storage::HashField field{entry.value};
    if (!times.empty() && storage::tree::name_key_in(times.front().key) == entry.key) {
      field.expiry_ms = storage::tree::expiry_in_value(times.front().value);
      times = times.subspan(1);
    }
    if (!all_lifetimes.has_ended(field.expiry_ms))
      visitor(storage::tree::name_in(type_, entry.key), field);
  });
}

std::vector<size_t> Dictionary::ranks_of(std::span<const size_t> places) {
  // For each field that has ended, this counts the living fields before it.
  std::vector<size_t> gaps;
  const size_t first = map_->size() - map_->lifetimes().count;
  for (const Entry& entry : entries({first, first + map_->lifetimes().ended}))
    gaps.push_back(rank_of_key(storage::tree::name_key_in(entry.key)));
  if (call_.is_void()) return {};
  std::ranges::sort(gaps);
  for (size_t i = 0; i < gaps.size(); ++i) gaps[i] -= i;
  std::vector<size_t> ranks;
  for (const size_t place : places)
    ranks.push_back(place + (std::ranges::upper_bound(gaps, place) - gaps.begin()));
  return ranks;
}

Elements Dictionary::elements_at(std::span<const size_t> places) {
  const size_t ended = lifetimes().ended;
  if (map_ && ended == 0) return elements_of(entries_at(places));
  if (prefers_lookups(ended)) return elements_of(entries_at(ranks_of(places)));
  Elements result;
  if (map_) {
    const Elements left = elements();
    for (size_t i = 0; i < places.size() && left.size() == 2 * size(); ++i)
      result.insert(result.end(), {left[2 * places[i]], left[2 * places[i] + 1]});
    return result;
  }
  flat();
  for (const size_t place : places)
    std::ranges::copy(flat({stride() * place, stride() * (place + 1)}), std::back_inserter(result));
  return result;
}

void Dictionary::scan(const ScanOptions& options) {
  const ScanStep step = map_ ? scan_names(options) : ScanStep();
  const Elements met = map_ ? elements_of(step.entries) : flat();
  Elements found;
  for (auto at = met.begin(); at != met.end(); at += stride()) {
    if (options.wants(call_, *at))
      found.insert(found.end(), at, at + (options.with_values ? stride() : 1));
  }
  answer_scan(call_, step.cursor, found);
}

size_t Dictionary::put(Elements elements, bool keeps_lifetimes) {
  if (lifetimes().count != 0) {
    size_t added = 0;
    for (size_t i = 0; i < elements.size(); i += 2) {
      const std::optional<storage::HashField> before = field(elements[i]);
      added += !before;
      set_field(elements[i],
                {{elements[i + 1], before && keeps_lifetimes ? before->expiry_ms : 0}});
    }
    store_fields();
    return added;
  }
  for (size_t i = 0; i < elements.size(); i += stride())
    check_element(elements[i], is_hash() ? elements[i + 1] : std::string_view());
  if (map_) return put_into_tree(elements);
  Elements& held = flat();
  const size_t before = held.size();
  if (is_hash()) {
    for (size_t i = 0; i < elements.size(); i += 2) {
      if (const std::optional<size_t> at = index_.find(elements[i])) {
        held[*at + 1] = elements[i + 1];
      } else {
        held.insert(held.end(), {elements[i], elements[i + 1]});
      }
    }
    call_.store(word_, type_, held);
    return (held.size() - before) / 2;
  }
  sort_distinct(elements);
  Elements joined;
  joined.reserve(before + elements.size());
  std::ranges::set_union(held, elements, std::back_inserter(joined), storage::precedes_in_set);
  if (joined.size() > before) call_.store(word_, type_, joined);
  return joined.size() - before;
}

size_t Dictionary::put_into_tree(const Elements& elements) {
  // If a name is given twice, its last value counts.
  std::vector<size_t> places;
  for (size_t i = elements.size(); i > 0; i -= stride()) places.push_back(i - stride());
  const auto name_at = [&](size_t i) { return elements[i]; };
  if (places.size() > 1) std::ranges::stable_sort(places, {}, name_at);
  places.erase(std::ranges::unique(places, {}, name_at).begin(), places.end());
  size_t added = 0;
  for (const size_t i : places) {
    const std::string key = storage::tree::name_key(type_, elements[i]);
    const std::string_view value = is_hash() ? elements[i + 1] : std::string_view();
    if (const std::optional<std::string_view> before = find_key(key); !before) {
      map_->insert(key, value);
      ++added;
    } else if (*before != value) {
      map_->replace(key, *before, value);
    }
  }
  if (is_hash() || added > 0) store_changes();
  return added;
}

size_t Dictionary::remove(Elements names) {
  sort_distinct(names);
  if (lifetimes().count != 0) {
    for (const std::string_view name : names) set_field(name, std::nullopt);
    store_fields();
    return std::ranges::count(edits_, true, &Edit::is_set);
  }
  if (map_) {
    for (const std::string_view name : names) {
      const std::string key = storage::tree::name_key(type_, name);
      if (const std::optional<std::string_view> value = find_key(key)) map_->erase(key, *value);
    }
    const size_t removed = size() - map_->changed_size();
    if (removed > 0) store_changes();
    return removed;
  }
  const Elements& held = flat();
  Elements kept;
  kept.reserve(held.size());
  for (size_t i = 0; i < held.size(); i += stride()) {
    if (std::ranges::binary_search(names, held[i], storage::precedes_in_set)) continue;
    kept.push_back(held[i]);
    if (is_hash()) kept.push_back(held[i + 1]);
  }
  if (kept.size() < held.size()) call_.store(word_, type_, kept);
  return (held.size() - kept.size()) / stride();
}

void Dictionary::remove_members(Elements names) {
  if (!map_) return void(remove(std::move(names)));
  if (!call_.spend(work_to_sort(names.size()))) return;
  for (const std::string_view name : names) map_->erase(storage::tree::name_key(type_, name), {});
  store_changes();
}

Dictionary::Edit& Dictionary::edit_of(std::string_view name) {
  if (const std::optional<size_t> at = edited_index_.find(name)) return edits_[*at];
  edited_.push_back(name);
  Edit& edit = edits_.emplace_back();
  const std::string key = map_ ? storage::tree::name_key(type_, name) : std::string();
  if (const std::optional<std::string_view> value = map_ ? find_key(key) : find(name))
    edit.stored = {*value, map_ ? expiry_of(key) : 0};
  if (edit.stored && !lifetimes().has_ended(edit.stored->expiry_ms)) edit.after = edit.stored;
  return edit;
}

void Dictionary::set_field(std::string_view name, const std::optional<storage::HashField>& field) {
  if (field) check_element(name, field->value);
  Edit& edit = edit_of(name);
  edit.is_set |= edit.after || field;
  edit.after = field;
}

void Dictionary::make_room() {
  constexpr uint64_t kBytesMax = 32 << 20;
  const storage::tree::Lifetimes& before = map_->lifetimes();
  if (before.ended == 0) return;
  // An edit of an ended field replaces or removes that field. It still counts, since the field may
  // be among the first ones that the removal goes through.
  const auto needs_place = [&](const Edit& edit) {
    return edit.stored ? before.has_ended(edit.stored->expiry_ms) : edit.after.has_value();
  };
  const storage::Removal removal{
      .fields_max = std::min<size_t>(std::ranges::count_if(edits_, needs_place), before.ended),
      .bytes_max = kBytesMax,
      .is_changed = [this](std::string_view name_key) {
        return edited_index_.find(storage::tree::name_in(type_, name_key)).has_value();
      }};
  if (removal.fields_max == 0 || !call_.spend(kWorkPerField * removal.fields_max)) return;
  const Key& key = call_.key(word_);
  report(storage::remove_ended(removal, *map_, key.key_of_pages(), bytes_, call_.keyspace.pages,
                               key.state.layers));
}

void Dictionary::store_fields() {
  const auto first = std::ranges::find(edits_, true, &Edit::is_set);
  if (first == edits_.end() || !call_.spend(kWorkPerField * edits_.size())) return;
  if (!map_ && !first->after) {
    Elements removed;
    for (size_t i = 0; i < edits_.size(); ++i) {
      if (edits_[i].is_set) removed.push_back(edited_[i]);
    }
    remove(std::move(removed));
    return;
  }
  if (!map_) {
    if (!call_.spend(kWorkPerField * size())) return;
    const storage::TreeLimits& limits = call_.keyspace.limits;
    auto root = bytes_.empty() ? storage::tree::fresh_root({}, limits)
                               : storage::tree::root_of(type_, bytes_, limits);
    if (!root) return call_.fail(kDamagedCollection);
    begin_anew(*std::move(root));
  }
  for (size_t i = 0; i < edits_.size(); ++i) {
    storage::change_field(*map_, storage::tree::name_key(type_, edited_[i]), edits_[i].stored,
                          edits_[i].after);
  }
  make_room();
  store_changes();
}

}  // namespace torc::node::commands
