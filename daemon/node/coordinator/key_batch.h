// KeyBatch: a batch whose commands each use one key. They all use the same key, or they are the
// pipeline of one connection. Rows stand in the order of their first commands, so trouble on one
// key can be met by cutting the pipeline there.
#pragma once

#include <cstdint>
#include <vector>

#include "daemon/node/coordinator/batch.h"

namespace torc::node {

class KeyBatch : public Batch {
 public:
  using Batch::Batch;

  void cut(size_t size) override;
  void on_setback(Row& row, News news) override;

 protected:
  // Adds a row for each key, which asks the owners for so much of the record.
  void add_rows(storage::Wanted wanted);
  void on_base(Row& row) override;
  size_t needed_room_of(const Row& row) override;

  // Cuts a pipeline before the row's key, and returns false. If that is the first key, it cuts the
  // pipeline behind it, and returns true: the commands that are left all use this row.
  bool isolate(const Row& row);
  // Of a pipeline, only the commands on the first key are carried over.
  void carry_over(Mode next_mode) override;
  // Returns how many of the first commands have run. In a pipeline, the first command that cannot
  // run yet and those behind it return to their session here.
  size_t return_obstructed();

  // ---- Store. Each row ends by itself, so these three functions need begin_storing() first.

  void begin_storing();
  void answer_row(Row& row);
  void fail_row(Row& row, const ErrorReply& error);
  // Moves the commands of a refused store into a new batch, which finds out what became of it.
  void retry_store(Row& row);

 private:
  static constexpr uint32_t kNoCommand = UINT32_MAX;

  void on_timer_in_queue() override;
  void go_on_without_overdue() override;
  void check_slow_keys() override;
  size_t keys_of_commands() const;
  void leave(Row& row);
  template <typename Visit>
  void for_each_on(const Row& row, Visit visit) const {
    for (uint32_t i = next_on_key_[commands.size() + rounds_.index_of(row)]; i != kNoCommand;
         i = next_on_key_[i]) {
      visit(i);
    }
  }

  // The commands of each key form a linked list. For each command this has the next one, and behind
  // these, for each row, its first one.
  std::vector<uint32_t> next_on_key_;
  Instant first_base_at_ = kNever;
};

}  // namespace torc::node
