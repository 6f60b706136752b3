// TransactionBatch: a batch of transactions, each of which may use several keys. Its rows are the
// keys of all of them, sorted by name. It keeps the number of these keys and the bytes of their
// records within the limits of one transaction, and of all transactions of the daemon.
#pragma once

#include <chrono>
#include <cstdint>

#include "daemon/node/coordinator/batch.h"

namespace torc::node {

class TransactionBatch : public Batch {
 public:
  // A transaction with many keys gets so much more time for each.
  static constexpr Duration kTimePerKey = std::chrono::microseconds(200);

  using Batch::Batch;
  ~TransactionBatch() override;

  bool is_transaction() const override { return true; }
  Instant runs_long_until() const override;
  void forget(Row& row) override;
  void on_setback(Row& row, News news) override;
  bool separate_from(Row& row) override;

 protected:
  // Adds rows for the keys that the transactions name or have used, and keeps the rows that it has.
  // Returns false if there are no new keys. If they are too many, the commands leave.
  bool add_new_keys();
  // Called by add_new_keys() once the rows are there.
  virtual void on_keys_added() {}
  void on_base(Row& row) override;
  // Counts the row's record with this size from now on. Returns false if it is too small to count.
  bool count_bytes(Row& row, size_t bytes);
  // Returns true if this daemon's transactions hold too much together, and this batch is not small.
  bool must_wait_for_memory() const;

  void go_on_without_overdue() override { carry_over(mode); }
  Instant deadline_of(const Command& command) const override;

  size_t large_keys_ = 0;  // These count in CoordinatorContext::transaction_keys.

 private:
  struct NewKey {
    std::string_view name;
    bool needs_value;
  };

  std::vector<NewKey> find_new_keys() const;
  // Returns false if the commands have left.
  bool reserve_keys(size_t keys, size_t name_bytes);
  void merge_in(std::span<const NewKey> new_keys);
  bool have_same_keys() const;

  void on_timer_in_queue() override;
  void check_slow_keys() override;
  Instant deadline_in_next_batch(const Command& command, Mode next_mode,
                                 const Attempts& next_attempts) const override;

  size_t read_bytes_ = 0;
  size_t needed_bytes_ = 0;  // The transactions look at so many of the bytes that were read.
  Duration more_time_{};     // The commands get this for many keys, or for large values.
};

}  // namespace torc::node
