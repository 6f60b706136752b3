#include "daemon/node/coordinator/read.h"

#include <algorithm>
#include <utility>

namespace torc::node {

Read::Read(Coordinator& coordinator, std::vector<Command> first_commands, Attempts earlier)
    : KeyBatch(coordinator, std::move(first_commands), Mode::kRead, std::move(earlier)) {
  // Each read has a row of its own, even if another one reads the same key.
  for (uint32_t i = 0; i < commands.size(); ++i) commands[i].row = i;
}

Task<> Read::go() {
  prepare_rows();
  while (!commands.empty()) {
    co_await ask();
    if (commands.empty()) break;
    cut_behind_snapshot();
    if (co_await run(commands) && are_rows_ready()) {
      cut(return_obstructed());
      answer_all();
    }
  }
}

void Read::prepare_rows() {
  const Command& first = commands.front();
  const auto* const steps = first.as<StepsRequest>();
  set_terms(Ballot::kNone, first.level(), steps != nullptr && !steps->is_single_read);
  add_rows(storage::Wanted::kWhole);
  for (const Command& command : commands) {
    if (const auto* const get = command.as<RecordRequest>()) {
      Row& row = rows_[command.row];
      row.payer = get->bytes_max != 0 ? Row::Payer::kClient : Row::Payer::kNobody;
      row.room = get->bytes_max;
    }
  }
  if (rows_.size() > 1) reader_.begin_snapshot();
}

News Read::judge(Row& row) {
  const size_t value_bytes_max =
      row.payer == Row::Payer::kClient
          ? commands[rounds_.index_of(row)].as<RecordRequest>()->bytes_max
          : SIZE_MAX;
  return reader_.judge(row, key_of(row), value_bytes_max);
}

// The first read that is not steady still counts: it is ordered after the snapshot.
void Read::cut_behind_snapshot() {
  const auto unsteady = std::ranges::find(rows_, false, &Row::is_steady);
  if (unsteady != rows_.end()) cut(rounds_.index_of(*unsteady) + 1);
}

}  // namespace torc::node
