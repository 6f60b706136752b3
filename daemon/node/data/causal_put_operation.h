// CausalPutOperation: a write or deletion of a causal key (storage/causal.h). It reads the key from
// a quorum, applies itself to what it has read, and places the result like any other write. Since
// the result is one fixed record, a request that is sent twice, or to other owners, changes nothing
// more. If an owner has purged the key since it was read, what the record builds on may have been
// deleted: the key is read again. Driven by the Coordinator.
//
// Its version stands for all earlier writes of this daemon to the key. The acknowledged ones are on
// a quorum, so the read has found them. Those that still run here are in CausalWrites, and it
// builds on them. One that ended with an unknown outcome may be missing; then it never took effect.
//
// A deletion that finds nothing to delete gets no version, which would replace a plain value that
// was written since the read. It places what it has read, so that an earlier deletion is durable.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "daemon/node/data/put_operation.h"
#include "storage/causal.h"

namespace torc::node {

// A client that writes without having read adds a value each time. At this number of values
// there is a warning in the log, at kSiblingsMax its writes are refused. Daemons that cannot hear
// each other may exceed it together.
constexpr size_t kSiblingsWarned = 25;
// Of all values of one key, for the same writes: what several daemons accept at once must still fit
// into a record.
constexpr size_t kSiblingBytesMax = 1024 * 1024;
ErrorReply large_siblings_error(size_t limit_factor);

class CausalPutOperation final : public PutOperation {
 public:
  CausalPutOperation(OperationServices& services, RequestId request_id, uint32_t partition,
                     CausalPutRequest request);
  ~CausalPutOperation() override;

  void on_merge_outcome(NodeId from, const MergeOutcome& outcome) override;
  void on_read_outcome(NodeId from, ReadOutcome outcome) override;

 private:
  enum class Reading { kToBegin, kRunning, kDone };

  void restart() override;
  void resend() override;
  void give_up() override;
  bool prepare() override;
  std::string make_record(const storage::Version& version) override;
  void ask_leader() override;

  void ask(uint32_t index);
  // False when the record is malformed.
  bool join_in(const std::string& record);
  // Of the values that the writes which run here build on.
  size_t shared_bytes() const;
  // An owner, or a write that runs here, knows what was purged up to this time.
  uint64_t closed_since() const;
  // Both are false when the operation has ended in an error: the key holds a plain value, or too
  // many siblings that this write has not seen.
  bool use_read();
  // Adds it to what the running writes build on.
  void build_on(storage::CausalValue read);
  bool check_room();
  // False: the clock has no versions now.
  bool mint_versions();
  // Whether the context has seen one of the values that the running writes build on.
  bool replaces() const;
  bool changes_nothing() const { return is_deletion_ && !replaces(); }

  const std::optional<storage::VersionVector> seen_before_;  // nothing: it is malformed
  std::vector<std::string> values_;
  const bool is_deletion_;
  const size_t limit_factor_;
  std::vector<storage::Version> versions_;  // of all values but the last, which has the record's
  std::vector<storage::Version> written_;   // of those that are in CausalWrites
  const std::map<std::string, CausalWrites>::iterator running_;
  Reading reading_ = Reading::kToBegin;
  pb::Envelope ask_;
  QuorumTally replies_;
  std::string read_;  // the join of the replies
  // The lowest and the highest fence of the owners that replied (purge_fence.h).
  uint64_t closed_lowest_ = UINT64_MAX;
  uint64_t closed_highest_ = 0;
  bool met_atomic_ = false;  // some owner has said that the key is
};

}  // namespace torc::node
