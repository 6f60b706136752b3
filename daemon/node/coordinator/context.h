// CoordinatorContext: the state and the services that the classes of this folder share.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/base/runtime/task.h"
#include "daemon/node/base/shared/missed_writes.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/base/util/slot_table.h"
#include "daemon/node/coordinator/command.h"
#include "daemon/node/coordinator/page_set.h"
#include "daemon/node/owners/handoff_sender.h"
#include "daemon/node/time/clock_keeper.h"
#include "daemon/node/time/expiry_clock.h"

namespace torc::node {

class Rounds;
struct Row;

struct CoordinatorContext {
  struct OpenRow {
    Rounds* rounds;
    Row* row;
  };
  // The decision on a transaction is empty for an abort. The text of a commit matters only in
  // storage format 3.
  using Decision = std::optional<std::string>;

  Runtime& runtime;
  const ClusterState& cluster;
  const TimeState& time;
  const DiskState& disk;
  ClockKeeper& clock;
  const ExpiryClock& expiry;
  Links& links;
  Redialer& redialer;
  HandoffSender& handoff_sender;
  MissedWrites& missed;
  // Runs a command that the coordinator itself has made. `then` is called later, never from within
  // this call.
  std::function<void(Command&&, InnerRequests::Then then)> run;

  // This is the ReceiverCount of values/keyspace.h. The Node sets it.
  std::function<int64_t(const pb::Publication&)> count_receivers{};
  // Gets each key of a cache that a client has read. Limits sets it.
  std::function<void(std::string_view key)> on_cache_read{};

  Scheduler scheduler{};
  // The open rows are found by their RoundId. The ids begin at a random number, so that a reply
  // from before a restart matches no row.
  SlotTable<OpenRow, 20, 63> open_rows{runtime.env.random()};
  std::vector<Rounds*> piggybacked{};  // These wait in Rounds::await_other_store().
  // This changes whenever the answers of this daemon's disk stop counting, or count again.
  uint32_t doubts = 0;
  size_t transaction_bytes = 0;  // The running transactions have read so many bytes of records.
  size_t transaction_keys = 0;   // The large transactions have so many keys.
  // This caches some of the known decisions, by the key under which they are stored.
  std::map<std::string, Decision> decisions{};
  std::shared_ptr<PageCache> page_cache =
      std::make_shared<PageCache>(runtime.config.page_cache_bytes);

  void note(const std::string& key, Decision decision) {
    constexpr size_t kKnownMax = 4096;
    if (decisions.size() == kKnownMax) decisions.clear();
    decisions.insert_or_assign(key, std::move(decision));
  }
};

}  // namespace torc::node
