#include "daemon/node/coordinator/read_transaction.h"

#include <algorithm>

namespace torc::node {

Task<> ReadTransaction::go() {
  set_terms(Ballot::kNone, commands.front().level(), true);
  add_new_keys();
  if (commands.empty()) co_return;
  reader_.begin_snapshot();
  watch_deadlines();
  while (!commands.empty()) {
    co_await ask();
    if (commands.empty()) break;
    if (std::exchange(has_changed_, false) && runtime_.keeps(Rule::kReadTwice)) {
      read_again();
      continue;
    }
    run_.take_one_time(context_.expiry.now_ms());
    if (co_await run(commands) && are_rows_ready()) {
      cut(run_.outcomes.size());
      answer_all();
    }
  }
}

void ReadTransaction::on_base(Row& row) {
  const KeyRun& key = key_of(row);
  // A key that is absent twice may have been written and flushed in between.
  const storage::Version version = std::max(key.base.view().version, {key.flush, {}});
  const bool is_same = std::exchange(row.seen, version) == version && failed_reads_ > 0;
  has_changed_ |= !row.is_steady && !is_same;
  TransactionBatch::on_base(row);
}

void ReadTransaction::read_again() {
  constexpr uint32_t kReadsMax = 3;
  for (Row& row : rows_) forget(row);
  reader_.begin_snapshot();
  if (++failed_reads_ == kReadsMax) carry_over(Mode::kWrite);
}

}  // namespace torc::node
