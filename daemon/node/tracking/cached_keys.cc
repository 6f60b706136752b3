#include "daemon/node/tracking/cached_keys.h"

#include <algorithm>

#include "daemon/node/base/util/key_hash.h"

namespace torc::node {
namespace {

// Of memory, about.
constexpr size_t kCachedKeyBytes = 240;
constexpr size_t kReaderBytes = 2 * sizeof(uint32_t);

}  // namespace

CachedKeys::Entries::iterator CachedKeys::find(std::string_view key) {
  return entries_.empty() ? entries_.end() : entries_.find(Name(KeyHash()(key), key));
}

void CachedKeys::add(std::string_view key, uint64_t stamp, uint64_t expires_at_ms,
                     uint32_t reader) {
  if (reader == 0 && expires_at_ms == 0) return;
  const Name name(KeyHash()(key), key);
  auto at = entries_.lower_bound(name);
  if (at == entries_.end() || Name(at->first) != name) {
    at = entries_.emplace_hint(at, name, Entry{.stamp = stamp});
    bytes_ += kCachedKeyBytes + key.size();
  }
  last_added_ = name.first;
  Entry& entry = at->second;
  entry.stamp = std::min(entry.stamp, stamp);
  if (expires_at_ms != 0 && (entry.expires_at_ms == 0 || expires_at_ms < entry.expires_at_ms)) {
    expiries_.erase({std::exchange(entry.expires_at_ms, expires_at_ms), name});
    expiries_.emplace(expires_at_ms, at->first);
  }
  const auto place = std::ranges::lower_bound(entry.readers, reader);
  if (reader == 0 || (place != entry.readers.end() && *place == reader)) return;
  entry.readers.insert(place, reader);
  bytes_ += kReaderBytes;
}

bool CachedKeys::remove_reader(std::string_view key, uint32_t reader) {
  const auto at = find(key);
  if (at == entries_.end() || std::erase(at->second.readers, reader) == 0) return false;
  bytes_ -= kReaderBytes;
  return true;
}

std::optional<CachedKeys::Entry> CachedKeys::take_older(std::string_view key, uint64_t stamp) {
  const auto at = find(key);
  if (at == entries_.end() || at->second.stamp >= stamp) return std::nullopt;
  return take(at);
}

std::optional<CachedKeys::Entry> CachedKeys::take_expired(uint64_t now_ms) {
  if (expiries_.empty() || expiries_.begin()->first > now_ms) return std::nullopt;
  return take(entries_.find(expiries_.begin()->second));
}

std::optional<CachedKeys::Entry> CachedKeys::take_beyond(size_t bytes_max) {
  if (bytes_ <= bytes_max) return std::nullopt;
  const auto next = entries_.lower_bound(Name(last_added_ + 1, {}));
  return take(next != entries_.end() ? next : entries_.begin());
}

CachedKeys::Entry CachedKeys::take(Entries::iterator at) {
  expiries_.erase({at->second.expires_at_ms, at->first});
  auto taken = entries_.extract(at);
  Entry& entry = taken.mapped();
  entry.key = std::move(taken.key().second);
  bytes_ -= kCachedKeyBytes + entry.key.size() + kReaderBytes * entry.readers.size();
  return std::move(entry);
}

}  // namespace torc::node
