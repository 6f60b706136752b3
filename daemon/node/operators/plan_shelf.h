// PlanShelf: the plans made on this daemon that wait to be committed. A plan is durable before its
// id is shown. At most kPlansMax plans are kept, the newest ones, and each for a day, unless the
// time was not known when it was made. Driven by the ChangeDesk.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "daemon/node/base/proto/plan.pb.h"
#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/time_state.h"

namespace torc::node {

class PlanShelf {
 public:
  static constexpr std::string_view kName = "plans";  // durable; pb::Plans
  static constexpr int kPlansMax = 16;
  static constexpr int64_t kPlanAgeMsMax = int64_t{24} * 3600 * 1000;

  PlanShelf(Runtime& runtime, const ClusterState& cluster, const TimeState& time)
      : runtime_(runtime), cluster_(cluster), time_(time) {}

  // Loads the plans stored before a restart.
  void start();
  bool loaded() const { return loaded_; }

  // The new plan is durable when `then` is called. REQUIRES: loaded.
  std::string add(const pb::ChangeSteps& steps, uint64_t pin, Runtime::Stored then);
  // Null if there is no plan with this id, or it has expired. Valid until the next call.
  const pb::Plan* find(const std::string& id) const;
  void remove(const std::string& id);

 private:
  void on_loaded(const storage::StorageResult& result);
  void store(Runtime::Stored then);

  Runtime& runtime_;
  const ClusterState& cluster_;
  const TimeState& time_;
  bool loaded_ = false;
  pb::Plans plans_;
};

// The name of the member that made the plan with this id; empty if it is no plan id.
std::string_view maker_of(std::string_view plan_id);

}  // namespace torc::node
