// DiskMarks: the highest disk mark that this daemon saw of each other member. With it a daemon can
// tell another one that its disk has gone back in time. Stored a second late and without a sync,
// since several members remember the same. Driven by its Node.
//
// Marks count only within one start of a member. When it has started anew, what was seen of the
// start before is kept until the member knows it, and so would have noticed a loss. Likewise
// it has to know of each start that only others have seen: that may have been a copy of its disk.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"

namespace torc::node {

class DiskMarks final : public Part {
 public:
  static constexpr std::string_view kName = "disk_marks";  // pb::DiskMarks
  static constexpr Duration kStoreDelay = std::chrono::seconds(1);
  // Between two true answers of note() for the same reason.
  static constexpr Duration kTellInterval = std::chrono::seconds(1);
  static constexpr int kOthersMax = 256;
  static constexpr size_t kReportedMax = 8;  // starts of one member

  DiskMarks(Runtime& runtime, const ClusterState& cluster) : runtime_(runtime), cluster_(cluster) {}

  // `stored` is what was stored last, or empty.
  void start(const std::string& stored);
  // A message of this daemon came with this mark. True: it has started anew, or its mark is lower
  // than before, and it is to be told what was seen. Ignores those that are no members.
  bool note(NodeId sender, DiskMark mark);
  // The member knows what was seen of the start `judged`. If that is the last that was seen, the
  // marks of its present start count from now on.
  void follow(NodeId member, uint32_t judged, DiskMark present);
  // For a daemon that starts or returns: what was seen of members that are not alive, whose marks
  // would else be lost once all who saw them have left. A voter adds the others. At most
  // kOthersMax.
  std::string of_others() const;
  // Takes what of_others() has returned elsewhere.
  void learn(const std::string& others);
  // What this start of the member has to judge next: a mark of another start, if there is one.
  DiskMark to_judge(NodeId member, uint32_t start) const;
  // Zero when none is known.
  DiskMark seen(NodeId member) const;

  void on_deadline(uint64_t cookie) override;

 private:
  struct Seen {
    DiskMark to_judge(uint32_t start) const;
    bool report(DiskMark other);  // true if that start is new

    DiskMark mark;
    std::vector<DiskMark> reported;  // by others, of starts that the member has not judged
    uint32_t judged = 0;             // the last other start that it has judged
    Instant tell_at{};               // not before
    Instant tell_lower_at{};         // likewise
  };

  void store_later();
  void store_now();

  Runtime& runtime_;
  const ClusterState& cluster_;
  std::map<NodeId, Seen> marks_;
  Deadlines::Handle timer_ = 0;  // 0: everything is stored
};

}  // namespace torc::node
