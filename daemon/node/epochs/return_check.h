// ReturnCheck: while this daemon was down, paused or cut off, a copy of another member's directory
// may have served in place of its original. If that original returns too, the two are a quorum that
// lacks those writes. So this daemon forms no quorum until the voters have told it which starts
// they count (disk_marks.h). It asks by datagrams as well: after a cut, a stream can take seconds
// to resume. Driven by its Node.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "daemon/node/base/context.h"
#include "daemon/node/epochs/disk_marks.h"

namespace torc::node {

class ReturnCheck final : public Part {
 public:
  static constexpr Duration kAskInterval = std::chrono::milliseconds(100);
  // For voters that do not answer. It ends before requests are sent a third time (operation.h).
  static constexpr Duration kPatience = std::chrono::milliseconds(700);
  // A datagram's sender can be forged, so its answer is no larger. Enough for about 50 members.
  static constexpr size_t kPaddingBytes = 1100;

  ReturnCheck(NodeContext& context, DiskMarks& marks) : context_(context), marks_(marks) {}

  // At a start DiskDoubt waits, and asks by streams. If that takes long, this asks too. REQUIRES,
  // as all below: the view is set.
  void start();
  // This daemon hears another member again.
  void on_return();
  // Gossip has another address for the member. If it is back at the start that counts here, that is
  // as a return: this daemon may never have heard the other start.
  void on_moved(NodeId member);
  // The sender has just started: it asks the voters itself, and passes on what they say.
  void on_starting(const pb::Envelope& message);
  // Whether this daemon may not yet form a quorum with the sender.
  bool holds_back(const pb::Envelope& message) const;

  void on_question(const pb::Envelope& message);
  void on_answer(const pb::Envelope& message);
  void on_deadline(uint64_t cookie) override;

 private:
  enum Cookie : uint64_t { kAsk, kStart };

  void begin();
  void ask();
  void send_datagram(const Address& to, pb::Envelope& message);

  NodeContext& context_;
  DiskMarks& marks_;
  uint64_t number_ = 0;                 // of the last check; random
  std::vector<NodeId> silent_;          // voters that have not answered it
  std::map<NodeId, uint32_t> started_;  // members that have started since, and their starts
  Instant asks_until_{};
  Instant holds_until_{};
  Deadlines::Handle timer_ = 0;
};

}  // namespace torc::node
