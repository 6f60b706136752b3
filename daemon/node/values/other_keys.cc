#include "daemon/node/values/other_keys.h"

#include <algorithm>
#include <utility>

#include "daemon/node/base/util/glob.h"
#include "daemon/node/values/aborts.h"
#include "storage/keys/key_codec.h"

namespace torc::node {

std::string reach_key(Database database, std::string_view name, const Caller& caller,
                      Keyspace& keyspace) {
  if (storage::is_reserved(name)) return kReservedKey;
  if (name.size() > kKeyBytesMax) return "TOOBIG " + long_key_error().message;
  if (const pb::Step* const step = caller.step; step != nullptr && step->denies_channels()) {
    std::vector<Glob> patterns;
    for (const std::string& pattern : step->key_patterns()) patterns.emplace_back(pattern);
    if (!any_matches(patterns, name, keyspace.work))
      return "NOPERM this user may not use the key '" + escaped(name, 64) + "'";
  }
  std::string stored = storage::stored_key(database, name);
  keyspace.work += name.size();
  if (std::ranges::binary_search(keyspace.keys, std::string_view(stored), {}, &Key::name))
    return {};
  const auto behind = keyspace.lacking.lower_bound(stored);
  if (behind != keyspace.lacking.end() && behind->first == stored) return {};
  if (keyspace.keys.size() + keyspace.lacking.size() >= keyspace.keys_max ||
      keyspace.lacking_name_bytes + stored.size() > TransactionRequest::kKeyBytesMax) {
    return "TOOBIG one step can have at most " + std::to_string(keyspace.keys_max) + " keys, of " +
           std::to_string(TransactionRequest::kKeyBytesMax >> 20) + " MiB together";
  }
  if (Waiter* const waiter = keyspace.waiter) {
    // The key is listed three times: by the keyspace, by the guesses, and by the next run.
    constexpr size_t kLists = 3;
    constexpr size_t kEntryBytes = 130;
    waiter->footprint.key_bytes += kLists * (kEntryBytes + stored.size());
    if (!waiter->await_room(0)) return kVoidRun;
  }
  keyspace.lacking_name_bytes += stored.size();
  auto& [kept_name, key] = *keyspace.lacking.try_emplace(behind, std::move(stored));
  key.name = kept_name;
  if (keyspace.guess != nullptr) key.state = (*keyspace.guess)(key.name);
  key.former_type = key.type();
  return {};
}

}  // namespace torc::node
