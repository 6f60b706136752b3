#include "daemon/node/values/other_keys.h"

#include <algorithm>
#include <utility>

#include "daemon/node/base/glob.h"
#include "daemon/node/values/aborts.h"
#include "storage/key_codec.h"

namespace torc::node {

std::string reach_key(Database database, std::string_view name, const Caller& caller,
                      Keyspace& keyspace) {
  if (storage::is_reserved(name)) return kReservedKey;
  if (name.size() > kKeyBytesMax) return "TOOBIG " + long_key_error().message;
  if (const pb::AtomicStep* const step = caller.step; step != nullptr && step->denies_channels()) {
    std::vector<Glob> patterns;
    for (const std::string& pattern : step->key_patterns()) patterns.emplace_back(pattern);
    if (!any_matches(patterns, name, keyspace.work))
      return "NOPERM this user may not use the key '" + escaped(name, 64) + "'";
  }
  std::string stored = storage::stored_key(database, name);
  if (std::ranges::binary_search(keyspace.keys, std::string_view(stored), {}, &Key::name))
    return {};
  if (keyspace.keys.size() + keyspace.lacking.size() >= TransactionRequest::kKeysMax) {
    return "TOOBIG one step can have at most " + std::to_string(TransactionRequest::kKeysMax) +
           " keys";
  }
  keyspace.work += name.size();  // which bounds their memory, too
  const auto [at, is_new] = keyspace.lacking.try_emplace(std::move(stored));
  at->second.name = at->first;
  if (is_new && keyspace.guess != nullptr) at->second.state = (*keyspace.guess)(at->first);
  return {};
}

}  // namespace torc::node
