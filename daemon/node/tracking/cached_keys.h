// CachedKeys: the keys that clients may have cached, with their readers and their expiries. A key
// that leaves the table, for whatever reason, is handed to the caller, which tells its readers.
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace torc::node {

class CachedKeys {
 public:
  struct Entry {
    std::string key{};                // only once it is taken
    uint64_t stamp = 0;               // the oldest that was read (base/messages/change.h)
    uint64_t expires_at_ms = 0;       // the earliest; 0: never
    std::vector<uint32_t> readers{};  // connections, sorted
  };

  // `reader` 0: only the expiry is of interest.
  void add(std::string_view key, uint64_t stamp, uint64_t expires_at_ms, uint32_t reader);
  // Whether it was there.
  bool remove_reader(std::string_view key, uint32_t reader);

  std::optional<Entry> take_older(std::string_view key, uint64_t stamp);
  std::optional<Entry> take_expired(uint64_t now_ms);
  // Any key, while they need more memory.
  std::optional<Entry> take_beyond(size_t bytes_max);

  size_t size() const { return entries_.size(); }

 private:
  // The hash comes first, since that is quick to compare, and makes the order random.
  using Name = std::pair<size_t, std::string_view>;
  struct ByName {
    using is_transparent = void;
    bool operator()(const Name& a, const Name& b) const { return a < b; }
  };
  using Entries = std::map<std::pair<size_t, std::string>, Entry, ByName>;

  Entries::iterator find(std::string_view key);
  Entry take(Entries::iterator at);

  Entries entries_;
  std::set<std::pair<uint64_t, Name>> expiries_;  // their names point into `entries_`
  size_t bytes_ = 0;
  size_t last_added_ = 0;  // its hash
};

}  // namespace torc::node
