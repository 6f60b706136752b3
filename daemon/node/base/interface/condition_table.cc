#include "daemon/node/base/interface/condition_table.h"

#include <algorithm>
#include <array>
#include <initializer_list>

#include "daemon/node/base/util/text.h"

namespace torc::node {
namespace {

constexpr std::array<ConditionRow, kConditionCount> kConditionRows{{
    {.condition = Condition::kKeysUnavailable,
     .id = "keys_unavailable",
     .severity = Severity::kCritical,
     .rises = "too many owners of some keys are down or in doubt, have a damaged, full or slow "
              "disk, or cannot tell the cluster's time",
     .impairs = "reads or writes of these keys at the default consistency level, `quorum`",
     .advice = "mend the members that it names; their own conditions in `torc status` say how"},
    {.condition = Condition::kMemberDown,
     .id = "member_down",
     .severity = Severity::kWarning,
     .rises = "a member is dead, stopped, or does not answer",
     .impairs = "redundancy; the cleanup of deleted keys is delayed",
     .advice = "start the daemon; `torc status` names the command that replaces or removes a lost "
               "member of this cluster"},
    {.condition = Condition::kCopiesMissing,
     .id = "copies_missing",
     .severity = Severity::kWarning,
     .rises =
         "a running member is in doubt, cannot read all its data, or cannot be reached over TCP",
     .impairs = "redundancy",
     .advice = "follow the condition of that member in `torc status`"},
    {.condition = Condition::kTooFewMembers,
     .id = "too_few_members",
     .severity = Severity::kWarning,
     .rises = "the cluster has fewer members with data than each key should have copies",
     .impairs = "redundancy",
     .advice = "add a member: a new daemon with the cluster key and `--join {peer}`"},
    {.condition = Condition::kDependsOnRack,
     .id = "depends_on_rack",
     .severity = Severity::kNotice,
     .rises = "racks are configured, and one rack has at least half of the voting members, or of "
              "the copies of some key",
     .impairs = "nothing, as long as that rack is up",
     .advice = "use three racks and three copies; `torc status` names the command"},
    {.condition = Condition::kAutopilotHeld,
     .id = "autopilot_held",
     .severity = Severity::kWarning,
     .rises = "the autopilot is due to act, but one of its safety checks (guards) prevents that",
     .impairs = "redundancy",
     .advice = "`torc autopilot` names the guard, and what ends it"},
    {.condition = Condition::kMemberFlapping,
     .id = "member_flapping",
     .severity = Severity::kWarning,
     .rises = "a member has restarted, or has briefly stopped answering probes, three times "
              "without running steadily for 30 s in between",
     .impairs = "redundancy",
     .advice =
         "on {names}: `journalctl -u 'torcd*' -e`; look for stalls, swapping and lost packets"},
    {.condition = Condition::kMemberStalling,
     .id = "member_stalling",
     .severity = Severity::kWarning,
     .rises = "a daemon has stalled for 0.1 s or more five times, less than 3 s apart",
     .impairs = "the clients of that daemon; the other daemons ask other owners first",
     .advice = "on {member}: look for a limit on its processor time, swapping, or a busy host"},
    {.condition = Condition::kLinkBad,
     .id = "link_bad",
     .severity = Severity::kWarning,
     .rises = "TCP probes between two members have been lost or have taken over a second for 10 s, "
              "or gossip arrives only over TCP and not over UDP",
     .impairs =
         "requests that need the link; a member that cannot be reached over TCP counts as down",
     .advice = "open TCP and UDP on the peer port between {member} and {names}, both ways, and "
               "check the MTU and the load; `torc members` shows addresses and round trips"},
    {.condition = Condition::kAddressShared,
     .id = "address_shared",
     .severity = Severity::kWarning,
     .rises = "two members have advertised the same address for 5 s",
     .impairs = "connections to that address, which reach only one of the two",
     .advice = "`torc members` shows the addresses; correct `--advertise-peer` or "
               "`--advertise-client` of the one that does not listen there"},
    {.condition = Condition::kDiskFull,
     .id = "disk_full",
     .severity = Severity::kWarning,
     .rises = "free space is below the reserve, fewer than 64 inodes are left, or the data "
              "directory is not writable",
     .impairs = "writes that add data on this member, and moving data to it. Reads still work, and "
                "so do pops and deletions while a quarter of the reserve is free",
     .advice = "on {member}: free space (`df -h`, `df -i`, `torc backup --list`), or make the "
               "directory writable; or let workers empty their queues, and delete or expire keys "
               "(`redis-cli --bigkeys` finds the largest); or add a member: a new daemon with the "
               "cluster key and `--join {peer}`"},
    {.condition = Condition::kDiskSlow,
     .id = "disk_slow",
     .severity = Severity::kWarning,
     .rises = "five disk writes, less than 10 s apart, have each taken over half a second. The "
              "disk counts as hung if a write waits for 3 s or a read for 15 s, if writes keep "
              "taking 1.5 s, or if all writes fail",
     .impairs = "writes on this member; the daemon is not ready while its disk is hung",
     .advice = "on {member}: `iostat -x 1` shows how busy the disk is; see whether the whole "
               "machine stalls"},
    {.condition = Condition::kDiskFailing,
     .id = "disk_failing",
     .severity = Severity::kWarning,
     .rises = "the disk reports errors, the file `PLACE` cannot be written, or the daemon's stored "
              "vote or stored plans (`torc plan`) are damaged",
     .impairs = "redundancy",
     .advice = "on {member}: `dmesg` shows errors of the disk; replace it if it is broken"},
    {.condition = Condition::kDiskInDoubt,
     .id = "disk_in_doubt",
     .severity = Severity::kWarning,
     .rises = "the daemon is still in doubt 5 s after its start, or another daemon is running on a "
              "copy of its data directory",
     .impairs = "all reads and writes of this daemon, which is not ready",
     .advice = "wait: one of the two processes of {member} stops by itself; keep both directories"},
    {.condition = Condition::kDataDamaged,
     .id = "data_damaged",
     .severity = Severity::kWarning,
     .rises = "a part of the store cannot be read, or the disk has lost acknowledged writes",
     .impairs = "redundancy; keys that have no other copy",
     .advice = "keep {member} running: it gets a copy by itself, or `torc status` says within 5 s "
               "what it waits for"},
    {.condition = Condition::kAwaitingCopy,
     .id = "awaiting_copy",
     .severity = Severity::kWarning,
     .rises = "a member has set its store aside and waits for a new copy, or is catching up after "
              "`torc accept-loss`",
     .impairs = "redundancy",
     .advice = "keep the other members running; `torc migration --watch` shows the copy"},
    {.condition = Condition::kLossAccepted,
     .id = "loss_accepted",
     .severity = Severity::kNotice,
     .rises = "an operator has given up data with `torc accept-loss` or `torc remove --force`",
     .impairs = "nothing beyond the data that was given up",
     .advice = "`torc check` tells whether the cluster is whole again"},
    {.condition = Condition::kChangeStuck,
     .id = "change_stuck",
     .severity = Severity::kWarning,
     .rises = "a change of the topology has waited 3 s for a majority of the votes, or a member "
              "that is being replaced runs again while its replacement is down",
     .impairs = "changes of the topology",
     .advice = "start the members that it waits for; `torc abort` ends a move"},
    {.condition = Condition::kTopologyForked,
     .id = "topology_forked",
     .severity = Severity::kCritical,
     .rises = "two different topologies have the same epoch. One of them was decided by a daemon "
              "on an old copy of its data directory, or by members that had been removed by force",
     .impairs = "changes of the topology; the writes of one side will be lost",
     .advice = "`torc status --verbose` shows each member's epoch and digest: stop the daemons of "
               "one side, and let them join with empty directories"},
    {.condition = Condition::kWrongCluster,
     .id = "wrong_cluster",
     .severity = Severity::kWarning,
     .rises = "daemons of another cluster contact this daemon, or this daemon has created a "
              "cluster while its `--join` points to another one",
     .impairs = "a daemon that is the only member of its cluster is not ready, and lets no other "
                "daemon join",
     .advice = "`torc status` at each daemon shows which one is alone: stop it, and start it on "
               "its own directory"},
    {.condition = Condition::kNotAMember,
     .id = "not_a_member",
     .severity = Severity::kWarning,
     .rises = "a daemon has left the cluster, or was removed or replaced, but cannot finish its "
              "handover and exit",
     .impairs = "this daemon is not ready, and its status is out of date",
     .advice = "ask `torc status` at a member; start the members that are down, and open their "
               "peer ports to {member}"},
    {.condition = Condition::kVersionsDiffer,
     .id = "versions_differ",
     .severity = Severity::kNotice,
     .rises = "running members have different versions of torc",
     .impairs = "nothing",
     .advice = "`torc upgrade` shows the releases, and which member to upgrade next"},
    {.condition = Condition::kUpgradeOpen,
     .id = "upgrade_open",
     .severity = Severity::kNotice,
     .rises = "the cluster has been upgraded from the previous release, but the upgrade is not "
              "finalized",
     .impairs = "features that need the new protocol version",
     .advice = "`torc upgrade` names the next step; `torc upgrade finalize` is the last one"},
    {.condition = Condition::kVersionUnfit,
     .id = "version_unfit",
     .severity = Severity::kWarning,
     .rises = "a member cannot use a new topology, or computes different partition owners for it",
     .impairs = "that member may keep using an old topology",
     .advice = "`torc members` shows the versions; upgrade all members to one"},
    {.condition = Condition::kClockOff,
     .id = "clock_off",
     .severity = Severity::kWarning,
     .rises = "a clock differs from the cluster's time by more than 10 s",
     .impairs = "a daemon whose clock is ahead refuses weak writes, and is not ready",
     .advice = "on {names}: `timedatectl` shows whether the clock is synchronized"},
    {.condition = Condition::kTimeUnknown,
     .id = "time_unknown",
     .severity = Severity::kWarning,
     .rises = "the daemon can reach too few members whose clocks agree, or the clock by which keys "
              "expire is ahead because the machines' clocks were set back",
     .impairs = "TTLs, transactions and scripts through this daemon; it is not ready if it cannot "
                "tell the cluster's time at all",
     .advice = "start the other members, open UDP on the peer port of {member}, both ways, and "
               "compare the clocks with `timedatectl`"},
    {.condition = Condition::kRequestsTimeOut,
     .id = "requests_time_out",
     .severity = Severity::kWarning,
     .rises = "requests have timed out in five different seconds, although enough members seemed "
              "to be up",
     .impairs = "requests through this daemon; it is not ready while none of them succeeds",
     .advice = "`torc top` shows which member is slow; if none is, lower the load"},
    {.condition = Condition::kClientsFull,
     .id = "clients_full",
     .severity = Severity::kWarning,
     .rises = "the daemon has reached its maximum number of client connections",
     .impairs = "new connections are refused, even those of `torc`, and the daemon is not ready",
     .advice = "on {member}: `ss -tn` shows the clients; close idle ones, or let the process open "
               "more files"},
    {.condition = Condition::kCertificateInvalid,
     .id = "certificate_invalid",
     .severity = Severity::kWarning,
     .rises = "the TLS certificate, or another one in its chain, expires soon, has expired or is "
              "not valid yet",
     .impairs = "clients refuse to connect while the certificate is invalid",
     .advice =
         "on {member}: replace the files of `--tls-cert` and `--tls-key`; no restart is needed"},
    {.condition = Condition::kUsersDiffer,
     .id = "users_differ",
     .severity = Severity::kWarning,
     .rises = "a daemon runs without users in a cluster that has them, or the users of two daemons "
              "have differed for 5 min",
     .impairs = "logins and rights differ from daemon to daemon; a daemon without users serves no "
                "clients, and is not ready",
     .advice = "give all daemons the same `--users` file; one that was started without the flag "
               "needs a restart"},
    {.condition = Condition::kNextStartFails,
     .id = "next_start_fails",
     .severity = Severity::kWarning,
     .rises = "the daemon could not start again with its current settings, users file, key files "
              "or certificates",
     .impairs = "the daemon's next start",
     .advice = "on {member}: mend the file before a restart; `torcd --check`, with the daemon's "
               "flags, names every problem"},
    {.condition = Condition::kOther,
     .id = "other",
     .severity = Severity::kWarning,
     .rises = "a member that runs another version of torc raises an alarm that this version does "
              "not know",
     .impairs = "see the text of the alarm",
     .advice = "see the manual of the version that {member} runs; `torc members` names it"},
}};

constexpr std::string_view kClientsRefused = "too many clients are connected: new ones are refused";

constexpr std::array<SymptomRow, kSymptomCount> kSymptomRows{{
    {Symptom::kNoQuorum, Condition::kKeysUnavailable, "{detail}"},
    {Symptom::kOwnerDown, Condition::kMemberDown, "{detail}"},
    {Symptom::kOwnerUnreadable, Condition::kCopiesMissing, "{detail}"},
    {Symptom::kStepHeld, Condition::kAutopilotHeld, "{detail}"},
    {Symptom::kRestarts, Condition::kMemberFlapping,
     "the daemon keeps restarting, or falling silent; see its log: {names}"},
    {Symptom::kStalls, Condition::kMemberStalling,
     "this daemon keeps being held up for 0.1 s or more"},
    {Symptom::kNoStreams, Condition::kLinkBad,
     "no TCP passes to and from {names}, though gossip has not found them dead: is the daemon "
     "down, its peer port blocked, or the link cut or overloaded?"},
    {Symptom::kNoDatagrams, Condition::kLinkBad, "no datagrams arrive from {names}: {detail}"},
    {Symptom::kSlowStreams, Condition::kLinkBad,
     "messages take over a second, or large ones are lost, between this daemon and {names}: is the "
     "link or a daemon overloaded, or the MTU wrong?"},
    {Symptom::kSameAddress, Condition::kAddressShared,
     "this daemon and {names} both advertise {detail}"},
    {Symptom::kLowSpace, Condition::kDiskFull, "the disk is nearly full: new values are refused"},
    {Symptom::kLowInodes, Condition::kDiskFull,
     "the disk has too few free inodes: writes are refused"},
    {Symptom::kReadOnly, Condition::kDiskFull,
     "the data directory is not writable: writes are refused"},
    {Symptom::kWriteFoundNoSpace, Condition::kDiskFull, "storage refuses requests: {detail}"},
    {Symptom::kLowSpaceForMove, Condition::kDiskFull,
     "too little disk space for the data that moves here"},
    {Symptom::kSlowWrites, Condition::kDiskSlow,
     "the disk takes over half a second for a write: writes can time out"},
    {Symptom::kDiskHangs, Condition::kDiskSlow,
     "the disk takes no writes or reads, or only after seconds: requests through this daemon can "
     "fail",
     "the disk takes no writes or reads, or only after seconds"},
    {Symptom::kStorageErrors, Condition::kDiskFailing, "storage refuses requests: {detail}"},
    {Symptom::kMoveNotStored, Condition::kDiskFailing,
     "data that moves here cannot be stored: {detail}"},
    {Symptom::kPlaceNotWritten, Condition::kDiskFailing, "{detail}"},
    {Symptom::kVoteDamaged, Condition::kDiskFailing,
     "the stored vote of this daemon is damaged: it abstains until the next epoch is decided"},
    {Symptom::kPlansDamaged, Condition::kDiskFailing,
     "the stored plans are damaged, and were deleted"},
    {Symptom::kUnconfirmed, Condition::kDiskInDoubt,
     "this daemon serves no reads or writes until a majority of the members has confirmed that its "
     "disk has not gone back in time"},
    {Symptom::kContested, Condition::kDiskInDoubt,
     "this daemon serves no reads or writes while another process may run with its identity: is a "
     "data directory a copy?"},
    {Symptom::kDamage, Condition::kDataDamaged, "a part of the data is damaged: {detail}"},
    {Symptom::kStoreNeedsRestart, Condition::kDataDamaged,
     "the damaged store takes no writes since its disk was full: restart this daemon, after torc "
     "export if no other has its data"},
    {Symptom::kLoss, Condition::kDataDamaged, "{detail}"},
    {Symptom::kStoreSetAside, Condition::kAwaitingCopy, "{detail}"},
    {Symptom::kHeirsWait, Condition::kAwaitingCopy,
     "the daemon runs, has set its store aside, and waits for a copy: {names}. {detail}"},
    {Symptom::kCatchingUp, Condition::kAwaitingCopy,
     "this daemon serves no reads or writes until it has caught up with {names}"},
    {Symptom::kDeletionsUnknown, Condition::kAwaitingCopy,
     "deleted keys can come back if only these members know of it: {names}"},
    {Symptom::kOwnLossAccepted, Condition::kLossAccepted,
     "an operator has accepted that this daemon lost data: {detail}"},
    {Symptom::kForcedEpoch, Condition::kLossAccepted,
     "epoch {detail} was decided by force, without a majority; removed were {names}, with all data "
     "that only they stored"},
    {Symptom::kAgreementStuck, Condition::kChangeStuck, "the agreement on epoch {detail}"},
    {Symptom::kReplacedMemberReturned, Condition::kChangeStuck,
     "{names} runs again, and the daemon that was to take its place is down: first torc "
     "accept-loss, if another alarm offers it; then torc abort"},
    {Symptom::kTwoTopologies, Condition::kTopologyForked,
     "two topologies of epoch {detail}: the topology cannot change until an operator has stopped "
     "the daemons of one of them"},
    {Symptom::kForkedOnOldDisk, Condition::kTopologyForked,
     "{detail}; its topology was decided on this old disk: stop it, and start it with an empty "
     "directory, --replace, and --join to a daemon of the other topology"},
    {Symptom::kForeignCalls, Condition::kWrongCluster,
     "daemons of another cluster call this one: either it or they run on the wrong data directory, "
     "or it has an address that one of them had"},
    {Symptom::kForeignSeed, Condition::kWrongCluster,
     "this daemon is a cluster of its own, and cannot join the one at {detail}: start it with an "
     "empty data directory to join, or without --join to go on alone"},
    {Symptom::kStray, Condition::kWrongCluster, "this daemon is the only member of its cluster",
     kStrayWords},
    {Symptom::kDismissed, Condition::kNotAMember, "{detail}"},
    {Symptom::kDirectoryOfRemoved, Condition::kNotAMember,
     "this data directory is of a member that was removed or replaced since: the daemon waits "
     "until a majority of the present members answers, and of the new owners of each of its "
     "partitions. If these are lost, torc remove them with --force at one that is left"},
    {Symptom::kHandoffStuck, Condition::kNotAMember,
     "this daemon has left the cluster, but does not stop yet: it keeps writes at level sloppy, "
     "which too few members take over"},
    {Symptom::kOtherVersions, Condition::kVersionsDiffer,
     "other versions of torc than this daemon's {detail}"},
    {Symptom::kEpochUnusable, Condition::kVersionUnfit, "epoch {detail}"},
    {Symptom::kRingDiffers, Condition::kVersionUnfit,
     "the ring of epoch {detail} is not the one that its policy computes here"},
    {Symptom::kClockAhead, Condition::kClockOff,
     "this daemon's clock runs more than 10 s ahead of its peers': it refuses weak writes "
     "until it is right again",
     "the clock is too far ahead"},
    {Symptom::kClockOff, Condition::kClockOff,
     "this daemon's clock is more than 10 s {detail} the cluster's time: that alone stops no "
     "request, but the cluster bears one wrong clock less"},
    {Symptom::kClockAbsurd, Condition::kClockOff,
     "the clock of {names} is more than a century ahead: its messages are ignored"},
    {Symptom::kNoTime, Condition::kTimeUnknown, kNoClocksWords, kNoClocksWords},
    {Symptom::kClocksDiffer, Condition::kTimeUnknown, kClocksDifferWords},
    {Symptom::kFloorAhead, Condition::kTimeUnknown,
     "the cluster's time was ahead, or most clocks are behind now: keys that expire at a given "
     "time end up to {detail} min early"},
    {Symptom::kTimeouts, Condition::kRequestsTimeOut,
     "requests through this daemon keep timing out: do members stall, do links lose packets, or do "
     "clients ask for too much?"},
    {Symptom::kOnlyTimeouts, Condition::kRequestsTimeOut, "none is served",
     "the last requests through this daemon have all timed out"},
    {Symptom::kTooManyClients, Condition::kClientsFull, kClientsRefused, kClientsRefused},
    {Symptom::kCertificateDates, Condition::kCertificateInvalid, "{detail}"},
    {Symptom::kLacksUsers, Condition::kUsersDiffer,
     "this daemon serves no clients, since it runs without --users, unlike {names}"},
    {Symptom::kOtherUsers, Condition::kUsersDiffer,
     "the users of this daemon differ from those of {names}"},
    {Symptom::kStartFilesWrong, Condition::kNextStartFails,
     "the next start of this daemon would fail: {detail} (torcd --check, with the flags of this "
     "daemon, names every problem)"},
}};

constexpr bool is_in_order(const auto& rows, auto key) {
  for (size_t i = 0; i < rows.size(); ++i) {
    if (static_cast<size_t>(rows[i].*key) != i) return false;
  }
  return true;
}
static_assert(is_in_order(kConditionRows, &ConditionRow::condition));
static_assert(is_in_order(kSymptomRows, &SymptomRow::symptom));

// In one pass, since a value may itself look like a placeholder.
std::string filled(std::string_view pattern,
                   std::initializer_list<std::pair<std::string_view, std::string_view>> values) {
  std::string text;
  while (!pattern.empty()) {
    const auto* const value = std::ranges::find_if(
        values, [&](const auto& one) { return pattern.starts_with(one.first); });
    const bool is_placeholder = value != values.end();
    text += is_placeholder ? value->second : pattern.substr(0, 1);
    pattern.remove_prefix(is_placeholder ? value->first.size() : 1);
  }
  return text;
}

}  // namespace

std::string_view to_string(Severity severity) {
  switch (severity) {
    case Severity::kNotice:
      return "notice";
    case Severity::kWarning:
      return "warning";
    case Severity::kCritical:
      break;
  }
  return "critical";
}

std::span<const ConditionRow> condition_rows() {
  return kConditionRows;
}

const ConditionRow& row_of(Condition condition) {
  return kConditionRows[std::to_underlying(condition)];
}

const ConditionRow& row_of(std::string_view id) {
  const auto* const row = std::ranges::find(kConditionRows, id, &ConditionRow::id);
  return row != kConditionRows.end() ? *row : row_of(Condition::kOther);
}

const SymptomRow& row_of(Symptom symptom) {
  return kSymptomRows[std::to_underlying(symptom)];
}

std::string sentence_of(Symptom symptom, const Facts& facts) {
  return filled(row_of(symptom).sentence,
                {{"{names}", list_of(facts.names)}, {"{detail}", facts.detail}});
}

std::string advice_of(const ConditionRow& row, const AdviceNames& names) {
  return filled(row.advice, {{"{member}", names.member},
                             {"{names}", names.names.empty() ? names.member : names.names},
                             {"{peer}", names.peer}});
}

}  // namespace torc::node
