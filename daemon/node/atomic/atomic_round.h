// AtomicRound: carries out all commands that wait for one atomic key, with one write. It is Paxos
// for one register per key: the replicas promise the key to this daemon's ballot and say what they
// hold; the newest of that, changed by the commands, is written to them under the ballot. As long
// as no other daemon asks for promises, the next round of the same daemon begins with the write.
// Driven by the Coordinator, answered to the AtomicLeader.
//
// A bundle may have been carried out by an earlier attempt, here or at another daemon: then it is
// in the log of the newest record (atomic_log.h).
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "daemon/node/atomic/atomic_log.h"
#include "daemon/node/data/operation.h"
#include "daemon/node/data/quorum_tally.h"
#include "daemon/node/values/steps.h"
#include "storage/record.h"

namespace torc::node {

// What a daemon knows of a key that it leads: a quorum has promised it to the ballot, and holds the
// record.
struct Lead {
  storage::Version ballot;
  uint64_t epoch = 0;    // in which they promised
  std::string record;    // encoded
  ReplicaSet known = 0;  // the owners whose records were taken into account
  // Of the key, bundles up to this id may have been forgotten when the owners purged it.
  uint64_t purged = 0;
  uint64_t closed = UINT64_MAX;  // the lowest fence of the owners that replied (purge_fence.h)
  // A quorum holds the plain record as claimed, and took it with this
  // pb::MergeRequest::alive_until.
  std::optional<uint64_t> claimed_until{};
  // What these owners have, or had before a deletion, as long as it is plain.
  std::vector<Replaced> plain{};
};

// Commands of one daemon, and what came of them.
struct Bundle {
  NodeId from;
  Address reply_to{};
  pb::AtomicBundle commands;
  pb::AtomicReply reply{};
  Permit permit{};       // under which a large one has come
  uint64_t attempt = 0;  // that has made the reply, and put it into a log; 0: none

  // A command without steps has the record written again, unless it only unlocks.
  bool has_rewrite() const {
    return std::ranges::any_of(commands.commands(), [](const auto& one) {
      return one.steps().empty() && (!one.has_unlock() || one.unlock().is_fence());
    });
  }
};

struct KeyWork {
  std::string key;
  std::vector<Bundle> bundles;
  std::optional<Lead> lead{};  // before, and after
};

class AtomicRound final : public Operation {
 public:
  // `done` gets the work back, when each bundle has its reply.
  AtomicRound(OperationServices& services, uint32_t partition, KeyWork work,
              std::vector<KeyWork>& done);

  void on_merge_outcome(NodeId from, const MergeOutcome& outcome) override;
  void on_read_outcome(NodeId from, ReadOutcome outcome) override;

 private:
  enum class Stage {
    kAddressing,  // waits for enough owners to be reachable
    kCalling,     // waits for a ballot
    kPreparing,   // waits for promises
    kDeciding,    // waits for a version, or to know the time
    kAccepting,   // waits for replicas to write the record
    kResting,     // others want the key, too
  };

  // Stands for the version of this round's record until that is minted. Above all others.
  static constexpr storage::Version kThisRound{UINT64_MAX, {}};

  // The next record, as the commands of this attempt have made it so far.
  struct Draft {
    Key key{};
    std::string lock{};
    AtomicLog::LastWrite last{};
    uint64_t now_ms = 0;
    uint64_t work = 0;
    bool is_changed = false;  // by the present bundle

    void expire() {
      if (key.state.expires_at_ms != 0 && key.state.expires_at_ms <= now_ms) key.state = {};
    }
  };

  void advance() override;
  void restart() override;
  void resend() override;
  void give_up() override;
  // Less than its commands have, so that their clients hear whether anything has happened.
  Duration time_limit() const override { return request_timeout(view()) / 10 * 9; }
  bool may_outlast_limit() const override { return false; }
  void answer(Reply reply) override;

  // Begins to lead the key under a new ballot. False while the clock has none.
  bool call();
  // Asks for promises, or whether they still stand.
  void prepare();
  void ask(uint32_t index);
  // While data moves, a new owner may have what the old ones never agreed on.
  bool is_compared(uint32_t index) const {
    return (to_compare(majority()).members() >> index & 1) != 0;
  }
  void join_in(uint32_t index, std::string record);
  void count_promise(uint32_t index, const ReadOutcome& outcome);
  // Once this daemon has read its own record, counts those that tell of the same. The other owners
  // are asked for all of theirs.
  void use_summaries();
  // Runs the commands. False while it cannot, or when it has ended.
  bool decide();
  // Fills in the bundle's reply; true: the record has to be written for it.
  bool run(Bundle& bundle, const AtomicLog& log, Draft& draft);
  pb::AtomicOutcome run(const pb::AtomicCommand& command, NodeId from, const AtomicLog& log,
                        Draft& draft);
  void unlock(const pb::Unlock& unlock, Draft& draft);
  // Whether a quorum of all owners holds the base as it is, so that it can be answered from.
  bool is_confirmed() const;
  // A plain key becomes atomic in two steps: first a quorum of the owners notes on disk that no
  // plain write may replace its record. Else an atomic record that only a few got would win, some
  // day, over the plain writes of others who have forgotten their promises. They refuse the claim
  // of a value that a reader may have found expired.
  void claim(const storage::RecordView& base);
  // Takes note of an owner that answers after the claim has begun.
  void note_late_promise(uint32_t index, const ReadOutcome& outcome);
  // Whether it counts that this owner has taken what was proposed.
  bool counts(uint32_t index) const;
  // Sends the base as it is to the owners that lack it. The next attempt shows whether they have
  // it.
  void repair_and_start_over();
  // Has the record written under the ballot.
  void propose(const storage::RecordView& record);
  void write(uint32_t index);
  void note_failure(uint32_t index, pb::ReplicaStatus status);
  void note_missed();
  // Another ballot, or none, stands in the way.
  void start_over();
  // Whether this attempt has been refused, and no answer is expected that could change that.
  bool is_lost() const;
  // With the owners that have agreed, and those whose answer is expected.
  bool may_get_majority() const;
  // To the bundles without a reply.
  void reply_all(pb::AtomicReply::Result result, const std::string& why);
  void deliver();

  KeyWork work_;
  std::vector<KeyWork>& done_;
  Stage stage_ = Stage::kAddressing;
  bool is_prepared_ = false;       // in this attempt
  bool has_proposed_ = false;      // in any attempt
  bool may_be_done_ = false;       // some replica may have written a record of this round
  bool is_claiming_ = false;       // ... which only claims the key
  bool may_retry_help_ = false;    // an owner has refused this attempt, and may take the next
  ReplicaSet storage_failed_ = 0;  // in any attempt
  uint32_t refusals_ = 0;          // attempts that others have ended
  uint64_t alive_until_ = 0;       // as in pb::MergeRequest
  ReplicaSet holders_ = 0;         // of the base
  uint64_t expiry_floor_ = 0;      // the highest of the owners that promised (expiry_clock.h)
  // Owners that answered too late, with a record that mattered. The next attempt waits for them:
  // the quicker ones may be unable to store a claim.
  ReplicaSet differing_ = 0;
  ReplicaSet whole_ = 0;                       // are asked for the value, however large
  std::map<uint32_t, ReadOutcome> summaries_;  // by owner; not counted yet
  pb::Envelope ask_;
  pb::Envelope merge_;
  QuorumTally replies_;
};

}  // namespace torc::node
