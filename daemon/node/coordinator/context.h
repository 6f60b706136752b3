// CoordinatorContext: what the parts of this room share.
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
#include "daemon/node/owners/stand_ins.h"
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
  // Of a transaction: none if it is aborted. Only a commit of format 3 has a text that counts.
  using Decision = std::optional<std::string>;

  Runtime& runtime;
  const ClusterState& cluster;
  const TimeState& time;
  const DiskState& disk;
  ClockKeeper& clock;
  const ExpiryClock& expiry;
  Links& links;
  Redialer& redialer;
  StandIns& stand_ins;
  MissedWrites& missed;
  // Runs a command of this room's own; `then` follows later.
  std::function<void(Command&&, InnerRequests::Then then)> run;

  // As ReceiverCount in values/keyspace.h. The Node sets it.
  std::function<int64_t(const pb::Publication&)> count_receivers{};
  // Gets each key of a cache that a client has read. Limits sets it.
  std::function<void(std::string_view key)> on_cache_read{};

  Scheduler scheduler{};
  // By RoundId. These begin at random, so that a reply from before a restart matches none.
  SlotTable<OpenRow, 20, 63> open_rows{runtime.env.random()};
  std::vector<Rounds*> piggybacked{};  // These wait in Rounds::await_other_store().
  uint32_t doubts = 0;                 // changes when this daemon's disk counts no more, or again
  size_t transaction_bytes = 0;        // of the records that transactions have read
  size_t transaction_keys = 0;         // of the large ones
  std::map<std::string, Decision> decisions{};  // some that are known, by their key
  std::shared_ptr<PageCache> page_cache =
      std::make_shared<PageCache>(runtime.config.page_cache_bytes);

  void note(const std::string& key, Decision decision) {
    constexpr size_t kKnownMax = 4096;
    if (decisions.size() == kKnownMax) decisions.clear();
    decisions.insert_or_assign(key, std::move(decision));
  }
};

}  // namespace torc::node
