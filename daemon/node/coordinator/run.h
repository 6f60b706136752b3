// Run: the step between ask and store. It runs the commands of a batch, in order, on the newest
// records of their keys, and makes the next records and the outcomes. A run that lacks something is
// *void*: its result is dropped, and it is repeated. Pure, so it can run on any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "daemon/node/base/interface/rules.h"
#include "daemon/node/coordinator/command.h"
#include "daemon/node/coordinator/copies.h"
#include "daemon/node/coordinator/page_set.h"
#include "daemon/node/coordinator/run_memory.h"
#include "daemon/node/values/key_events.h"
#include "daemon/node/values/keyspace.h"
#include "storage/transactions/intent.h"

namespace torc::node {

// The input and the result of a run for one key. Times that end in `ms` count from the Unix epoch,
// and the other times are HLCs.
struct KeyRun {
  std::string name{};

  // ---- The input, from the owners' answers
  Copy base{};  // The commands run on this record. An intent has been resolved in it.
  bool had_lock = false;
  storage::Proofs proofs{};   // The next record must carry these proofs.
  storage::Version ballot{};  // This is zero if the commands only read.
  bool is_blind = false;      // The key's record was not read.
  bool must_store = false;    // A record must be stored even if nothing changes.
  bool is_agreed = false;     // A majority has the base.
  // If this is false, a value that expires after `past_ms` may or may not have expired.
  bool knows_time = false;
  uint64_t past_ms = 0;  // A value that expires at or before this time has expired.
  uint64_t purged = 0;   // This is the highest purge fence of the owners.
  // This is the lowest purge fence if all owners were read, and otherwise 0. No causal update below
  // it is missing.
  uint64_t closed_by_all = 0;
  uint64_t flush = 0;  // This is the last flush of the key's database.

  // ---- The result
  std::string record{};  // This record is to be stored. If it is empty, nothing is.
  bool is_intent = false;
  // The key's commands must not run again once the record has taken effect.
  bool has_effect = false;
  bool has_expired = false;       // This run stores the expiry of the value, and notifies it.
  bool has_lost_fields = false;   // This run stores and notifies the expiry of hash fields.
  bool only_expires = false;      // An expiry is the record's only effect.
  bool needs_checkpoint = false;  // The new record is a root that is due for a checkpoint.
  bool lacks_value = false;       // The run needs the value, and the base is only a head.
  uint64_t alive_until = 0;       // This becomes RequestHead::alive_until of the store.

  bool notifies_end() const { return has_expired || has_lost_fields; }
};

// A trial is the speculative result of transactions that have guessed some of their keys. If the
// owners' records then match the guesses, the result is used without another run.
struct Trial {
  struct Change {
    KeyState before;
    std::optional<KeyState> after{};  // This is empty if the key is not written.
  };
  std::map<std::string, Change, std::less<>> keys{};
  std::vector<Outcome> outcomes{};
  uint64_t past_ms = 0;
};

class LongRun;

struct Run {
  // Need tells what a void run lacks. The run is repeated once that is there.
  enum class Need : uint8_t { kNothing, kValue, kTime, kThread, kPages, kKeys };

  // The keys are indexed by Command::row. Those of transactions are sorted by name.
  std::vector<KeyRun> keys{};
  NodeId writer{};       // This is the coordinator's name in the logs of the keys.
  bool is_weak = false;  // The write has no promises.
  bool may_stop_early = true;
  // Commands that need more disk space than this allows are refused.
  Admission admission = Admission::kAll;
  storage::DatabaseSet full_databases{};  // These refuse the commands that add data.
  storage::DatabaseSet caches{};          // Only the keys of these may be evicted.
  bool may_be_out = false;  // This is ClusterState::may_be_out(), for the daemon's own commands.
  uint64_t clock = 0;       // This is the daemon's HLC.
  std::optional<uint64_t> begin_ms{};  // This is ExpiryClock::begin_ms().
  RuleSet rules{};
  storage::TreeLimits limits{};
  size_t keys_max = TransactionRequest::kKeysMax;
  std::string decision{};           // Transactions store their decision under this key.
  bool may_commit_at_once = false;  // The transactions' level and tries allow a commit in one sync.
  EventList notified{};  // The caller sets the classes of events, and the run adds the events.
  // For each transaction, this has the keys that it has used in some run without having named them.
  std::vector<std::set<std::string, std::less<>>> unnamed{};
  uint32_t guessing_runs = 0;  // So many runs have found new unnamed keys.
  OwnCopies own{};             // Guesses at unnamed keys come from these copies.
  // A guess may use this daemon's root of a collection. If that root is out of date, its pages may
  // be gone.
  bool trusts_own_roots = false;
  std::unique_ptr<Trial> trial{};
  struct Answer {
    std::string words{};
    Reply reply{};
  };
  std::vector<Answer> answers{};  // These answer the questions of the steps, in their order.
  // All runs together have waited so long for answers, and for the records of unnamed keys.
  Duration waiting_time{};
  const ReceiverCount* count_receivers = nullptr;

  Need need = Need::kNothing;
  // These belong to the first commands. All commands have one unless `may_stop_early` is set.
  std::vector<Outcome> outcomes{};
  // The transactions have committed as soon as the intents of all their keys are stored.
  bool commits_at_once = false;
  std::string warning{};  // This text goes into the daemon's log.
  // This error concerns all commands, and nothing may be stored.
  std::optional<ErrorReply> error{};
  // This memory covers the intents of transactions. The batch gives it up before it waits for a
  // lock again, since the batch that has the lock may be waiting for memory.
  RunMemory memory{};

  // Gives all keys of transactions one time: the latest that this daemon or the keys' owners have
  // reported. When keys are added the time stays, unless one of the keys has expired since.
  void take_one_time(std::optional<uint64_t> now_ms);
  // From now on the run refuses the commands that need more disk space than `allowed` grants.
  void restrict_to(Admission allowed) {
    if (allowed <= admission) return;
    admission = allowed;
    trial.reset();
  }
  // Frees what the run has made. The run is void afterwards, and needs a thread.
  void discard();
  // Returns the size of the bases of all keys.
  size_t read_bytes() const;
  // Runs the commands. It may be called again, for another try. `may_take_long` tells that the
  // caller is not on the Node's thread.
  void run(std::span<const Command> commands, PageSet& pages, bool may_take_long,
           LongRun* waiter = nullptr);

  bool notifies_expiry = false;
  // take_one_time() sets this and `knows_time`, which mean the same as in KeyRun.
  uint64_t past_ms = 0;
  bool knows_time = false;
};

inline ErrorReply disk_full_error() {
  return {ErrorReply::kDiskFull,
          "nothing has happened: too few replicas have room on their disks; see torc status"};
}
// For the limit of a database it has the words of Redis, which libraries look for.
inline ErrorReply refusal_of(const DiskGate& gate) {
  if (!gate.has_met_limit) return disk_full_error();
  return {ErrorReply::kOverLimit, "command not allowed when used memory > 'maxmemory'."};
}
ErrorReply too_large_error(const std::string& verb, size_t bytes_max);

}  // namespace torc::node
