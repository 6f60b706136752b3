// Journal: a log of the keys that this owner has stored lately, for the daemons whose clients cache
// keys (tracking/README.md). On request it also lists the keys with a lifetime that were read. It
// is kept in bounded memory, and only while such a daemon, a *follower*, asks for it. A follower
// always finds out if it has missed a part. Owned by the Replica.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/disk_state.h"
#include "storage/records/record.h"

namespace torc::node {

class Journal final : public Part {
 public:
  // A request for which there are no changes is answered after this time.
  static constexpr Duration kHeartbeat = std::chrono::milliseconds(250);

  Journal(Runtime& runtime, const ClusterState& cluster, const DiskState& disk)
      : runtime_(runtime), cluster_(cluster), disk_(disk) {}

  bool is_open() const { return id_ != 0; }
  // Returns the journal's entry for a record, encoded as in change.h. It is empty for a key that no
  // client can read.
  static std::string change_of(std::string_view key, const storage::RecordView& record);
  // Adds a change whose record reads can find by now. Null stands for a store that began before the
  // journal was open, which followers see as a gap. REQUIRES: is_open().
  void add(const std::string* change);
  bool lists_reads() const { return lists_reads_; }
  // Lists a read of the record, or of its head, if a lifetime in it ends after the expiry floor.
  // REQUIRES: lists_reads().
  void add_read(std::string_view key, std::string_view record, uint64_t expiry_floor_ms);

  void on_request(const pb::Envelope& message);
  void on_deadline(uint64_t cookie) override;

 private:
  static constexpr size_t kBytesMax = 16 << 20;
  static constexpr size_t kReplyBytes = 256 << 10;
  // Two answers to one follower are at least this far apart, so that a busy owner sends many
  // changes at once.
  static constexpr Duration kPause = std::chrono::milliseconds(2);
  static constexpr Duration kFollowerKept = std::chrono::seconds(3);

  struct Follower {
    Address address;
    pb::JournalRequest request;
    Instant asked_at;
    Instant answered_at;
    bool is_waiting = false;
  };

  uint64_t end() const { return begin_ + changes_.size(); }
  bool can_continue(const pb::JournalRequest& request) const;
  Instant due_at(const Follower& follower) const;
  void answer(NodeId member, Follower& follower);
  void drop_before(uint64_t position);
  void renew();
  void wake_at(Instant at);

  Runtime& runtime_;
  const ClusterState& cluster_;
  const DiskState& disk_;
  // This random number changes after each gap. It is 0 while the journal is closed.
  uint64_t id_ = 0;
  uint64_t begin_ = 0;  // This is the position of the first byte of `changes_` in the journal.
  std::string changes_;
  std::map<NodeId, Follower> followers_;
  Deadlines::Handle timer_ = 0;
  Instant wakes_at_ = kNever;
  bool lists_reads_ = false;  // Some follower wants reads to be listed.
  bool has_news_ = false;     // Changes were added since the followers were last served.
};

}  // namespace torc::node
