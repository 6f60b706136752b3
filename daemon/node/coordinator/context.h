// Context: what the attempts and transactions of a Coordinator use, and what they hand back to it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "daemon/node/base/disk_state.h"
#include "daemon/node/base/missed_writes.h"
#include "daemon/node/coordinator/command.h"
#include "daemon/node/coordinator/decisions.h"
#include "daemon/node/coordinator/groups.h"
#include "daemon/node/coordinator/page_set.h"
#include "daemon/node/coordinator/requester.h"
#include "daemon/node/coordinator/round.h"
#include "daemon/node/coordinator/stand_ins.h"
#include "daemon/node/time/clock_keeper.h"
#include "daemon/node/time/expiry_clock.h"

namespace torc::node {

struct CoordinatorContext {
  // For a Requester.
  struct Finished {
    std::shared_ptr<Requester> requester;
    uint32_t place;
    std::variant<Outcome, Grant> result;
  };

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
  // Something has changed in this slot that the Coordinator has not caused.
  std::function<void(uint32_t slot)> on_changed;
  uint64_t rounds = 0;                 // ever begun, from a random number on
  size_t commands = 0;                 // without an answer, but for heals
  size_t transaction_bytes = 0;        // of the records that transactions have read
  std::vector<Command> need_ballot{};  // reads and weak writes that go on as ordinary writes
  std::vector<std::shared_ptr<WriteGroup>> due_groups{};
  std::vector<Command> need_keys{};  // go on as transactions
  // Both are passed on before the Node's input ends.
  std::vector<Command> begun{};
  std::vector<Finished> finished{};
  Decisions decisions{runtime, [this](Command&& command) { begun.push_back(std::move(command)); }};
  std::shared_ptr<PageCache> page_cache =
      std::make_shared<PageCache>(runtime.config.page_cache_bytes);

  // Sends the command on its way, or answers it.
  void pass_on(Command& command, Outcome&& outcome);
  // Runs a command whose outcome nobody waits for.
  void run_aside(Command&& command);
  // Renews or releases the lock of a Grant.
  void tell(std::string_view key, const RequestHead& head);
  // For reads that are to tell whether their values stood now.
  std::shared_ptr<ReadGroup> group_reads() const {
    return std::make_shared<ReadGroup>(links.writes(), expiry.now_ms());
  }
};

}  // namespace torc::node
