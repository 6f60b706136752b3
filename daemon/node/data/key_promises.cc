#include "daemon/node/data/key_promises.h"

#include <algorithm>

namespace torc::node {

using storage::Version;

bool KeyPromises::promise(const std::string& key, const Version& ballot, bool yields) {
  const Entry* const entry = find(key);
  if (entry != nullptr) {
    if (entry->ballot >= ballot) return entry->ballot == ballot && !entry->gave_way;
  } else if (ballot.hlc <= floor_) {
    return false;
  }
  put(key, {.ballot = ballot,
            .yields = yields,
            .has_accepted = entry != nullptr && entry->has_accepted});
  return true;
}

bool KeyPromises::accept(const std::string& key, const Version& ballot, const Version& version,
                         Instant round_ends) {
  Entry* const entry = find(key);
  if (entry == nullptr || entry->ballot != ballot || version < entry->version) return false;
  if (entry->gave_way) return false;
  entry->version = version;
  entry->round_ends = round_ends;
  entry->is_claimed = entry->has_accepted = true;
  return true;
}

bool KeyPromises::give_way(const std::string& key, bool is_repair, Instant now, uint64_t closed) {
  Entry* const entry = find(key);
  if (entry == nullptr || entry->has_ended(closed)) return true;
  if (entry->version || now < entry->round_ends) return false;
  if (entry->is_claimed && !entry->gave_way && !is_repair) return false;
  entry->gave_way = true;
  return true;
}

void KeyPromises::note_causal(const std::string& key, uint64_t ballot) {
  Entry* const entry = find(key);
  if (entry != nullptr && entry->ballot.hlc == ballot) entry->is_causal = true;
}

bool KeyPromises::let_pass(const std::string& key, const Version& version) {
  Entry* const entry = find(key);
  if (entry == nullptr) return true;
  // Older versions claim an absent key by a deletion with the version of the ballot.
  if (version <= entry->ballot) return false;
  const bool is_unused = entry->is_causal && !entry->is_claimed && !entry->version;
  entry->gave_way |= entry->yields && (!entry->has_accepted || is_unused);
  return entry->gave_way;
}

bool KeyPromises::pass_on(const std::string& key, const Version& ballot, const Version& version) {
  if (!ballot) return let_pass(key, version);
  Entry* const entry = find(key);
  if (entry == nullptr ? ballot.hlc <= floor_ : ballot < entry->ballot) return false;
  if (entry != nullptr && entry->ballot == ballot) {
    entry->version = std::max(entry->version, version);
    entry->has_accepted = true;
  } else {
    put(key, {.ballot = ballot, .version = version, .has_accepted = true});
  }
  return true;
}

KeyPromises::Entry* KeyPromises::find(const std::string& key) {
  Entry* const entry = entries_.empty() ? nullptr : entries_.find(key);
  if (entries_.take_forgot()) floor_ = newest_;
  return entry;
}

void KeyPromises::put(const std::string& key, const Entry& entry) {
  newest_ = std::max(newest_, entry.ballot.hlc);
  entries_.put(key, entry);
  if (entries_.take_forgot()) floor_ = newest_;
}

}  // namespace torc::node
