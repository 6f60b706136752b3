// What an AtomicRound does with the commands of a bundle.
#include <algorithm>
#include <utility>

#include "daemon/node/atomic/atomic_round.h"

namespace torc::node {
namespace {

// Of the outcomes in one reply, beside the largest one, so that it fits a frame (frame.h). The
// commands behind those wait for the next bundle.
constexpr size_t kOutcomeBytesTarget = 256 * 1024;
// A write after a WATCH can have a version this much before it: a daemon that restarts skips 4 s.
constexpr int64_t kClockLagMs = 10'000;

// Whether it has written to the key, be it the value that was there.
bool has_written(const pb::AtomicCommand& command, const pb::AtomicOutcome& outcome) {
  for (int i = 0; i < outcome.steps_size(); ++i) {
    const pb::AtomicStep::Kind kind = command.steps(i).kind();
    const pb::StepOutcome& step = outcome.steps(i);
    if (kind == pb::AtomicStep::GET || !step.is_done()) continue;
    if (kind != pb::AtomicStep::DELETE || step.existed()) return true;
  }
  return false;
}

// The records from `first` to `newest` all hold the last write. Without `first`, that is unknown:
// it may have been purged, at or below `purged` (HLC).
bool is_as_watched(const pb::AtomicCommand& command, const AtomicState& state,
                   const storage::Version& first, const storage::Version& newest, uint64_t purged) {
  const storage::Version watched{command.watched_hlc(), NodeId{command.watched_node()}};
  if (watched && !first && watched.hlc <= purged) return false;
  const uint64_t since = command.watched_at();
  if (since != 0 && !first && since <= purged + storage::Hlc::from_ms(kClockLagMs)) return false;
  if (watched < first || watched > newest || (command.had_value() && !state.value)) return false;
  return !command.has_watched_expiry() || command.watched_expiry() == state.expires_at_ms;
}

}  // namespace

using storage::RecordView;

bool AtomicRound::run(Bundle& bundle, const AtomicLog& log, AtomicState& state,
                      AtomicLog::LastWrite& last, uint64_t now_ms) {
  pb::AtomicReply& reply = bundle.reply;
  const auto& commands = bundle.commands.commands();
  const bool is_read = std::ranges::all_of(commands, only_reads);
  // The round has begun again, and its earlier write has taken effect: the reply still holds.
  if (log.is_cut_from(bundle.from, bundle.commands.id(), bundle.attempt)) return false;
  bundle.attempt = 0;
  reply.Clear();
  reply.set_is_final(true);
  reply.set_now_ms(now_ms);
  reply.set_record_bytes(static_cast<uint32_t>(work_.lead->record.size()));
  switch (!is_read && context().keeps(Rule::kFindInLog)
              ? log.find(bundle.from, bundle.commands.id(), *reply.mutable_outcomes())
              : AtomicLog::Found::kNothing) {
    case AtomicLog::Found::kOutcomes:
      return false;
    case AtomicLog::Found::kUnknown:
      reply.set_result(pb::AtomicReply::UNKNOWN);
      reply.set_why("it was too long ago, or its answer is lost");
      return false;
    case AtomicLog::Found::kNothing:
      break;
  }
  bool is_written = false;
  const storage::Version version = RecordView::parse(work_.lead->record)->version;
  size_t bytes = 0;
  for (const pb::AtomicCommand& command : commands) {
    if (bytes > kOutcomeBytesTarget) break;
    pb::AtomicOutcome& outcome = *reply.add_outcomes();
    const storage::Version kept{command.kept_hlc(), NodeId{command.kept_node()}};
    const bool is_late = kept && last.made >= kept;
    if (command.is_watched() &&
        !is_as_watched(command, state, last.stored, version, work_.lead->purged)) {
      outcome.set_is_changed(true);
    } else if (is_late || log.has_plain(bundle.from, command)) {
      outcome.add_steps()->set_is_done(true);
      const bool has_removed = !is_late && command.expiry_of() == 0 && log.has_plain_removed();
      outcome.mutable_steps(0)->set_existed(has_removed);
    } else {
      outcome = apply(command, state, now_ms, static_cast<uint64_t>(context().guess_margin_ms));
      if (only_reads(command) && last.stored != kThisRound && version != storage::kNeverWritten) {
        outcome.set_hlc(version.hlc);
        outcome.set_node(version.node.value);
      }
      if (kept || has_written(command, outcome)) {
        is_written = true;
        last = {kThisRound, kept ? kept : kThisRound};
      }
    }
    bytes += outcome.ByteSizeLong();
  }
  if (is_written) return true;
  if (is_read) return false;
  // That nothing has changed must be written down if another sending, or an earlier attempt of this
  // round, could yet change something.
  const bool is_noted = may_be_done_ || bundle.commands.is_repeated() || bundle.has_rewrite();
  reply.set_is_final(is_noted);
  return is_noted;
}

}  // namespace torc::node
