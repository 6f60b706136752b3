// ReceiverBench: the CopyReceiver of a member that joins others, whose disks and its own are played
// by the test. For the tests of what it copies and at which pace.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "daemon/node/moves/copy_receiver.h"
#include "daemon/node/moves/copy_state.pb.h"
#include "tests/daemon/node/moves/moves_bench.h"

namespace torc::node {

inline std::shared_ptr<const ClusterView> throttled(const ClusterView& view, uint64_t rate,
                                                    bool paused) {
  EpochChange change;
  change.migration = {.rate = rate, .paused = paused};
  return view_of(next_epoch(view, change));
}

// n4, which joins n1, n2 and n3; they own everything. The test is their disks and its own.
struct ReceiverBench : MovesBench {
  explicit ReceiverBench(
      std::shared_ptr<const ClusterView> view = joining(*joined(*founded(), {2, 3}), {4}),
      NodeId unheard = {})
      : MovesBench(std::move(view), 4, unheard) {
    receiver.start(2);
    receiver.on_view_changed();
  }

  // Its disk has kept these states, by name.
  void load(const std::map<std::string, pb::CopyState>& states = {}) {
    auto [tag, op] = take_op<storage::ReadMeta>();
    storage::ReadMetaResult result;
    for (const std::string& name : op.names) {
      const auto state = states.find(name);
      result.values.push_back(
          state == states.end() ? std::nullopt : std::optional(state->second.SerializeAsString()));
    }
    complete({tag, Status(), std::move(result)});
  }
  void adopt(std::shared_ptr<const ClusterView> view) {
    context.cluster.view = std::move(view);
    receiver.on_view_changed();
    context.runtime.scheduler.run();
  }

  struct Asked {
    uint32_t source = 0;
    pb::CopyRequest request;
  };
  // The requests for blocks that were sent since the last call.
  std::vector<Asked> asked() {
    std::vector<Asked> all;
    for (uint32_t i = 1; i <= 3; ++i) {
      for (pb::CopyRequest& request : requests_to(i)) all.push_back({i, std::move(request)});
    }
    return all;
  }
  Asked only_asked() {
    auto all = asked();
    REQUIRE(all.size() == 1);
    return std::move(all[0]);
  }

  pb::Envelope answer(const Asked& asked, uint32_t finished, const std::string& last_key = "",
                      const std::string& block = "block") {
    pb::Envelope message = Bench::message(asked.source);
    pb::CopyReply& reply = *message.mutable_copy_reply();
    reply.set_session(asked.request.session());
    reply.set_partition(asked.request.partitions(0));
    if (asked.request.has_after()) reply.set_after(asked.request.after());
    reply.set_block(block);
    reply.set_records(1);
    reply.set_digest(2);
    reply.set_finished(finished);
    reply.set_last_key(last_key);
    return message;
  }
  void reply(pb::Envelope message) {
    receiver.on_reply(message);
    context.runtime.scheduler.run();
  }
  // Everything that was asked for, at once.
  void reply_all(const Asked& asked) {
    reply(answer(asked, static_cast<uint32_t>(asked.request.partitions_size())));
  }
  storage::StoreBlock store(const Status& status = {}) {
    auto [tag, op] = take_op<storage::StoreBlock>();
    complete({tag, status, storage::StoreBlockResult{op.block.size()}});
    return op;
  }

  Cutover cutover{context.runtime, context.cluster, [](const Proposal&) {}};
  PurgeFence fence{context.runtime};
  // What the receiver wants healed, by partition. It is at once, unless the test defers that.
  bool defers_healing = false;
  std::map<uint32_t, std::function<void()>> healing;
  const CopyReceiver::Heal heal = [this](uint32_t partition, std::function<void()> then) {
    if (!defers_healing) return then();
    CHECK(healing.emplace(partition, std::move(then)).second);
  };
  CopyReceiver receiver{context.runtime, context.cluster, context.health, context.disk, expiry,
                        fence,           cutover,         throttle,       heal};
};

inline std::vector<uint32_t> partitions_of(const pb::CopyRequest& request) {
  return {request.partitions().begin(), request.partitions().end()};
}

}  // namespace torc::node
