// Sweeper: finishes what coordinators have left in the partitions whose first living owner this
// daemon is: intents, decisions, the pages of collections that are gone, and the values in the log
// of a deleted causal key. It learns of them from the digests that are read anyway. Driven by its
// timer.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "daemon/node/coordinator/coordinator.h"
#include "storage/partition_digest.h"

namespace torc::node {

class Sweeper final : public Part {
 public:
  Sweeper(Runtime& runtime, const ClusterState& cluster, Coordinator& coordinator)
      : runtime_(runtime), cluster_(cluster), coordinator_(coordinator) {}

  // What the partition has held when it was last read.
  void note(uint32_t partition, storage::Leftovers found);
  void on_deadline(uint64_t cookie) override;
  void on_storage_done(uint64_t cookie, storage::StorageResult& result) override;

 private:
  struct Task {
    Command command;
    std::function<void(const GetReply&)> then{};  // only without an error
  };

  void look_later();
  void sweep_next();
  // The old ones from `leftover_` on, up to the next decision or page.
  void rewrite_keys(const storage::Leftovers& leftovers, uint64_t old);
  void finish_decision(const std::string& key);
  // All old ones of the partition together, since it is read whole to find their pages.
  void sweep_generations(const storage::Leftovers& leftovers, uint64_t old);
  void delete_pages(uint64_t from, std::optional<std::string> after = {});
  void run(Task task);
  // Runs them all, and then `then`, unless one has failed.
  void run_all(std::vector<Task> tasks, std::function<void()> then);
  void go_on();

  Runtime& runtime_;
  const ClusterState& cluster_;
  Coordinator& coordinator_;
  std::map<uint32_t, storage::Leftovers> found_;  // by partition
  bool is_due_ = false;                           // its timer is set, or a pass runs

  // Of the pass, which takes one leftover after the other.
  uint32_t partition_ = 0;
  std::optional<std::string> leftover_;
  std::vector<std::string> swept_;  // that one, or all generations
  std::set<storage::Generation> dead_;
  bool has_failed_ = false;
  size_t running_ = 0;
  std::vector<Task> waiting_;
  std::function<void()> then_;
};

}  // namespace torc::node
