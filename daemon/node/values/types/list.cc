#include "daemon/node/values/types/list.h"

#include <algorithm>
#include <string>
#include <utility>

namespace torc::node::commands {

std::span<const std::string_view> List::elements(Range range) {
  if (!map_) return flat(range);
  const auto found = entries(range);
  read_.resize(found.size());
  std::ranges::transform(found, read_.begin(), &Entry::value);
  return read_;
}

void List::for_each(Range range, const std::function<void(std::string_view)>& visitor,
                    bool from_right) {
  if (map_) return visit_entries(range, [&](const Entry& one) { visitor(one.value); }, from_right);
  const auto held = flat(range);
  for (size_t i = 0; i < held.size(); ++i) visitor(held[from_right ? held.size() - 1 - i : i]);
}

std::vector<size_t> List::find(std::string_view element, const Search& search) {
  const size_t end = std::min(search.looked_at_max, size());
  std::vector<size_t> places;
  // The search reads in growing parts, so a near match reads little, and a far one waits for pages
  // only a few times.
  size_t part = map_ && search.matches_max < end ? 256 : end;
  for (size_t seen = 0; seen < end && !call_.is_void(); seen += part, part *= 8) {
    part = std::min(part, end - seen);
    const size_t begin = search.from_right ? size() - seen - part : seen;
    size_t met = seen;
    const auto compare = [&](std::string_view other) {
      if (other == element && places.size() < search.matches_max)
        places.push_back(search.from_right ? size() - 1 - met : met);
      ++met;
    };
    for_each({begin, begin + part}, compare, search.from_right);
    if (places.size() == search.matches_max) break;
  }
  if (call_.is_void()) places.clear();
  return places;
}

void List::push(bool at_right, Elements added) {
  for (const std::string_view element : added) check_element({}, element);
  if (map_) {
    if (size() == 0) return call_.fail(kDamagedCollection);
    const auto outermost = entries(at_right ? Range{size() - 1, size()} : Range{0, 1});
    if (outermost.empty()) return;
    int64_t distance = 0;
    for (const std::string_view element : added) {
      distance += at_right ? 1 : -1;
      map_->insert(storage::tree::position_beside(outermost[0].key, distance), element);
    }
    return store_changes();
  }
  CollectionWriter list(bytes_.size() + added.front().size() + 4);
  if (at_right) {
    list.add_rest(bytes_);
    list.add(added);
  } else {
    std::ranges::reverse(added);
    list.add(added);
    list.add_rest(bytes_);
  }
  call_.store(word_, type_, std::move(list));
}

void List::set(size_t place, std::string_view element) {
  check_element({}, element);
  if (map_) {
    for (const Entry& entry : entries({place, place + 1}))
      map_->replace(entry.key, entry.value, element);
    return store_changes();
  }
  Elements& held = flat();
  if (call_.failed()) return;
  held[place] = element;
  call_.store(word_, type_, held);
}

void List::insert(size_t place, std::string_view element) {
  // Only insertions that halve one gap again and again make positions long, by two bits each. The
  // list is then stored anew, unless that costs more than the long positions do.
  constexpr size_t kPositionBytesMax = 128;
  constexpr uint64_t kRebuiltBytesMax = 16 << 20;
  if (place == 0 || place == size()) return push(place > 0, {element});
  check_element({}, element);
  if (map_) {
    const auto neighbours = entries({place - 1, place + 1});
    if (neighbours.empty()) return;
    const std::string key = storage::tree::position_between(neighbours[0].key, neighbours[1].key);
    if (key.size() <= kPositionBytesMax || map_->page_bytes() > kRebuiltBytesMax) {
      map_->insert(key, element);
      return store_changes();
    }
  }
  const auto every = elements(all());
  Elements held(every.begin(), every.end());
  if (call_.is_void()) return;
  held.insert(held.begin() + place, element);
  call_.store(word_, type_, held);
}

void List::keep_only(Range range) {
  if (map_ && size() > 0 && !prefers_rebuild(size() - range.size())) {
    for (const Range removed : {Range{0, range.begin}, Range{range.end, size()}}) {
      for (const Entry& entry : entries(removed)) map_->erase(entry.key, entry.value);
    }
    return store_changes();
  }
  CollectionWriter kept(bytes_.size());
  if (!map_ && range.end == size()) {
    const auto skipped = flat({0, range.begin});
    if (!call_.failed()) kept.add_rest(bytes_, skipped);
  } else {
    kept.add(elements(range));
  }
  call_.store(word_, type_, std::move(kept));
}

void List::remove(std::span<const size_t> places) {
  if (map_ && !prefers_rebuild(places.size())) {
    auto next = places.begin();
    size_t at = *next;
    visit_entries({at, places.back() + 1}, [&](const Entry& entry) {
      if (next == places.end() || at++ != *next) return;
      map_->erase(entry.key, entry.value);
      ++next;
    });
    return store_changes();
  }
  const auto held = elements(all());
  Elements kept;
  auto next = places.begin();
  for (size_t i = 0; i < held.size(); ++i) {
    if (next != places.end() && *next == i) {
      ++next;
    } else {
      kept.push_back(held[i]);
    }
  }
  call_.store(word_, type_, kept);
}

}  // namespace torc::node::commands
