#include "daemon/node/limits/evictor.h"

#include <algorithm>
#include <vector>

namespace torc::node {

void Evictor::on_view_changed() {
  const ClusterView& view = *cluster_.view;
  for (Database database = 0; database < kDatabases; ++database) {
    if (view.caches()[database]) {
      if (!caches_.contains(database)) caches_.emplace(database, EvictionPool(view.partitions()));
    } else {
      caches_.erase(database);
      board_.evictions.at(database).oldest_use.reset();
    }
  }
  // A quarter of the memory is for the reads, and the rest for the pools.
  constexpr size_t kTableBytesMin = 32 << 10;
  const size_t quarter = runtime_.config.eviction_bytes / 4;
  reads_.resize(caches_.empty() ? 0 : std::max(quarter, kTableBytesMin));
  pool_bytes_max_ = 3 * quarter / std::max<size_t>(caches_.size(), 1);
  for (auto& [database, cache] : caches_) cache.pool.trim(pool_bytes_max_);
}

void Evictor::forget(Database database) {
  const auto cache = caches_.find(database);
  if (cache == caches_.end()) return;
  EvictionPool& pool = cache->second.pool;
  while (pool.keys() > 0) pool.take_oldest();
}

// ---- The pools

// The first owner will tend the partition as soon as it has read its store.
bool Evictor::keeps_keys_of(uint32_t partition) const {
  return board_.tends(partition) || cluster_.view->owners(partition).front() == cluster_.self;
}

void Evictor::note(const SizedKey& key, bool is_listed) {
  const auto found = caches_.find(storage::database_of(key.name));
  if (found == caches_.end()) return;
  Cache& cache = found->second;
  if (!keeps_keys_of(key.partition)) return cache.pool.note_lack(key.partition);
  cache.pool.note(key, std::max(key.size.version, reads_.last_read_of(key.name)));
  cache.pool.trim(pool_bytes_max_);
  if (is_listed) cache.samples = std::min(cache.samples + 1, kSamples * cache.pool.keys());
}

void Evictor::begin_listing(uint32_t partition) {
  last_listed_ = partition;
  for (auto& [database, cache] : caches_) cache.pool.begin_listing(partition);
}

void Evictor::end_listing(uint32_t partition) {
  for (auto& [database, cache] : caches_) cache.pool.end_listing(partition);
}

bool Evictor::settle_oldest(EvictionPool& pool) {
  while (pool.keys() > 0) {
    const EvictionPool::Candidate& oldest = pool.oldest();
    const uint64_t read_at = reads_.last_read_of(oldest.name);
    if (oldest.size.has_expired(expiry_.past_ms())) {
      pool.take_oldest();
    } else if (!board_.tends(oldest.partition)) {
      pool.note_lack(pool.take_oldest().partition);
    } else if (read_at > pool.oldest_use()) {
      pool.note(pool.take_oldest().key(), read_at);
    } else {
      return true;
    }
  }
  return false;
}

void Evictor::find_oldest() {
  for (auto& [database, cache] : caches_) {
    std::optional<uint64_t>& oldest_use = board_.evictions.at(database).oldest_use;
    oldest_use.reset();
    if (board_.own_bytes(database) > 0 && settle_oldest(cache.pool))
      oldest_use = cache.pool.oldest_use();
  }
}

std::optional<uint32_t> Evictor::next_lacking(const EvictionPool& pool) const {
  const uint32_t partitions = cluster_.view->partitions();
  for (uint32_t i = 1; i <= partitions; ++i) {
    const uint32_t partition = (last_listed_ + i) % partitions;
    if (pool.lacks_keys_of(partition) && board_.tends(partition)) return partition;
  }
  return std::nullopt;
}

// ---- Evicting

// Each member evicts the part of the excess that its partitions have of the cache.
uint64_t Evictor::due_bytes(Database database) const {
  const uint64_t bytes = cluster_.databases.bytes.at(database);
  const uint64_t max_bytes = cluster_.view->limit_of(database).max_bytes();
  if (bytes <= max_bytes || board_.own_bytes(database) == 0) return 0;
  const double part = static_cast<double>(board_.own_bytes(database)) / static_cast<double>(bytes);
  return static_cast<uint64_t>(std::min(part, 1.0) * static_cast<double>(bytes - max_bytes)) + 1;
}

std::optional<uint32_t> Evictor::evict() {
  std::optional<uint32_t> wanted;
  // The cache with the fewest bytes under way goes first, so that none takes all places.
  std::vector<Database> due;
  for (const auto& [database, cache] : caches_) {
    if (running_bytes_.at(database) < due_bytes(database)) due.push_back(database);
  }
  std::ranges::stable_sort(due, {}, [this](Database one) { return running_bytes_.at(one); });
  for (const Database database : due) {
    Cache& cache = caches_.at(database);
    const std::optional<uint32_t> lacking = next_lacking(cache.pool);
    evict_from(database, cache, lacking.has_value());
    if (lacking && (cache.samples < kSamples || cache.pool.keys() == 0)) wanted = lacking;
  }
  return wanted;
}

void Evictor::evict_from(Database database, Cache& cache, bool lacks_keys) {
  EvictionPool& pool = cache.pool;
  // Hash tags and large keys make the members' parts unlike. So a member leaves its keys alone
  // while another one has keys that are much older.
  const uint64_t now = runtime_.clock();
  const uint64_t latest = now + RecentReads::kLead;
  const uint64_t oldest = std::min(board_.oldest_use(database), latest);
  uint64_t horizon = oldest + (latest - oldest) / 4;
  // A key that was just read may be the oldest one only because the pool lacks others.
  if (lacks_keys) horizon = std::min(horizon, now);
  const bool needs_samples = lacks_keys && pool.bytes() < board_.own_bytes(database) / 2;

  const uint64_t due = due_bytes(database);
  const auto has_next = [&] {
    if ((needs_samples && cache.samples < kSamples) || !settle_oldest(pool)) return false;
    if (pool.oldest_use() > horizon) return false;
    // If the excess is less than a key for each member, only the oldest key of all goes.
    const uint64_t running_bytes = running_bytes_.at(database);
    return running_bytes + pool.oldest().size.bytes <= due ||
           (running_bytes == 0 && pool.oldest_use() <= board_.oldest_use(database));
  };
  while (running_ + kPipelineKeysMax <= kRunningMax && failures_ < kFailuresMax && has_next()) {
    std::vector<Command> pipeline;
    while (pipeline.size() < kPipelineKeysMax && has_next()) {
      cache.samples -= std::min(cache.samples, kSamples);
      const uint64_t used_at = pool.oldest_use();
      pipeline.push_back(eviction_of(pool.take_oldest(), used_at));
    }
    coordinator_.run_pipeline(std::move(pipeline));
  }
}

Command Evictor::eviction_of(EvictionPool::Candidate candidate, uint64_t used_at) {
  ++running_;
  running_bytes_.at(storage::database_of(candidate.name)) += candidate.size.bytes;
  Command command = deletion(candidate.name);
  std::get<PutRequest>(command.request).evicts_up_to = candidate.size.version;
  command.id =
      runtime_.inner.expect([this, candidate = std::move(candidate), used_at](Reply& reply) {
        on_reply(candidate.key(), used_at, reply);
      });
  return command;
}

void Evictor::on_reply(SizedKey key, uint64_t used_at, const Reply& reply) {
  const Database database = storage::database_of(key.name);
  --running_;
  running_bytes_.at(database) -= key.size.bytes;
  on_progress_();
  const auto* const done = std::get_if<PutReply>(&reply);
  if (done != nullptr && done->obstacle == nullptr) {
    board_.evictions.at(database).keys += done->existed ? 1 : 0;
    // This member's own copy may have missed the deletion, or an earlier one.
    key.size.bytes = 0;
    return board_.note(key);
  }
  // The key goes back into the pool. Unless its pipeline was only cut, other keys go first.
  if (!std::holds_alternative<ReturnedReply>(reply)) used_at = runtime_.clock();
  if (done != nullptr) key.size.version = done->version.hlc;
  if (std::holds_alternative<ErrorReply>(reply)) ++failures_;
  const auto cache = caches_.find(database);
  if (cache != caches_.end() && !cache->second.pool.has(key.name))
    cache->second.pool.note(key, used_at);
}

}  // namespace torc::node
