#include "daemon/node/coordinator/weak_write.h"

#include <cassert>

#include "daemon/node/coordinator/coordinator.h"

namespace torc::node {
namespace {

pb::KeptWrite take_kept_write(Row& row) {
  pb::KeptWrite write;
  write.set_partition(row.round.partition());
  write.set_key(row.key);
  write.set_record(std::move(row.record));
  return write;
}

}  // namespace

Task<> WeakWrite::go() {
  assert(commands.size() == 1);
  set_terms(Ballot::kWeak, commands.front().level(), false);
  run_.is_weak = true;
  add_rows(storage::Wanted::kIfTyped);
  while (!commands.empty()) {
    co_await ask();  // This sends nothing. It only waits for enough owners, and takes a version.
    if (commands.empty()) break;
    if (co_await run(commands) && are_rows_ready()) co_await store();
  }
}

News WeakWrite::judge(Row& row) {
  KeyRun& key = key_of(row);
  times_.fill_in(row, key);
  key.is_blind = true;
  Copy none;
  take_base(rounds_, row, key, none);
  return News::kEnough;
}

Task<> WeakWrite::store() {
  begin_storing();
  co_await rounds_.each([this](Row& row) { send(row); },
                        [this](Row& row, News news) { on_stored(row, news); });
  drop_commands();
}

void WeakWrite::send(Row& row) {
  KeyRun& key = key_of(row);
  if (key.record.empty()) return answer_row(row);
  // A retry must send the same update, so that it counts only once.
  if (auto* const causal = std::get_if<CausalPutRequest>(&commands.front().request))
    causal->sent = storage::RecordView::parse(key.record)->causal;
  runtime_.metrics.read_repairs += !key.has_effect;
  rounds_.store(row, {.alive_until = key.alive_until, .verb = Verb::kWeak}, std::move(key.record));
}

void WeakWrite::on_stored(Row& row, News news) {
  // An update keeps its version, so an owner that has refused it would do so again.
  const bool is_refused_update =
      news == News::kRefused && is_causal_update() && row.round.refused != 0;
  if (news == News::kBusy || is_refused_update) {
    attempts = {};
    carry_over(Mode::kWrite);
  } else if (news == News::kRefused) {
    retry_store(row);
  } else if (news == News::kFailed) {
    fail_row(row, *row.error);
  } else if (news == News::kLacking) {
    hand_off(row);
  } else {
    finish(row);
  }
}

// This is hinted handoff: other members keep the write for the owners that are missing, and the
// client is answered when enough of them have it.
void WeakWrite::hand_off(Row& row) {
  Command& command = commands.front();
  context_.handoff_sender.keep({command.id, command.deadline, take_kept_write(row),
                                context_.handoff_sender.fallbacks_for(row.round.partition()),
                                row.quorum.lacks(row.round.answered),
                                std::get<PutReply>(*run_.outcomes.front().reply)});
  coordinator_.on_answered(command);
  rounds_.close(row);
}

// The run has not seen the old record, so only the owners' answers tell whether there was a value.
void WeakWrite::finish(Row& row) {
  Outcome& outcome = run_.outcomes.front();
  if (row.had_value) std::get<PutReply>(*outcome.reply).existed = true;
  if (is_causal_update()) {
    if (!row.round.majority().is_met_by(row.round.answered))
      context_.handoff_sender.await_majority(row.id, row.round, take_kept_write(row));
  } else if (outcome.events && !row.had_value && !commands.front().is_blind()) {
    outcome.events->clear_events();  // The command has deleted nothing.
  }
  answer_row(row);
}

}  // namespace torc::node
