// PutOperation: a client's write, deletion, or change of an expiry. It creates a version, sends the
// record to every owner that is not considered dead, and answers when as many replicas as the level
// needs have synced it. If replicas hold a newer version, it tries again with a version above that.
// Driven by the Coordinator.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/data/operation.h"
#include "daemon/node/data/quorum_tally.h"

namespace torc::node {

// What a client's write stores. `expires_at`: 0 for never.
storage::RecordView plain_record(const storage::Version& version, bool tombstone,
                                 std::string_view value, uint64_t expires_at);

// A write that a batch has sent already (batches/write_batches.h).
struct SentWrite {
  storage::Version version{};
  uint64_t counted_from = 0;  // the time at which its lifetime begins
  // The owners that it went to, by their places in the present list. Their replies are passed on.
  // None: those count no more.
  ReplicaSet owners = 0;
  Instant at{};
};

class PutOperation : public Operation {
 public:
  PutOperation(OperationServices& services, RequestId request_id, uint32_t partition,
               PutRequest request);

  void on_merge_outcome(NodeId from, const MergeOutcome& outcome) override;
  void on_read_outcome(NodeId /*from*/, ReadOutcome /*outcome*/) override {}  // it sends none
  // Before start(): its first attempt is this one.
  void take_over(const SentWrite& sent);

 protected:
  void advance() override;
  void restart() override;
  void resend() override;
  void give_up() override;
  void answer(Reply reply) override;
  Level asked_level() const override { return level_; }

  // Whether all is known that the record needs; called until it is. False as well when the
  // operation has ended in an error.
  virtual bool prepare();
  // The record to place under this version, encoded.
  virtual std::string make_record(const storage::Version& version);

  // Begins an attempt at the present owners. False when too few are reachable, or it ended in an
  // error.
  bool choose_owners();
  // The key is atomic; goes on as a command that does the same, or ends in an error.
  virtual void ask_leader();
  // The record replaces a value, and others may build on it: it may take effect from now on.
  void note_causal(bool replaces);
  // The next record gets this version, which some write has had, and is sent as a repair. Zero: it
  // gets a new one.
  void keep_version(const storage::Version& version);
  // Answers the client, and ends it.
  void succeed();

  // The record, with what it builds on, is out of date: prepares and makes it again.
  void make_anew();
  bool may_be_stored() const { return !sent_.empty(); }

  bool is_causal_ = false;  // the record has siblings
  uint64_t closed_ = 0;     // for them, as in pb::MergeRequest

 private:
  enum class Stage {
    kAddressing,  // waits for enough owners to be reachable
    kMinting,     // waits for the clock's ceiling, or to know the time
    kPlacing,     // waits for replicas
  };

  // Makes the record under a new version. False when it ended in an error, or the clock has no
  // version or time yet.
  bool mint();
  // Begins a new attempt: sends the record to all owners.
  void place();
  void send_to(uint32_t index);
  void send_to_stand_in(uint32_t index);
  bool is_on_majority() const { return majority().is_met_by(tally_.agreed_set()); }
  // Some replica may have the record.
  void note_version_sent();
  // Not every owner that it was sent to has refused it, in this attempt or an earlier one.
  bool may_be_taken() const { return was_taken_ || tally_.agreed_set() != 0 || awaited() != 0; }
  // As in a quorum read, the newest record among the replies decides whether there was a value.
  void note_before(const MergeOutcome& outcome);
  bool has_existed() const;
  // The deletion is done, and only the time can tell whether it counts. Never until the deadline.
  bool waits_for_time() const;
  // A causal record is fixed once it was sent; anything else can be written again, under a newer
  // version.
  bool may_get_newer() const { return !stale_is_stored_ || expiry_of_ || written_at_ms_; }
  // There is something to do other than to wait: write a newer version, or what the key's type asks
  // for.
  bool may_go_on() const;
  // At level sloppy: these begin an attempt in which others stand in for members that have not
  // taken the write in time, or have full disks. False when that was tried before.
  bool replace_silent();
  bool replace_full();
  void choose_stand_ins();
  // The stand-ins that have it; else those that may, since the owners have answered after all.
  std::string kept_by() const;
  // A write that was kept, or counts as made earlier, may get a version above the last purge only
  // when no owner has anything newer than it says, as far as a majority of them knows.
  bool may_be_newer() const;
  // Tells of the owners that have not acknowledged it: they may miss it.
  void note_missed();
  // The replicas that are STALE will take a newer version.
  void try_a_newer_version();

  Level level_;
  bool tombstone_;
  std::optional<storage::Version> expiry_of_;
  std::string value_;        // until the record is encoded; then the record holds it
  size_t value_offset_ = 0;  // of the value in the record
  std::optional<int64_t> expires_in_ms_;
  uint64_t counted_from_ = 0;  // when that lifetime begins; 0 until a version is minted
  uint64_t expires_at_ = 0;    // ms since the Unix epoch; 0 = never

  Stage stage_ = Stage::kAddressing;
  bool needs_version_ = true;    // the record is not made, or is to be made anew
  const bool is_handoff_;        // other members have kept the write, and one has asked for this
  bool is_kept_version_;         // sent as a repair, so that it replaces only what is older
  ReplicaSet silent_ = 0;        // at level sloppy: members that did not take an attempt in time
  ReplicaSet without_room_ = 0;  // likewise: those with full disks
  std::string asked_to_keep_;    // likewise: the names of the last stand-ins
  storage::Version version_;
  storage::Version first_version_;  // of the first attempt
  std::vector<uint64_t> sent_;      // HLCs of the versions that some replica may have
  Replaced before_;                 // the newest that a replica had
  uint64_t past_ms_ = 0;            // the highest ExpiryClock::past_by() of the replies
  pb::Envelope merge_;              // the key and the record live in it
  SentWrite taken_over_;            // until its attempt has begun
  Quorum quorum_;
  QuorumTally tally_;
  ReplicaSet stale_ = 0;         // owners that hold a newer version
  ReplicaSet told_version_ = 0;  // those of them that have named it, and not only their fence
  // A quorum has shown its versions, so this one is above all that a majority had when it began. A
  // newer one counts as concurrent, and has overwritten it (multi-writer ABD: Lynch and Shvartsman,
  // 1997). To try again would let faster writers starve this one.
  bool is_above_earlier_ = false;
  // A replica that stores a newer version has joined this write to it, or has no more use for it.
  bool stale_is_stored_;
  std::optional<int64_t> written_at_ms_;  // as in PutRequest; of a handoff, too
  uint64_t purged_hlc_ = 0;               // a replica has purged the key up to here
  bool met_newer_ = false;                // a replica has a newer version
  bool met_causal_ = false;               // an owner refuses it, since the key is causal there
  bool was_taken_ = false;                // as may_be_taken(), when this attempt began
};

}  // namespace torc::node
