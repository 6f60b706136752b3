#include "daemon/node/values/types/dictionary.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <vector>

namespace torc::node::commands {
namespace {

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

std::optional<std::string_view> Dictionary::find(std::string_view name) {
  if (map_) return find_key(storage::tree::name_key(type_, name));
  const std::optional<size_t> at = place_of(name);
  if (!at) return std::nullopt;
  return is_hash() ? flat_[*at + 1] : std::string_view();
}

Elements Dictionary::elements_of(std::span<const Entry> found) const {
  Elements result;
  result.reserve(stride() * found.size());
  for (const Entry& entry : found) {
    result.push_back(storage::tree::name_in(type_, entry.key));
    if (is_hash()) result.push_back(entry.value);
  }
  return result;
}

Elements Dictionary::elements() {
  if (!map_) return flat();
  if (!call_.may_hold(size())) return {};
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
  if (map_) {
    return visit_entries(all(), [&](const Entry& entry) {
      visitor(storage::tree::name_in(type_, entry.key), entry.value);
    });
  }
  const Elements& held = flat();
  for (size_t i = 0; i < held.size(); i += stride())
    visitor(held[i], is_hash() ? held[i + 1] : std::string_view());
}

Elements Dictionary::elements_at(std::span<const size_t> places) {
  if (map_) return elements_of(entries_at(places));
  Elements result;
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

size_t Dictionary::put(Elements elements) {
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
  // Of a name that is there twice, the last value counts.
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

}  // namespace torc::node::commands
