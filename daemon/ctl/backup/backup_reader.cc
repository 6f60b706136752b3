#include "daemon/ctl/backup/backup_reader.h"

#include <endian.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <utility>

#include "daemon/ctl/backup/backup_parts.h"
#include "daemon/ctl/backup/stored_keys.h"
#include "daemon/node/base/proto/peer.pb.h"
#include "storage/keys/key_codec.h"
#include "storage/partitions/salvage.h"
#include "storage/recovery/loose_tables.h"
#include "storage/rocks/checkpoint_reader.h"
#include "storage/rocks/data_dir.h"
#include "storage/upgrade/format_migration.h"

namespace torc::ctl {
namespace {

// As daemon/node/repair/handoff.h names them.
constexpr std::string_view kKeptPrefix = "handoff/";
// As ExpiryClock names it. Only older versions store the time.
constexpr std::string_view kFloorName = "expiry_floor";
constexpr std::string_view kTimeName = "cluster_time";

// A durable_counter; 0 if it cannot be read.
uint64_t stored_ms(storage::Engine& store, std::string_view name) {
  const std::string bytes = store.get(storage::meta_key(name)).value_or("").value_or("");
  uint64_t ms = 0;
  if (bytes.size() == sizeof ms) std::memcpy(&ms, bytes.data(), sizeof ms);
  return le64toh(ms);
}

RecordLookup lookup_in(storage::Engine& store) {
  return [&store](const std::string& key) { return store.get(key).value_or("").value_or(""); };
}

RecordLookup lookup_in(const storage::LooseTables& tables) {
  return [&tables](const std::string& key) {
    std::string found;
    const Status read = tables.scan(key, key + '\0', [&found](auto, std::string_view record) {
      found = record;
      return false;
    });
    return read.ok() ? found : std::string();
  };
}

}  // namespace

std::expected<BackupReader, std::string> BackupReader::open(const std::vector<std::string>& dirs,
                                                            bool is_partial) {
  BackupReader reader;
  for (const std::string& dir : dirs) {
    const auto about = storage::CheckpointReader::about(dir);
    if (!about) return std::unexpected(about.error().message());
    auto ring = read_live_ring(*about);
    if (!ring) return std::unexpected(dir + ": " + ring.error());
    if (!ring->backup_id.empty() && !storage::CheckpointReader::has_sizes(dir)) {
      return std::unexpected("the backup in " + dir + " is damaged: its file SIZES is not whole");
    }
    auto store = storage::CheckpointReader::open(dir);
    if (!store) return std::unexpected(store.error().message());
    reader.parts_.push_back({dir, *std::move(ring), *std::move(store)});
  }
  if (reader.parts_.empty()) return std::unexpected("no part of a backup is named");
  std::string id;
  for (const Part& part : reader.parts_) {
    const LiveRing& first = reader.parts_.front().ring;
    if (id.empty()) id = part.ring.backup_id;
    if ((part.ring.backup_id != id && !part.ring.backup_id.empty()) ||
        part.ring.cluster_id != first.cluster_id || part.ring.epoch != first.epoch ||
        part.ring.backup != first.backup) {
      return std::unexpected(part.dir + " and " + reader.parts_.front().dir +
                             " are not of one backup");
    }
  }
  if (!is_partial) {
    if (const auto enough = reader.check_parts(); !enough) return std::unexpected(enough.error());
  }
  if (const auto read = reader.read_kept_writes(); !read) return std::unexpected(read.error());
  return reader;
}

std::expected<void, std::string> BackupReader::check_parts() const {
  std::vector<std::string> present;
  present.reserve(parts_.size());
  for (const Part& part : parts_) present.push_back(part.ring.me);
  const std::string missing = missing_parts(parts_.front().ring.saved.table, present);
  if (missing.empty()) return {};
  return std::unexpected("the backup is not complete: some writes may only be in the parts of " +
                         missing + " (--partial restores what is here)");
}

std::expected<void, std::string> BackupReader::read_kept_writes() {
  const std::string begin = storage::meta_key(kKeptPrefix);
  std::string end = begin;
  ++end.back();
  for (const Part& part : parts_) {
    const Status scanned =
        part.store->scan(begin, end, [&](std::string_view, std::string_view bytes) {
          pb::KeptWrite write;
          if (write.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())) &&
              write.partition() < storage::kPartitionsMax) {
            kept_.emplace(storage::data_key(write.partition(), write.key()), write.record());
          }
          return true;
        });
    if (!scanned.ok()) return std::unexpected(part.dir + ": " + scanned.message());
  }
  return {};
}

// A former owner may still have old data of the partition.
std::vector<storage::Engine*> BackupReader::owners_of(uint32_t partition) const {
  std::vector<storage::Engine*> stores;
  for (const Part& part : parts_) {
    const placement::RingSnapshot& ring = part.ring.saved.table;
    const bool is_owner = std::ranges::any_of(
        ring.owners(partition), [&](auto owner) { return ring.members()[owner] == part.ring.me; });
    if (is_owner) stores.push_back(part.store.get());
  }
  return stores;
}

uint64_t BackupReader::lead_ms() const {
  std::pair<bool, uint64_t> best;  // an estimate counts only if all are estimates
  for (const Part& part : parts_)
    best = std::max(best, {part.ring.knows_time, part.ring.expiry_lead_ms});
  return best.second;
}

std::expected<void, std::string> BackupReader::visit(uint64_t lead_ms,
                                                     const Visitor& visitor) const {
  std::expected<void, std::string> outcome;
  std::vector<RecordLookup> lookups;
  lookups.reserve(parts_.size());
  for (const Part& part : parts_) lookups.push_back(lookup_in(*part.store));
  StoredKeys keys(lead_ms, visitor, lookups);
  const uint32_t partitions = parts_.front().ring.saved.table.partitions();
  for (uint32_t partition = 0; partition < partitions; ++partition) {
    const std::vector<storage::Engine*> stores = owners_of(partition);
    const Status read = storage::visit_joined(
        stores, partition, kept_, [&](std::string_view key, const storage::RecordView& record) {
          outcome = keys.add(key, record, partition);
          return outcome.has_value();
        });
    if (!read.ok()) {
      return std::unexpected(
          "the backup cannot be read to its end (start again with --merge or --overwrite, and "
          "without the damaged "
          "part, if the others are enough): " +
          read.message());
    }
    if (!outcome) return outcome;
  }
  return keys.finish();
}

std::expected<std::unique_ptr<storage::Engine>, std::string> open_to_salvage(
    const std::string& dir) {
  if (storage::needs_migration(dir)) {
    return std::unexpected("the store in " + dir +
                           " has format 1: start torcd on it first, which migrates it. If that "
                           "fails at damage, run `ldb repair` on a copy before");
  }
  if (!storage::has_records(dir)) return std::unexpected("there is no store with keys in " + dir);
  if (!storage::read_format(dir).value_or(std::nullopt)) {
    return std::unexpected(dir +
                           "/FORMAT is missing or damaged: docs/SALVAGE.md says what to write "
                           "into it");
  }
  using Reader = storage::CheckpointReader;
  // Logs beside a backup are not its own.
  auto store =
      Reader::open(dir, Reader::is_backup(dir) ? Reader::Logs::kIgnore : Reader::Logs::kReplay);
  if (store) return *std::move(store);
  if (store.error().code() == StatusCode::kInUse)
    return std::unexpected("a daemon runs on " + dir + ": use torc export, or stop it");
  const bool is_denied =
      store.error().code() == StatusCode::kIoError &&
      (storage::is_read_only(dir) || store.error().message().contains(std::strerror(EACCES)));
  return std::unexpected(
      store.error().message() + ". " +
      (is_denied ? "Salvage a copy that you may read and write: the check of its logs needs that"
                 : ldb_advice(dir)));
}

uint64_t estimate_lead_ms(storage::Engine& store) {
  constexpr uint64_t kUsualMsMax = 12'000;  // a stored time can be 10 s older than the floor
  const auto wall = std::chrono::system_clock::now().time_since_epoch();
  const uint64_t now_ms =
      std::max<uint64_t>(wall / std::chrono::milliseconds(1), stored_ms(store, kTimeName));
  const uint64_t floor_ms = stored_ms(store, kFloorName);
  return floor_ms > now_ms + kUsualMsMax ? floor_ms - now_ms : 0;
}

std::expected<size_t, std::string> visit_store(storage::Engine& store, const std::string& dir,
                                               uint64_t lead_ms,
                                               const BackupReader::Visitor& visitor) {
  bool is_empty = true;
  const Status first = store.scan({}, {}, [&](auto, auto) { return is_empty = false; });
  const bool are_loose = first.ok() && is_empty;  // after a failed repair the manifest lists none
  std::expected<void, std::string> outcome;
  const auto loose = are_loose ? storage::LooseTables::open(dir) : storage::LooseTables();
  if (!loose) return std::unexpected(loose.error().message());
  const RecordLookup lookup = are_loose ? lookup_in(*loose) : lookup_in(store);
  StoredKeys keys(lead_ms, visitor, {&lookup, 1});
  const auto visit = [&](auto stored_key, auto encoded) {
    const auto key = storage::decode_data_key(stored_key);
    const auto record = storage::RecordView::parse(encoded);
    if (!key || !record) {
      outcome = std::unexpected("a stored record is malformed");
    } else {
      outcome = keys.add(key->key, *record, key->partition);
    }
    return outcome.has_value();
  };
  const storage::KeyRange all = storage::data_range();
  size_t gaps = 0;
  if (!are_loose) {
    gaps = storage::salvage_all(store, visit);
  } else if (const Status read = loose->scan(all.begin, all.end, visit); !read.ok()) {
    return std::unexpected(read.message());
  }
  if (outcome) outcome = keys.finish();
  if (!outcome) return std::unexpected(outcome.error());
  return gaps;
}

std::string ldb_advice(const std::string& dir) {
  const char* const sizes =
      storage::CheckpointReader::has_sizes(dir) ? " without its file SIZES" : "";
  return "If a daemon starts on it, torc export that first. Else copy " + dir + sizes +
         ", run `ldb repair --db=COPY`, and salvage the copy into another file. That drops each "
         "damaged table as a whole, so older values can come back";
}

std::string repair_warning(const std::string& dir) {
  const std::string lost = dir + "/lost";
  if (!storage::is_repaired_by_hand(dir).value_or(false)) return {};
  std::string words =
      "ldb has repaired this store: what its log had lost cannot be told any more\n";
  if (storage::has_tables(lost))
    words +=
        "ldb has moved tables to " + lost + ": their keys may be missing, or have older values\n";
  return words;
}

}  // namespace torc::ctl
