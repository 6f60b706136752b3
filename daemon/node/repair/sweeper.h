// Sweeper: finishes what coordinators have left in the partitions whose first living owner this
// daemon is: intents, decisions, and the pages of collections that are gone. It learns of them from
// the digests that are read anyway. Driven by its timer.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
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
  void note(uint32_t partition, const storage::Leftovers& found);
  void on_deadline(uint64_t cookie) override;
  void on_storage_done(uint64_t cookie, storage::StorageResult& result) override;

 private:
  using Then = std::function<void(const GetReply&)>;

  void look_later();
  void sweep_next();
  void finish_decision(const std::string& key);
  void check_generation(Command::Settling how);
  void delete_pages(uint64_t from, std::optional<std::string> after = {});
  // `then` follows only without an error.
  void run(Command command, Then then = {});
  // Runs them all, and then `then`, unless one has failed.
  void run_all(std::vector<Command> commands, std::function<void()> then);
  void go_on();

  Runtime& runtime_;
  const ClusterState& cluster_;
  Coordinator& coordinator_;
  std::map<uint32_t, storage::Leftovers> found_;  // by partition
  bool is_due_ = false;                           // its timer is set, or a pass runs

  // Of the pass, which takes one leftover after the other.
  uint32_t partition_ = 0;
  std::optional<std::string> leftover_;
  storage::Generation generation_;
  bool has_failed_ = false;
  size_t running_ = 0;
  std::vector<Command> waiting_;
  std::function<void()> then_;
};

}  // namespace torc::node
