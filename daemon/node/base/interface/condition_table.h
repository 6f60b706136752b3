// The table of all that can be wrong with a cluster. A condition is one cause with one remedy; its
// symptoms are the ways in which a daemon notices it, each with a sentence. The status, /readyz,
// the metrics, the page and the table in docs/OPERATIONS.md come from here. Constant data.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace torc::node {

enum class Severity : uint8_t {
  kNotice,    // the cluster is healthy all the same
  kWarning,   // it is degraded
  kCritical,  // requests fail, or writes can be lost
};
std::string_view to_string(Severity severity);

enum class Condition : uint8_t {
  kKeysUnavailable,
  kMemberDown,
  kCopiesMissing,
  kTooFewMembers,
  kDependsOnRack,
  kAutopilotHeld,
  kMemberFlapping,
  kMemberStalling,
  kLinkBad,
  kAddressShared,
  kDiskFull,
  kDiskSlow,
  kDiskFailing,
  kDiskInDoubt,
  kDataDamaged,
  kAwaitingCopy,
  kLossAccepted,
  kChangeStuck,
  kTopologyForked,
  kWrongCluster,
  kNotAMember,
  kVersionsDiffer,
  kUpgradeOpen,
  kVersionUnfit,
  kClockOff,
  kTimeUnknown,
  kRequestsTimeOut,
  kClientsFull,
  kCertificateInvalid,
  kUsersDiffer,
  kNextStartFails,
  kOther,
};
constexpr size_t kConditionCount = std::to_underlying(Condition::kOther) + 1;
using ConditionBits = std::bitset<kConditionCount>;  // by Condition

struct ConditionRow {
  Condition condition;
  std::string_view id;  // programs rely on it
  Severity severity;
  std::string_view rises;
  std::string_view impairs;
  // What to do, with commands in backticks. {member} stands for the members that report the
  // condition, {names} for Facts::names (without any, the same as {member}), and {peer} for the
  // peer address of a running member.
  std::string_view advice;
};

// Each has one part that says whether it holds. Grouped by condition, in the same order.
enum class Symptom : uint8_t {
  kNoQuorum,
  kOwnerDown,
  kOwnerUnreadable,
  kStepHeld,
  kRestarts,
  kStalls,
  kNoStreams,
  kNoDatagrams,
  kSlowStreams,
  kSameAddress,
  kLowSpace,
  kLowInodes,
  kReadOnly,
  kWriteFoundNoSpace,
  kLowSpaceForMove,
  kSlowWrites,
  kDiskHangs,
  kStorageErrors,
  kMoveNotStored,
  kPlaceNotWritten,
  kVoteDamaged,
  kPlansDamaged,
  kUnconfirmed,
  kContested,
  kDamage,
  kStoreNeedsRestart,
  kLoss,
  kStoreSetAside,
  kHeirsWait,
  kCatchingUp,
  kDeletionsUnknown,
  kOwnLossAccepted,
  kForcedEpoch,
  kAgreementStuck,
  kReplacedMemberReturned,
  kTwoTopologies,
  kForkedOnOldDisk,
  kForeignCalls,
  kForeignSeed,
  kStray,
  kDismissed,
  kDirectoryOfRemoved,
  kHandoffStuck,
  kOtherVersions,
  kEpochUnusable,
  kRingDiffers,
  kClockAhead,
  kClockOff,
  kClockAbsurd,
  kNoTime,
  kClocksDiffer,
  kFloorAhead,
  kTimeouts,
  kOnlyTimeouts,
  kTooManyClients,
  kCertificateDates,
  kLacksUsers,
  kOtherUsers,
  kStartFilesWrong,
};
constexpr size_t kSymptomCount = std::to_underlying(Symptom::kStartFilesWrong) + 1;

struct SymptomRow {
  Symptom symptom;
  Condition condition;
  std::string_view sentence;   // {names} and {detail} stand for those of Facts
  std::string_view unready{};  // if not empty, /readyz fails with these words while it holds
};

// Words of the table that errors for clients have, too.
inline constexpr const char* kStrayWords =
    "alone, and has met another cluster: is this the right data directory?";
inline constexpr const char* kLacksUsersWords =
    "this daemon runs without --users in a cluster that has users, so it serves no clients: start "
    "it with the users file of the other daemons";
inline constexpr const char* kNoClocksWords =
    "this daemon hears the clocks of too few members, so lifetimes and transactions can fail: "
    "are they down, is UDP blocked on the peer port, or does this machine stall?";
inline constexpr const char* kClocksDifferWords =
    "the clocks that this daemon hears leave the time too uncertain, so no lifetime can begin: "
    "compare the members' clocks with a right one and correct them, or start the members that are "
    "down";

// What a part knows about a symptom, besides that it holds.
struct Facts {
  std::vector<std::string> names{};  // of the members concerned
  std::string detail{};
  std::string advice{};  // in place of the row's, where that depends on the state of the part

  bool operator==(const Facts&) const = default;
};

std::span<const ConditionRow> condition_rows();
const ConditionRow& row_of(Condition condition);
// kOther if this version does not know the id.
const ConditionRow& row_of(std::string_view id);
const SymptomRow& row_of(Symptom symptom);

std::string sentence_of(Symptom symptom, const Facts& facts);

// The values for the placeholders of ConditionRow::advice.
struct AdviceNames {
  std::string_view member;
  std::string_view names;
  std::string_view peer;
};
std::string advice_of(const ConditionRow& row, const AdviceNames& names);

}  // namespace torc::node
