#include "daemon/node/coordinator/probe.h"

#include <algorithm>

#include "storage/transactions/intent.h"

namespace torc::node {

Task<> Probe::go() {
  set_terms(Ballot::kPromised, {}, true);
  add_rows(storage::Wanted::kHead);
  co_await ask();
  if (commands.empty()) co_return;
  begin_storing();
  co_await rounds_.each([this](Row& row) { send(row); },
                        [this](Row& row, News news) { on_stored(row, news); });
  drop_commands();
}

News Probe::judge(Row& row) {
  const Copy* const newest = proposer_.find_newest(row);
  if (newest == nullptr) return News::kNone;
  const Copy* const hidden = proposer_.hidden_intent(row, newest->view());
  if (hidden == nullptr) {
    look_for_intent(row, *newest);
  } else if (!rounds_.hears_others(row)) {
    look_for_intent(row, *hidden);
  }
  return News::kNone;  // A probe runs no commands, so it needs no base.
}

// Closes the row, unless it has to fetch the intent's value first.
void Probe::look_for_intent(Row& row, const Copy& copy) {
  const std::string& decision = commands.front().as<ProbeRequest>()->decision;
  storage::RecordView record = copy.view();
  const bool is_locked = !record.lock.empty();
  const bool has_intent = is_locked && storage::decision_key_of(record) == decision;
  if (has_intent && !rounds_.is_enough(row, copy.stored_by) && runtime_.keeps(Rule::kFenceEach)) {
    if (!copy.is_whole()) return rounds_.fetch(row, copy);
    record.version = {row.ballot.hlc, {}};
    key_of(row).record = storage::encode(record);
  }
  const bool is_found =
      has_intent || (is_locked && std::ranges::contains(storage::proofs_of(record), decision));
  run_.outcomes = {{IntegerReply{is_found ? 1 : 0}}};
  rounds_.close(row);
}

void Probe::send(Row& row) {
  std::string& intent = key_of(row).record;
  if (intent.empty()) return answer_row(row);
  ++runtime_.metrics.read_repairs;
  rounds_.store(row, {.alive_until = 0, .verb = Verb::kRewrite, .passes_flush = 1},
                std::move(intent));
}

void Probe::on_stored(Row& row, News news) {
  if (news == News::kRefused) {
    retry_store(row);
  } else if (news == News::kFailed) {
    fail_row(row, *row.error);
  } else {
    answer_row(row);
  }
}

}  // namespace torc::node
