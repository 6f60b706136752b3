// GetOperation: a client's read. It asks every owner that is not considered dead and joins the
// replies. It answers only what a majority of the owners stores, while data moves one of the old
// and one of the new owners: where the result is missing, it is written back first. Whether a value
// has expired follows the rule of expiry_clock.h. Replicas that reply late are repaired in the
// background. Driven by the Coordinator.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/data/operation.h"
#include "daemon/node/data/quorum_tally.h"
#include "storage/record.h"

namespace torc::node {

// What a reader is told of this record, which has not expired. Without the record itself.
GetReply reply_to_read(const storage::RecordView& record, const Runtime& runtime,
                       const ExpiryClock& expiry);

class GetOperation final : public Operation {
 public:
  GetOperation(OperationServices& services, RequestId request_id, uint32_t partition,
               GetRequest request);

  void on_merge_outcome(NodeId from, const MergeOutcome& outcome) override;
  void on_read_outcome(NodeId from, ReadOutcome outcome) override;

 private:
  enum class Stage {
    kAsking,     // no request has been sent yet
    kReading,    // waits for the level's number of replies
    kPlacing,    // what was read is chosen, and waits for a majority to hold it
    kExpiring,   // waits until it is sure whether it has expired
    kRepairing,  // the client has its answer; late replies may show a replica that needs it
  };

  using Summary = std::pair<uint32_t, ReadOutcome>;  // by owner

  void advance() override;
  void restart() override;
  void resend() override;
  void give_up() override;
  Level asked_level() const override { return level_; }
  // The permit is its client's to take, in the order of its replies.
  bool make_room(size_t bytes) override;

  // The owners whose records make up the result; the others only have to store it.
  ReplicaSet compared() const { return replies_.quorum().members(); }
  bool is_compared(uint32_t index) const { return (compared() >> index & 1) != 0; }
  void choose_source(ReplicaSet asked);
  bool awaits_source() const { return source_ && (expected() >> *source_ & 1) != 0; }
  // With the whole record, by what a summary tells of its size.
  bool is_source_late() const;
  // For the whole record, or for a summary if it is large.
  void ask(uint32_t index, bool whole);
  // Compares the summaries with the result so far. If one has a newer value, its owner is asked for
  // the whole record; one owner at a time.
  void use_summaries();
  void note_record(uint32_t index, std::string record);
  // The owner stores exactly the result so far.
  void note_holder(uint32_t index);
  // Joins a replica's record with the result so far. False when it is not a valid record.
  bool join_in(uint32_t index, std::string record);
  // Whether this record contains the whole result.
  bool covers(const std::string& record) const;
  void note_fence(uint64_t closed) {
    closed_ = std::min(closed_, closed);
    closed_highest_ = std::max(closed_highest_, closed);
  }
  // Whether an owner may have purged the result since it was read from another.
  bool may_be_purged() const;
  // Fixes the result; it is answered once a majority stores it. A new owner is asked for its record
  // only if the others are not enough for that: it still copies, and would be written to.
  void choose();
  void ask_leader();
  // The owners for whom the expiry is past for ever, and those for whom it is still ahead. One that
  // had another record may have judged neither.
  struct Expiry {
    ReplicaSet past = 0;
    ReplicaSet ahead = 0;
  };
  Expiry judge_expiry() const;
  // The client can be told whether it has expired.
  bool expiry_is_settled() const;
  // The value of an atomic key has expired. An owner that was not heard may hold a write that found
  // it alive, which a later leader would complete. So the leader has to write the end down.
  bool needs_leader() const;
  // Asks those for whom it is not past again, and tells them of the expiry.
  void ask_expiry();
  void note_late_record(uint32_t index, std::string record);
  void repair(uint32_t index);
  void write_back(uint32_t index);
  void note_failed_write(uint32_t index, pb::ReplicaStatus status);
  // Owners without room for the result may be a quorum by themselves. Then no quorum has it, and
  // the read begins again with these alone. False if they are not, or that was tried.
  bool read_from_full_owners();
  // Once the result is chosen: those of them that store it, or something newer, count towards it.
  void ask_unheard(ReplicaSet owners);
  void tell_client();

  Level level_;
  ValueKind wanted_;
  Stage stage_ = Stage::kAsking;
  pb::Envelope ask_;              // the key lives in it
  pb::Envelope write_back_;       // empty until one is needed
  std::string read_;              // the join of the replies; empty = absent
  uint64_t expires_at_ = 0;       // of `read_`, in ms since the Unix epoch; 0: never
  uint64_t closed_ = UINT64_MAX;  // the lowest fence of the owners that replied (purge_fence.h)
  uint64_t closed_highest_ = 0;
  uint64_t fence_ = 0;              // the highest that has refused the result
  std::optional<uint32_t> source_;  // the owner asked for the whole record last
  std::vector<Summary> summaries_;  // not compared with a whole record yet
  ReplicaSet holders_ = 0;          // that replied with all of `read_`
  ReplicaSet claimed_ = 0;          // that have refused causal values, and are asked again
  // What the owners told of their expiry clocks.
  std::array<uint64_t, kReplicasMax> expiry_floors_{};
  std::array<uint64_t, kReplicasMax> expiry_times_{};
  ReplicaSet without_time_ = 0;
  bool is_atomic_ = false;  // an owner has said so
  bool reads_full_owners_ = false;
  QuorumTally replies_;
  QuorumTally placed_;
};

}  // namespace torc::node
