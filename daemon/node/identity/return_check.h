// ReturnCheck: while this daemon was down, paused or cut off, a copy of another member's directory
// may have served in place of its original. If that original returns too, the two are a quorum that
// lacks those writes. So this daemon forms no quorum until the voters have told it which starts
// they count (disk_marks.h). It asks by datagrams as well: after a cut, a stream can take seconds
// to resume. Driven by its Node.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/identity/disk_marks.h"

namespace torc::node {

class ReturnCheck final : public Part {
 public:
  static constexpr Duration kAskInterval = std::chrono::milliseconds(100);
  // For voters that do not answer.
  static constexpr Duration kPatience = std::chrono::milliseconds(700);
  // If they have been silent since the check before: else repeated pauses would end all service.
  static constexpr Duration kPatienceAgain = kAskInterval;
  // Of the messages that wait for the end of a check. Others are dropped, and sent again.
  static constexpr size_t kHeldBytesMax = 8 << 20;
  // A datagram's sender can be forged, so its answer is no larger. Enough for about 50 members.
  static constexpr size_t kPaddingBytes = 1100;

  ReturnCheck(Runtime& runtime, const ClusterState& cluster, const DiskState& disk,
              DiskMarks& marks)
      : runtime_(runtime), cluster_(cluster), disk_(disk), marks_(marks) {}

  // At a start DiskDoubt waits, and asks by streams. If that takes long, this asks too. REQUIRES,
  // as all below: the view is set.
  void start();
  // This daemon hears another member again.
  void on_return();
  // Gossip has another address for the member. If it is back at the start that counts here, that is
  // as a return: this daemon may never have heard the other start.
  void on_moved(NodeId member);
  // Any message of a member. One that is starting asks the voters itself, and passes on what they
  // say.
  void on_heard(const pb::Envelope& message, bool is_starting);
  // Whether this daemon may not yet form a quorum with the sender.
  bool holds_back(const pb::Envelope& message) const {
    return is_holding() && !has_started(message);
  }
  // Keeps such a message. Once released it passes all checks again: its start may no longer count.
  void hold(const pb::Envelope& message);
  bool has_released() const { return !held_.empty() && !is_holding(); }
  // REQUIRES: has_released().
  std::vector<pb::Envelope> take_released();

  void on_question(const pb::Envelope& message);
  void on_answer(const pb::Envelope& message);
  void on_deadline(uint64_t cookie) override;

 private:
  enum Cookie : uint64_t { kAsk, kStart };
  struct Voter {
    NodeId id;
    bool is_down = false;   // nothing has come of it since the check before this one began
    bool is_heard = false;  // since this one began
    bool has_answered = false;
  };

  bool is_holding() const { return runtime_.now.at < holds_until_; }
  bool has_started(const pb::Envelope& message) const;
  Voter* find(NodeId id);
  void begin();
  void ask();
  void end_if_answered();

  Runtime& runtime_;
  const ClusterState& cluster_;
  const DiskState& disk_;
  DiskMarks& marks_;
  uint64_t number_ = 0;                 // of the last check; random
  std::vector<Voter> voters_;           // that it asks
  std::map<NodeId, uint32_t> started_;  // members that have started since, and their starts
  std::vector<pb::Envelope> held_;
  size_t held_bytes_ = 0;
  Instant asks_until_{};
  Instant holds_until_{};
  Deadlines::Handle timer_ = 0;
};

}  // namespace torc::node
