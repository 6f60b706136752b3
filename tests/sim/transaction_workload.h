// TransactionWorkload: clients of transactions over several keys, each request through a random
// daemon. They
//   move amounts between accounts, and audit that the sum stays 0, also in backups,
//   which must have all transfers that were acknowledged;
//   append to lists and read them, also by commands on one key and by scripts, and rename and copy
//   them (AppendHistory);
//   send such commands in pipelines, and set a flag behind a value, which must keep their order;
//   keep a key that is about to expire, which must not return once a read has missed it.
// Driven by the cluster's event queue.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/append_history.h"
#include "tests/sim/calls.h"
#include "tests/sim/cluster.h"
#include "tests/sim/pipelines.h"

namespace torc::sim {

struct TransactionFigures {
  uint64_t done = 0;
  uint64_t refused = 0;  // or of unknown outcome
  PipelineFigures pipelines{};

  void add(const TransactionFigures& other) {
    done += other.done;
    refused += other.refused;
    pipelines.add(other.pipelines);
  }
};

class TransactionWorkload {
 public:
  TransactionWorkload(Cluster& cluster, size_t clients, Random random)
      : cluster_(cluster), clients_(clients), random_(random) {}

  void start();
  void stop() { is_stopped_ = true; }
  size_t requests_running() const { return running_; }
  // Audits, and reads every list, at node i.
  void read_all(size_t i);
  // REQUIRES: no request runs, and read_all() was the last.
  void check();

  Words keys() const;
  const TransactionFigures& figures() const { return figures_; }

 private:
  static constexpr const char* kCallScript = "return redis.call(unpack(ARGV))";
  static constexpr size_t kAccounts = 5;
  static constexpr size_t kListsAtOnce = 4;
  static constexpr uint64_t kAppendsPerList = 16;  // about; then another takes its place

  struct Lease {
    std::string key;
    bool is_written = false;
    bool was_missed = false;
  };
  // Null: the outcome is unknown, or `is_refused`.
  using Then = std::function<void(const node::Reply* reply, bool is_refused)>;

  void think();
  void send(size_t i, node::Request request, Then then);
  void fail(const std::string& words) {
    cluster_.verdict().fail(Outcome::kWrong, "transactions: " + words);
  }

  static Words accounts();
  void transfer(size_t i);
  void audit(size_t i);
  void audit_backup();
  std::string some_list();
  // A command, whose key it adds, or a script that does not declare it.
  pb::Step list_step(const AppendHistory::Step& step, Words& keys);
  void add_detour(const std::string& key, Words& keys, std::vector<pb::Step>& steps);
  Words list_in(const node::Reply& reply, size_t step);
  void append_and_read(size_t i);
  void read_list(size_t i, const std::string& key);
  void use_lease(size_t i);

  SessionShape some_session_shape();
  void send_pipeline(size_t i, std::vector<Pipelines::Command> commands, Pipelines::Then then);
  Pipelines::Command list_command(const AppendHistory::Step& step, bool is_transaction);
  void append_in_pipeline(size_t i);
  void set_flag(size_t i);
  void read_flag(size_t i);

  Cluster& cluster_;
  const size_t clients_;
  Random random_;
  AppendHistory history_;
  uint64_t appends_ = 0;
  int64_t counted_transfers_ = 0;  // that were acknowledged
  std::deque<Lease> leases_;
  int64_t last_flag_ = 0;
  bool is_flag_busy_ = false;
  std::set<int64_t> flags_set_;
  std::set<int64_t> flags_without_job_;
  TransactionFigures figures_;
  Pipelines pipelines_{cluster_, history_, figures_.pipelines};
  size_t running_ = 0;
  bool is_stopped_ = false;
};

}  // namespace torc::sim
