#include "daemon/node/coordinator/write.h"

#include <algorithm>
#include <cassert>

#include "daemon/node/coordinator/coordinator.h"
#include "daemon/node/coordinator/earlier_store.h"

namespace torc::node {

Task<> Write::go() {
  prepare_rows();
  while (!commands.empty()) {
    co_await ask();
    if (commands.empty()) break;
    if (proposer_.has_unsettled_keys()) {
      co_await proposer_.settle(coordinator_.recovery());
    } else {
      gather();
      if (co_await run(due_commands()) && is_run_ready()) co_await store();
    }
  }
}

// ---- Ask

void Write::prepare_rows() {
  set_terms(Ballot::kPromised, commands.front().level(), true);
  add_rows(storage::Wanted::kIfTyped);
  for (const Command& command : commands) {
    Row& row = rows_[command.row];
    row.wanted = std::max(row.wanted, wanted_by(command));
  }
  if (rows_.size() > 1) {
    rounds_.terms.holds = true;
    rounds_.terms.lease = kLeaseMax;
  }
}

storage::Wanted Write::wanted_by(const Command& command) const {
  // A blind write needs the old record only for a retry, or for its keyspace notifications.
  if (command.is_blind() && attempts.sent.empty() && run_.notified.classes == 0)
    return storage::Wanted::kIfTyped;
  return command.as<PutRequest>() != nullptr ? storage::Wanted::kHead : storage::Wanted::kWhole;
}

bool Write::separate_from(Row& row) {
  if (!rounds_.terms.holds) return false;
  on_setback(row, News::kBusy);
  return true;
}

// ---- Run

// Commands that have queued for the key during the ask join the batch, and share its store.
void Write::gather() {
  if (rounds_.terms.holds || std::exchange(has_gathered_, true)) return;
  // Blind writes may count as just before another write, which could have ended before the
  // newcomers came.
  if (std::ranges::all_of(commands, &Command::is_blind)) return;
  // Shortly before a flush, newcomers would turn the store into a timeout. And they must not build
  // on a record that is in doubt.
  if (now() < context_.cluster.flush_expected_until || proposer_.has_doubts()) return;
  const size_t before = commands.size();
  coordinator_.gather(*this);
  for (Command& command : std::span(commands).subspan(before)) command.has_joined = true;
}

// Commands that have already taken effect do not run again. They only need their record to stay.
std::span<const Command> Write::due_commands() const {
  if (proposer_.earlier_outcomes() != nullptr) return {};
  return commands;
}

bool Write::prepare_long_run() {
  if (!rounds_.terms.holds) {
    rounds_.keep_locks();
    return true;
  }
  if (run_.need != Run::Need::kThread) return true;
  // A slow command of a pipeline is to hold up only its own key.
  if (isolate(rows_[commands[run_.outcomes.size() - 1].row])) carry_over(mode);
  return false;
}

bool Write::is_run_ready() {
  // The other keys of a pipeline may be stored already, so its retry cannot put off any command.
  if (attempts.hold != 0 && run_.need == Run::Need::kNothing &&
      proposer_.earlier_outcomes() == nullptr &&
      (run_.outcomes.size() < commands.size() ||
       std::ranges::any_of(run_.outcomes, &Outcome::is_obstructed))) {
    fail(passed_pipeline_error());
    return false;
  }
  return are_rows_ready() && proposer_.is_admitted();
}

// ---- Store

Task<> Write::store() {
  // No two stores have the same ballot.
  assert(attempts.sent.empty() || attempts.sent.back().ballot < rows_.front().ballot.hlc);
  if (const auto* const earlier = proposer_.earlier_outcomes()) run_.outcomes = *earlier;
  cut_behind_run();
  if (!commands.empty()) {
    // All keys are held now, so this is the moment at which a pipeline takes effect.
    begin_storing();
    rounds_.terms.is_ordered |= holds_several_keys();
    co_await rounds_.each([this](Row& row) { send(row); },
                          [this](Row& row, News news) { on_stored(row, news); });
  }
  drop_commands();
}

void Write::cut_behind_run() {
  size_t size = return_obstructed();
  if (!rounds_.terms.holds && run_.keys.front().record.empty()) {
    // Without a store, nothing shows that the record still stood when the newcomers came.
    while (size > 0 && commands[size - 1].has_joined) --size;
  }
  cut(size);
}

void Write::send(Row& row) {
  KeyRun& key = key_of(row);
  assert(row.is_asked && (!key.has_effect || proposer_.earlier_outcomes() == nullptr));
  if (key.record.empty()) {
    if (!holds_several_keys()) return finish(row);
    // A key that the pipeline leaves as it is only needs its promise to stand.
    return rounds_.store(row, {.ballot = row.ballot.hlc, .verb = Verb::kCheck, .passes_flush = 1});
  }
  runtime_.metrics.read_repairs += !key.has_effect && rounds_.terms.heal == nullptr;
  // A command that has joined after the ask may have come after a flush, so it must not pass one.
  rounds_.store(row,
                {.alive_until = key.alive_until,
                 .verb = key.has_effect && !key.only_expires ? Verb::kStore : Verb::kRewrite,
                 .passes_flush = !commands.back().has_joined},
                std::move(key.record));
}

void Write::on_stored(Row& row, News news) {
  if (news == News::kRefused) return retry_store(row);
  if (news == News::kFailed) return fail_row(row, *row.error);
  // A large value can outlast the time for which readers doubt an owner that has restarted. All
  // holders must then take the store, to show that they have kept the hold.
  if (const ReplicaSet doubted = row.promised & ~row.round.answered;
      doubted != 0 && rounds_.terms.holds && runtime_.keeps(Rule::kDoubtRestarted) &&
      now() - rounds_.began > request_timeout(*context_.cluster.view)) {
    if ((doubted & row.round.awaited()) == 0) fail_row(row, passed_pipeline_error());
    return;
  }
  // Without a checkpoint now, each read would fetch a large root until the next write.
  if (key_of(row).needs_checkpoint) context_.run(rewrite(row.key), [](Reply&) {});
  finish(row);
}

}  // namespace torc::node
