// A DiskDoubt whose test plays the other members.
#pragma once

#include <doctest/doctest.h>

#include <optional>

#include "daemon/node/epochs/gossip_link.h"
#include "daemon/node/identity/disk_doubt.h"
#include "daemon/node/identity/identity.pb.h"
#include "tests/daemon/node/fake_env.h"

namespace torc::node {

// n1 of three members starts on a disk with this mark, and asks the others. By then its disk knows
// one earlier start.
constexpr uint32_t kEarlier = 7;

struct DoubtBench : Bench {
  explicit DoubtBench(uint64_t mark = 100, pb::DiskHistory history = earlier_start(0)) {
    doubt.start();
    storage::StorageResult read{take_request().tag, Status(), storage::ReadMetaResult{}, mark};
    std::get<storage::ReadMetaResult>(read.value).values = {history.SerializeAsString(), ""};
    complete(std::move(read));
    CHECK(!doubt.take_ready());
    write();
    CHECK(doubt.take_ready());
    context.cluster.view = joined(*founded(), {2, 3});
    link.on_view_changed(nullptr, 1);
    env.take_sent();
    doubt.on_view_changed();
  }
  static pb::DiskHistory earlier_start(uint64_t mark) {
    pb::DiskHistory history;
    add_start(history, kEarlier, mark);
    return history;
  }
  static void add_start(pb::DiskHistory& history, uint32_t start, uint64_t mark) {
    history.add_starts()->set_start(start);
    history.mutable_starts()->rbegin()->set_mark(mark);
  }
  // A member saw this mark, at the earlier start unless told otherwise.
  void answer(uint32_t from, uint64_t seen, bool is_sound = true, uint32_t start = kEarlier) {
    pb::Envelope reply = message(from);
    reply.mutable_disk_answer()->set_asker(asker.value_or(present()));
    reply.mutable_disk_answer()->set_seen(seen);
    reply.mutable_disk_answer()->set_start(seen != 0 ? start : 0);
    reply.mutable_disk_answer()->set_is_sound(is_sound);
    doubt.on_message(reply);
  }
  uint32_t present() const { return context.runtime.disk_mark.start; }
  // The last question.
  pb::DiskQuestion asked() {
    for (const auto& sent : env.sent) {
      if (sent.message.has_disk_question()) question = sent.message.disk_question();
    }
    return question;
  }

  std::optional<uint64_t> asker;  // whom the answers are for, if not this start
  pb::DiskQuestion question;
  DiskMarks marks{context.runtime, context.cluster};
  Twin twin{context.runtime, context.cluster, context.disk};
  DiskDoubt doubt{context.runtime, context.cluster, context.health, context.disk, marks, twin};
  TopologyKeeper keeper{context.runtime, context.cluster};
  GossipLink link{context.runtime, context.cluster, context.time, context.disk, keeper, twin};
};

}  // namespace torc::node
