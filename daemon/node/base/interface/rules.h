// Rule: what keeps answers exact, data safe while it moves (moves/README.md), and deletions done
// when their records are purged (purge_fence.h). A daemon keeps every rule; the simulator can
// switch one off, to see that something goes wrong without it and that it would notice.
#pragma once

#include <cstdint>

namespace torc::node {

enum class Rule : uint8_t {
  kStamp,            // a replica refuses requests that are older than its partition's last change
  kJointWrites,      // writes need a quorum of the old owners and one of the new
  kJointReads,       // what a read answers is on a quorum of both
  kReadOldOwners,    // it is the newest that the old owners have; a new one may have a failed write
  kFreshTally,       // replies to requests under other owners do not count
  kSourceAdopts,     // a source serves a transition only once it has adopted it
  kSnapshotInOrder,  // its snapshot holds every write that it accepted before
  kMergeSources,     // where no single member is replaced, copies are merged from a read quorum
  kSessionFence,     // only the block that was asked for last is stored
  kSyncedAdoption,   // an epoch is durable before a daemon acts on it
  kEmptyReceiver,    // a new owner drops what it holds of the partition from earlier times
  kTellPurged,       // a new owner drops what its source has purged
  kCloseFirst,       // owners refuse old writes before they compare their garbage
  kEqualGarbage,     // garbage is purged only when all owners hold it
  kFenceRepairs,     // a repair that was read before a purge counts only where the record is held
  // Of the write path (coordinator/README.md):
  kBlindAsks,           // a blind write asks, too
  kPromiseStores,       // a store obeys the promise
  kPromiseBlind,        // also that of a blind write
  kReadAgreed,          // a read answers only with what a majority holds
  kStoreUnlessAgreed,   // so does a command that changes nothing, or else it stores
  kFindInLog,           // a retry that finds its own store in the log does not run again
  kFindBase,            // nor a blind one that finds a later blind write
  kUnknownAfterSet,     // any other has an unknown outcome then
  kFloor,               // an owner acts as if it had promised the highest that it has forgotten
  kRepairFromMajority,  // a repair passes promises only with a record that a majority holds
  kSettleMerged,        // a copy from several sources counts once their differences are healed
  kAskAfterAbsent,      // a record counts against an owner that has none if it was read later
  kEndIsWritten,        // a value counts as expired once that is stored, or no renewal can be
  kRenewInTime,         // an owner takes no renewal of a value that is past there for ever
  kWeakApart,           // a weak write never has the HLC of a ballot
  kWriteBackFirst,      // commands build only on a record that a majority holds
  kRoomFirst,           // a write for which too few owners have room is not sent
  kHoldAll,             // a pipeline stores nothing before it holds all its keys
  kReadsWait,           // a read waits for a hold, and passes one that has lapsed only by a write
  kDoubtRestarted,      // an owner that has just restarted cannot say that a key has no hold
  kCheckUnchanged,  // a key that a pipeline has not changed is released by a check of its promise
  kRetryUnderHold,  // a command of a pipeline runs again only if nothing has passed its hold
  kSteadyReads,     // reads count as one moment only if no key was written since
  // Of garbage (storage/records/garbage.h):
  kPreferBytes,  // of one value, a reader takes the copy that has not shed its bytes
  // Of transactions (coordinator/README.md):
  kValidateWritten,   // a transaction commits only once all its intents are stored
  kValidateRead,      // and after that, the promises of the keys that it has only read still stand
  kWaitForDecision,   // whoever meets an intent goes by its decision
  kAbortIsWritten,    // a transaction counts as aborted once a fence keeps its commit out
  kKeepDecision,      // a decision stays until all its intents are resolved
  kReadTwice,         // reads that are not steady are one moment if a second look finds the same
  kIntendRead,        // in a commit of one sync, a key that was only read has an intent, too
  kRecoverByIntents,  // an undecided transaction whose keys all have their intents has committed
  kFenceEach,         // an intent that recovery has found stays
  kAbortIsDecided,  // a transaction whose intent was refused runs again only behind a stored abort
  kProveCommit,  // a record that replaces an intent on the word of a notice names the transaction
  kKeepProof,    // and so do its successors, until the decision is stored
  kDecideThenResolve,  // an intent is resolved only after its decision is stored
  kDecideUnderWeak,    // a weak write spreads over a lock only once its decisions are stored
  kDecideAfterFlush,   // whoever learns a decision knows the flushes that its recovery has met
  // Of large collections (coordinator/README.md):
  kPagesFirst,        // pages are on a majority before the root that names them is stored
  kCheckpointAgreed,  // a checkpoint begins only from a root that a majority holds
  kFenceGeneration,   // pages are swept only once no root that names them can win any more
  // Of upgrades (epochs/README.md):
  kHoldBackNew,    // until it is finalized, the previous release can read all frames and stores
  kMarkAllFirst,   // the new version is proposed only when all members have marked their stores
  kMarkBeforeUse,  // any other daemon marks its store before it acts in the new version
  // Of flushes (epochs/README.md):
  kFlushIsHeld,        // a flush is answered once a majority of each partition's owners has it
  kUnknownAfterFlush,  // a retry behind a flush does not run again
};
constexpr uint8_t kRules = 62;

class RuleSet {
 public:
  bool keeps(Rule rule) const { return (off_ >> static_cast<uint8_t>(rule) & 1) == 0; }
  static RuleSet all_but(Rule rule) {
    RuleSet rules;
    rules.off_ = uint64_t{1} << static_cast<uint8_t>(rule);
    return rules;
  }

 private:
  uint64_t off_ = 0;
};

}  // namespace torc::node
