// The second step: runs the commands of a batch, in order, on the newest records of their keys, and
// makes the next ones. Pure, so it can run on any thread.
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

// A key in a run. Times that end in `ms` count from the Unix epoch; the others are HLCs.
struct KeyRun {
  std::string name{};

  // ---- What its owners have told
  Copy base{};  // without its lock
  bool had_lock = false;
  storage::Proofs proofs{};    // that the next record must have
  storage::Version ballot{};   // zero: the commands only read
  bool is_blind = false;       // nothing was read
  bool must_store = false;     // also if nothing changes
  bool is_agreed = false;      // a majority holds the record
  bool knows_time = false;     // nothing is over but this:
  uint64_t past_ms = 0;        // what expires at or before it
  uint64_t purged = 0;         // the highest fence of the owners
  uint64_t closed_by_all = 0;  // their lowest, if all were read: no older update is missing
  uint64_t flush = 0;          // the last one of its database

  // ---- What the run makes of it
  std::string record{};  // to be stored; empty: nothing is
  bool is_intent = false;
  bool has_effect = false;        // its commands must not run again once the record counts
  bool has_expired = false;       // this run writes its end, and notifies that
  bool has_lost_fields = false;   // or that of some fields, which may be all
  bool only_expires = false;      // which is all its effect
  bool needs_checkpoint = false;  // the record
  bool lacks_value = false;       // the base is only a head
  uint64_t alive_until = 0;       // as in RequestHead

  bool notifies_end() const { return has_expired || has_lost_fields; }
};

// What transactions have made of their keys, of which some were only guessed. It counts, without
// another run, if the owners then tell the same.
struct Trial {
  struct Change {
    KeyState before;
    std::optional<KeyState> after{};  // none: it is not written
  };
  std::map<std::string, Change, std::less<>> keys{};
  std::vector<Outcome> outcomes{};
  uint64_t past_ms = 0;
};

class LongRun;

struct Run {
  // What it lacks. Then it is void, and is done again when that is there.
  enum class Need : uint8_t { kNothing, kValue, kTime, kThread, kPages, kKeys };

  std::vector<KeyRun> keys{};  // by Command::row; those of transactions by name
  NodeId writer{};             // its name in the logs
  bool is_weak = false;        // nothing was promised
  bool may_stop_early = true;
  Admission admission = Admission::kAll;  // the other commands are refused
  storage::DatabaseSet full_databases{};  // they refuse what adds data
  storage::DatabaseSet caches{};          // only their keys may be evicted
  bool may_be_out = false;                // as ClusterState tells
  uint64_t clock = 0;                     // this daemon's HLC
  std::optional<uint64_t> begin_ms{};     // as ExpiryClock tells
  RuleSet rules{};
  storage::TreeLimits limits{};
  size_t keys_max = TransactionRequest::kKeysMax;
  std::string decision{};           // of transactions: its key
  bool may_commit_at_once = false;  // by their level
  EventList notified{};             // its classes are given
  // Of each transaction: the keys that it has used in some run without having named them.
  std::vector<std::set<std::string, std::less<>>> unnamed{};
  uint32_t guessing_runs = 0;     // that have found new ones
  OwnCopies own{};                // for guesses at such keys
  bool trusts_own_roots = false;  // the pages of one that is out of date may be gone
  std::unique_ptr<Trial> trial{};
  struct Answer {
    std::string words{};
    Reply reply{};
  };
  std::vector<Answer> answers{};  // to the questions of its steps, in their order
  Duration waiting_time{};        // for those, and for the records of unnamed keys, in all runs
  const ReceiverCount* count_receivers = nullptr;

  Need need = Need::kNothing;
  std::vector<Outcome> outcomes{};    // of the first commands; of all unless it may stop early
  bool commits_at_once = false;       // transactions do, once all their keys have their intents
  std::string warning{};              // for the log
  std::optional<ErrorReply> error{};  // of all commands; nothing may be stored
  // For the intents of transactions. The batch gives it up before it waits for a lock again, since
  // the holder of that lock may wait for memory.
  RunMemory memory{};

  // All keys of transactions go by one time: the latest that this daemon or their owners have told.
  // With more keys it stays, unless one of them has expired since.
  void take_one_time(std::optional<uint64_t> now_ms);
  // From now on it refuses the commands that need more room on the disks than this allows.
  void restrict_to(Admission allowed) {
    if (allowed <= admission) return;
    admission = allowed;
    trial.reset();
  }
  // Frees what it has made. It is void then, and needs a thread.
  void discard();
  // Of the records of its keys.
  size_t read_bytes() const;
  // It can be repeated. `may_take_long`: it is not on the thread of the Node.
  void run(std::span<const Command> commands, PageSet& pages, bool may_take_long,
           LongRun* waiter = nullptr);

  bool notifies_expiry = false;
  uint64_t past_ms = 0;  // that one time, as in KeyRun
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
