// Write: the commands that wait for one key, or a pipeline on several keys, in the three steps ask,
// run and store. A pipeline makes its locks holds, and stores nothing before it holds all its keys.
// A command is answered once a majority has stored its key.
#pragma once

#include <utility>

#include "daemon/node/coordinator/key_batch.h"
#include "daemon/node/coordinator/proposer.h"

namespace torc::node {

class Write : public KeyBatch {
 public:
  Write(Coordinator& coordinator, std::vector<Command> first_commands, Attempts earlier)
      : KeyBatch(coordinator, std::move(first_commands), Mode::kWrite, std::move(earlier)) {}

  // A write-back must pass the queue, since the first batch there is waiting for it.
  bool waits_in_queues() const override { return !commands.front().is_write_back; }
  bool separate_from(Row& row) override;

 protected:
  // Called when the row's record is stored, or needs no store.
  virtual void finish(Row& row) { answer_row(row); }

 private:
  Task<> go() override;
  void prepare_rows();
  storage::Wanted wanted_by(const Command& command) const;
  News judge(Row& row) override { return proposer_.judge(row, false); }
  void gather();
  std::span<const Command> due_commands() const;
  bool prepare_long_run() override;
  bool is_run_ready();
  void cut_behind_run();
  Task<> store();
  void send(Row& row);
  void on_stored(Row& row, News news);
  bool holds_several_keys() const { return rounds_.terms.holds && rows_.size() > 1; }

  Proposer proposer_{*this, context_, rounds_, run_};
  bool has_gathered_ = false;
};

}  // namespace torc::node
