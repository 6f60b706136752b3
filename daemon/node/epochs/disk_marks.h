// DiskMarks: the highest disk mark that this daemon saw of each other member. With it a daemon can
// tell another one that its disk has gone back in time. Stored a second late and without a sync,
// since several members remember the same. Driven by its Node.
//
// Marks count only within one start of a member. When it has started anew, what was seen of the
// start before is kept until the member knows it, and so would have noticed a loss.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "daemon/node/base/context.h"

namespace torc::node {

class DiskMarks final : public Part {
 public:
  static constexpr std::string_view kName = "disk_marks";  // pb::DiskMarks
  static constexpr Duration kStoreDelay = std::chrono::seconds(1);
  // Between two true answers of note() for the same reason.
  static constexpr Duration kTellInterval = std::chrono::seconds(1);
  static constexpr int kAbsentMax = 256;

  explicit DiskMarks(NodeContext& context) : context_(context) {}

  // `stored` is what was stored last, or empty.
  void start(const std::string& stored);
  // A message of this daemon came with this mark. True: it has started anew, or its mark is lower
  // than before, and it is to be told what was seen. Ignores those that are no members.
  bool note(NodeId sender, DiskMark mark);
  // The member knows what was seen of the start `judged`. If that is the last that was seen, the
  // marks of its present start count from now on.
  void follow(NodeId member, uint32_t judged, DiskMark present);
  // What was seen of members that are not alive, for a daemon that starts: else their marks would
  // be lost once all who saw them have left. At most kAbsentMax.
  std::string of_absent() const;
  // Takes those of members of which it has seen nothing, or less of the same start.
  void learn(const std::string& absent);
  // Zero when none is known.
  DiskMark seen(NodeId member) const;

  void on_deadline(uint64_t cookie) override;

 private:
  struct Seen {
    DiskMark mark;
    Instant tell_at{};        // not before
    Instant tell_lower_at{};  // likewise
  };

  void store_later();

  NodeContext& context_;
  std::map<NodeId, Seen> marks_;
  Deadlines::Handle timer_ = 0;  // 0: everything is stored
};

}  // namespace torc::node
