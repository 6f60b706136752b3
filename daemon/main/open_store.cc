#include "daemon/main/open_store.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "daemon/node/epochs/durable_state.h"
#include "daemon/node/identity/disk_doubt.h"
#include "storage/engine/remedy.h"
#include "storage/executor/batch_executor.h"
#include "storage/keys/key_codec.h"
#include "storage/partitions/purge.h"
#include "storage/rocks/data_dir.h"
#include "storage/upgrade/format_migration.h"

namespace torc {
namespace {

namespace fs = std::filesystem;

Result<std::optional<std::string>> read_meta(storage::Engine& engine, std::string_view name) {
  auto stored = engine.get(storage::meta_key(name));
  if (!stored) return std::unexpected(node::DurableState::explain(stored.error()));
  return stored;
}

// What a daemon reads as it starts, and cannot do without.
std::vector<std::string> start_keys() {
  std::vector<std::string> keys = node::DurableState::names();
  keys.emplace_back(node::DiskDoubt::kName);
  keys.emplace_back(node::DiskMarks::kName);
  keys.emplace_back(storage::BatchExecutor::kDiskMarkName);
  for (std::string& key : keys) key = storage::meta_key(key);
  keys.push_back(storage::summary_key());
  return keys;
}

// Another member's log brings its identity along, and the daemon would serve this member's tables
// as that one. A PLACE alone may be what was copied, so the daemon's settings must agree with it.
Status check_owner(const std::optional<std::string>& stored, const Config& config,
                   const StorePast& past) {
  pb::Identity identity;
  if (!stored || !identity.ParseFromString(*stored)) return {};
  if (past.name != config.name || identity.name() == past.name) return {};
  return {StatusCode::kInvalidArgument,
          fmt::format("data directory {} holds files of two members: PLACE is of '{}', and the "
                      "store or a part of it is of '{}'. If the whole store is, delete PLACE. Else "
                      "do not use this directory. {}",
                      config.data_dir, past.name, identity.name(), storage::kDamageAdvice)};
}

// What the stored topology tells.
struct StoredCluster {
  bool is_there = false;
  bool is_alone = false;          // it names one member, but for those without data
  bool has_other_owners = false;  // others have its data
};

StoredCluster stored_cluster(const std::optional<std::string>& stored) {
  if (!stored) return {};
  pb::TopologyRecord record;
  if (!record.ParseFromString(*stored)) return {.is_there = true};
  const auto topology = membership::Topology::decode(record);
  if (!topology) return {.is_there = true};
  const pb::TopologyBody& body = (*topology)->body();
  const auto active = std::ranges::count(body.members(), pb::ACTIVE, &pb::TopologyMember::role);
  return {
      .is_there = true,
      .is_alone =
          body.members_size() - std::ranges::count_if(body.members(), membership::is_dataless) == 1,
      .has_other_owners = active > 1 && body.parameters().replication() > 1};
}

Status note_loss(storage::Engine& engine) {
  const auto stored = read_meta(engine, node::DiskDoubt::kName);
  if (!stored) return stored.error();
  const storage::Mutation noted{storage::meta_key(node::DiskDoubt::kName),
                                node::DiskDoubt::note_loss(stored->value_or(""))};
  return engine.write(std::span(&noted, 1), true);
}

Result<bool> has_noted_loss(storage::Engine& engine) {
  const auto stored = read_meta(engine, node::DiskDoubt::kName);
  if (!stored) return std::unexpected(stored.error());
  pb::DiskHistory history;
  return history.ParseFromString(stored->value_or("")) && history.seen() != 0;
}

// Such a store may lack records of any age, which no disk mark shows.
Status note_repair_by_hand(storage::Engine& engine, const std::string& dir) {
  const Status status = storage::forget_purges(engine);
  return status.ok() ? storage::end_repair_by_hand(dir) : status;
}

// A later loss needs a new file.
Status use_up_accept_loss(storage::Engine& engine, const fs::path& dir) {
  const fs::path path = dir / storage::kAcceptLossFile;
  std::error_code error;
  if (!fs::exists(path, error)) return {};
  if (Status marked = engine.sync(); !marked.ok()) return marked;  // sets the file SYNCED anew
  if (fs::remove(path, error)) return {};
  return {StatusCode::kIoError, "cannot delete " + path.string() + ": " + error.message()};
}

// To open it would serve old values, and the rest of a copy would no longer fit.
Status unmarked_store(const fs::path& dir) {
  std::error_code error;
  const bool is_there = fs::exists(dir / storage::kSyncedFile, error);
  return {StatusCode::kCorruption,
          "data directory " + dir.string() + (is_there ? " has damage in" : " has lost") +
              " its file SYNCED, as when it is still being copied: it may lack writes. " +
              std::string(storage::kDamageAdvice) + ". " + storage::accept_loss_advice(dir)};
}

Status store_without_oldest(const fs::path& dir) {
  return {StatusCode::kCorruption, "the store in " + dir.string() + " has lost its oldest data. " +
                                       std::string(storage::kDamageAdvice) + ". " +
                                       storage::accept_loss_advice(dir)};
}

// Brings a store of format 1 to this program's format, and logs how far that is.
Status migrate_store(const fs::path& dir) {
  using Clock = std::chrono::steady_clock;
  constexpr auto kLineInterval = std::chrono::seconds(2);
  std::optional<Clock::time_point> logged_at;
  return storage::migrate_format(dir, [&](const storage::MigrationProgress& progress) {
    const Clock::time_point now = Clock::now();
    if (!logged_at) {
      spdlog::warn("migrates {} from format 1", dir.string());
      logged_at = now;
    } else if (progress.step == storage::MigrationStep::kDone) {
      spdlog::info("the migration is done");
    } else if (progress.step == storage::MigrationStep::kCopy &&
               (now - *logged_at >= kLineInterval || progress.percent == 100)) {
      spdlog::info("migration: {}%, {} entries", progress.percent, progress.entries);
      logged_at = now;
    }
  });
}

// Files beside the store which say that it is behind, whatever RocksDB finds in it.
struct SignsOfLoss {
  bool is_accepted = false;  // ACCEPT-LOSS
  bool is_unmarked = false;  // no SYNCED
  bool is_repaired = false;  // by `ldb repair`
};

Result<SignsOfLoss> read_signs(const fs::path& dir) {
  const Result<bool> is_unmarked = storage::has_lost_synced_file(dir);
  if (!is_unmarked) return std::unexpected(is_unmarked.error());
  const Result<bool> is_repaired = storage::is_repaired_by_hand(dir);
  if (!is_repaired) return std::unexpected(is_repaired.error());
  std::error_code error;
  return SignsOfLoss{.is_accepted = fs::exists(dir / storage::kAcceptLossFile, error) &&
                                    !storage::RocksEngine::is_new(dir),
                     .is_unmarked = *is_unmarked,
                     .is_repaired = *is_repaired};
}

// "": it is not.
std::string why_behind(const storage::Examination& found, const SignsOfLoss& signs) {
  if (found.verdict == storage::Verdict::kBehind) return found.words;
  if (signs.is_repaired) return "the store was repaired by hand, and may lack records";
  if (signs.is_accepted) return "the file ACCEPT-LOSS is there: the store may lack records";
  if (signs.is_unmarked) return "the file SYNCED is missing or damaged: the store may lack records";
  return {};
}

// Beside a store that is set aside, and without PLACE, only this store can say whose copy it is.
Status check_is_copy(const StoredCluster& cluster, const std::string& dir) {
  if (cluster.has_other_owners) return {};
  if (cluster.is_there) {
    return {StatusCode::kInvalidArgument,
            "data directory " + dir +
                " holds lost-store, beside a store that cannot be its copy, since it has no other "
                "owners. If that store is the right one, move lost-store out of the directory"};
  }
  return {
      StatusCode::kCorruption,
      "data directory " + dir + " has lost its store, and the file PLACE, which says whose it was"};
}

}  // namespace

std::string facts_of(const std::string& error) {
  std::string facts = error.substr(0, error.find(storage::kDamageAdvice));
  facts.erase(facts.find_last_not_of(". ") + 1);
  return facts;
}

Result<OpenedStore> open_store(const Config& config, const StorePast& past,
                               const storage::StoreMemory& memory) {
  const fs::path dir = config.data_dir;
  if (Status kept = storage::keep_sign_of_repair(dir); !kept.ok())
    return std::unexpected(std::move(kept));
  if (Status migrated = migrate_store(dir); !migrated.ok())
    return std::unexpected(std::move(migrated));
  const Result<SignsOfLoss> signs = read_signs(dir);
  if (!signs) return std::unexpected(signs.error());
  const bool may_be_behind =
      signs->is_accepted ||
      remedy_for(storage::Verdict::kBehind, past.has_copies && config.self_repair) !=
          storage::Remedy::kWaitForOperator;
  if (signs->is_unmarked && !may_be_behind) return std::unexpected(unmarked_store(dir));
  auto engine = storage::RocksEngine::open(
      dir, memory, may_be_behind ? storage::LogLoss::kAccept : storage::LogLoss::kRefuse);
  if (!engine) return std::unexpected(engine.error());
  const std::string loss = why_behind((*engine)->examination(), *signs);
  if (!loss.empty()) spdlog::error("{}: opens with what is left", loss);
  for (const fs::path& kept : (*engine)->kept_files())
    spdlog::warn("{} may hold writes that the store has lost: see docs/SALVAGE.md", kept.string());

  if (!(*engine)->repeat_in_logs(start_keys(), signs->is_accepted || signs->is_repaired))
    return std::unexpected(store_without_oldest(dir));
  const auto identity = read_meta(**engine, node::DurableState::kIdentityName);
  if (!identity) return std::unexpected(identity.error());
  if (past.is_known && !*identity) {
    return std::unexpected(Status(StatusCode::kCorruption,
                                  "the store in " + config.data_dir + " has lost its newest data"));
  }
  if (Status owned = check_owner(*identity, config, past); !owned.ok())
    return std::unexpected(std::move(owned));
  const auto topology = read_meta(**engine, node::DurableState::kTopologyName);
  if (!topology) return std::unexpected(topology.error());
  const StoredCluster cluster = stored_cluster(*topology);
  if (!past.repairs.empty() && past.place.name().empty()) {
    if (Status copy = check_is_copy(cluster, dir); !copy.ok())
      return std::unexpected(std::move(copy));
  }

  // PLACE may be older than the topology. Without both, the others may still know this daemon.
  const bool may_be_member = !cluster.is_there && !config.bootstrap && identity->has_value();
  const bool has_copies = past.has_copies || cluster.has_other_owners || may_be_member;
  // Before anything else is written: later starts cannot tell that something is missing.
  Status noted = !loss.empty() && has_copies ? note_loss(**engine) : Status();
  if (noted.ok() && signs->is_repaired) noted = note_repair_by_hand(**engine, dir);
  // This start may end before it writes, as on a port in use; the log needs the start_keys() even
  // so.
  if (noted.ok() && *identity) static_cast<void>((*engine)->write({}, false));
  if (noted.ok()) noted = use_up_accept_loss(**engine, dir);
  if (!noted.ok()) return std::unexpected(Status(StatusCode::kIoError, noted.message()));
  // Such a daemon would ask nobody, and lose the writes that it takes when it meets the others.
  const bool asks_nobody = cluster.is_there ? cluster.is_alone : config.bootstrap;
  const Result<bool> has_lost =
      past.is_known && past.has_copies && asks_nobody ? has_noted_loss(**engine) : false;
  if (!has_lost) return std::unexpected(has_lost.error());
  if (*has_lost) {
    return std::unexpected(Status(StatusCode::kCorruption,
                                  "the store in " + config.data_dir +
                                      " has lost all epochs in which there were other members"));
  }
  return OpenedStore{*std::move(engine), loss};
}

}  // namespace torc
