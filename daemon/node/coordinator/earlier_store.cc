#include "daemon/node/coordinator/earlier_store.h"

#include <algorithm>

#include "daemon/node/base/shared/key_log.h"

namespace torc::node {
namespace {

// Returns true if no other command can have used the key between a pipeline's hold and this retry.
// Such a command could have seen later commands of the pipeline without the ones on this key.
bool has_hold_stood(const Retry& retry, bool is_in_log, bool is_overwritten) {
  const Attempts& attempts = retry.attempts;
  const Round& round = retry.row.round;
  const Quorum majority = round.majority().of_old();
  // If a majority has taken the store while its hold stood, every later command has come after it.
  if ((is_in_log || is_overwritten) && majority.is_met_by(round.set_of(attempts.keepers)))
    return true;
  const ReplicaSet holders = round.set_of(attempts.holders);
  const storage::Version version = retry.base.version;
  const bool is_passed = !is_in_log && version.hlc >= attempts.hold &&
                         version != storage::Version{attempts.hold, retry.self};
  // Holders that have all restarted let reads pass, and reads leave no trace.
  const bool is_lost = (holders & round.answered & ~retry.row.heard.restarted) == 0;
  return !is_passed && !is_lost && majority.is_met_by(holders);
}

}  // namespace

std::expected<const std::vector<Outcome>*, ErrorReply> find_earlier_store(const Retry& retry) {
  const Attempts& attempts = retry.attempts;
  const std::vector<Attempts::SentStore>& sent = attempts.sent;
  const bool are_blind = std::ranges::all_of(retry.commands, &Command::is_blind);
  // A flush has removed the log with the record. Blind writes count as just before the flush.
  if (attempts.flush != retry.flush && retry.rules.keeps(Rule::kUnknownAfterFlush)) {
    if (attempts.hold == 0 && are_blind) return &sent.front().outcomes;
    return std::unexpected(ErrorReply{ErrorReply::kTimeout, "the database was flushed meanwhile"});
  }

  const KeyLog log = KeyLog::of(retry.base, retry.row.heard.purge_fence_highest);
  const uint64_t own = log.last_of(retry.writer);
  const auto found = std::ranges::find_if(sent, [&](const Attempts::SentStore& store) {
    return store.ballot == own || store.ballot == log.base;
  });
  const bool is_in_log = found != sent.end();
  const bool is_overwritten = !sent.empty() && log.base >= sent.front().ballot && are_blind;
  if (attempts.hold != 0 && retry.rules.keeps(Rule::kRetryUnderHold) &&
      !has_hold_stood(retry, is_in_log, is_overwritten)) {
    return std::unexpected(passed_pipeline_error());
  }

  if (sent.empty()) return nullptr;
  if (is_in_log) return retry.rules.keeps(Rule::kFindInLog) ? &found->outcomes : nullptr;
  // Stored or not, blind writes count as just before the write that has replaced them, where nobody
  // could see them.
  if (is_overwritten) return retry.rules.keeps(Rule::kFindBase) ? &sent.front().outcomes : nullptr;
  if (std::max({log.base, log.forgotten, own}) >= sent.front().ballot &&
      retry.rules.keeps(Rule::kUnknownAfterSet)) {
    return std::unexpected(ErrorReply{ErrorReply::kTimeout, "the key was overwritten meanwhile"});
  }
  return nullptr;
}

}  // namespace torc::node
