// Limits: keeps each database within its limit (README.md). It passes the keys that this member
// stores on to the SizeBoard and the Evictor, and gives these their turns. While no database has a
// limit it has no timer and no memory, and is told of no key. Driven by its Node.
#pragma once

#include <chrono>
#include <cstdint>
#include <set>
#include <string_view>

#include "daemon/node/base/runtime/await.h"
#include "daemon/node/limits/evictor.h"
#include "daemon/node/replica/replica.h"

namespace torc::node {

class Limits {
 public:
  static constexpr Duration kTick = std::chrono::milliseconds(250);

  Limits(Runtime& runtime, ClusterState& cluster, const DiskState& disk, const ExpiryClock& expiry,
         Replica& replica, Coordinator& coordinator);

  // `before` is null for the first view.
  void on_view_changed(const ClusterView* before);
  void on_message(const pb::Envelope& message);
  // Called when records have come by another way than the Replica.
  void read_all_again() { next_pass_ = {}; }
  // Called when the daemon drains. Other owners then tend its partitions.
  void stop() { is_stopped_ = true; }

 private:
  // A pass over the store corrects what the stores have not told. After each one, it rests for at
  // least the first time, and for so many times as long as the pass has taken.
  static constexpr Duration kPassRestMin = std::chrono::minutes(1);
  static constexpr int kPassRestFactor = 100;

  bool is_able() const;
  void on_record(uint32_t partition, std::string_view key, const storage::RecordView& record);
  void note(SizedKey key, bool is_listed);
  void tick_now();
  Task<> run();
  void tick();
  Task<> list_partitions();
  Task<> list(uint32_t partition);

  Runtime& runtime_;
  ClusterState& cluster_;
  const DiskState& disk_;
  const ExpiryClock& expiry_;
  Replica& replica_;
  Timer timer_{runtime_};
  SizeBoard board_{runtime_, cluster_, disk_};
  RecentReads reads_{runtime_, cluster_};
  Evictor evictor_;
  std::set<uint32_t> unlisted_;
  Instant next_tick_{};
  Instant next_pass_{};  // It is kNever during a pass.
  Instant pass_began_{};
  bool is_ready_ = false;  // A pass has ended since the last database got its limit.
  bool is_stopped_ = false;
  TaskGroup listing_{runtime_};
  TaskGroup running_{runtime_};  // It is empty while no database has a limit.
};

}  // namespace torc::node
