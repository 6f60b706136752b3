#include "daemon/node/operators/plan_shelf.h"

#include <algorithm>

namespace torc::node {
namespace {

constexpr size_t kMarkBytes = 8;  // of an id, after the '-'

}  // namespace

std::string_view maker_of(std::string_view plan_id) {
  if (plan_id.size() <= kMarkBytes + 1) return {};
  const size_t dash = plan_id.size() - kMarkBytes - 1;
  return plan_id[dash] == '-' ? plan_id.substr(0, dash) : std::string_view();
}

void PlanShelf::start() {
  runtime_.submit(storage::ReadMeta{{std::string(kName)}},
                  [this](const storage::StorageResult& result) { on_loaded(result); });
}

void PlanShelf::on_loaded(const storage::StorageResult& result) {
  loaded_ = true;
  if (!result.status.ok()) {
    runtime_.env.log(LogLevel::kError,
                     "the stored plans cannot be read: " + result.status.message());
    return;
  }
  const auto& values = std::get<storage::ReadMetaResult>(result.value).values;
  if (values.size() != 1 || !values[0] || plans_.ParseFromString(*values[0])) return;
  plans_.Clear();
  runtime_.conditions.raise(Symptom::kPlansDamaged);
}

std::string PlanShelf::add(const pb::ChangeSteps& steps, uint64_t pin, Runtime::Stored then) {
  while (plans_.plans_size() >= kPlansMax) plans_.mutable_plans()->DeleteSubrange(0, 1);
  std::string id;
  do {
    const std::string digits = NodeId{runtime_.env.random()}.to_string();
    id = cluster_.name_of(cluster_.self) + "-" + digits.substr(digits.size() - kMarkBytes);
  } while (find(id) != nullptr);
  pb::Plan& plan = *plans_.add_plans();
  plan.set_id(id);
  if (time_.is_sure()) plan.set_made_ms(time_.best_time_ms());
  *plan.mutable_steps() = steps;
  plan.set_pin(pin);
  store(std::move(then));
  return id;
}

const pb::Plan* PlanShelf::find(const std::string& id) const {
  const auto at = std::ranges::find(plans_.plans(), id, &pb::Plan::id);
  if (at == plans_.plans().end()) return nullptr;
  const bool is_old = at->made_ms() != 0 && time_.best_time_ms() - at->made_ms() > kPlanAgeMsMax;
  return is_old && time_.is_sure() ? nullptr : &*at;  // its own clock may be days ahead
}

void PlanShelf::remove(const std::string& id) {
  const auto at = std::ranges::find(plans_.plans(), id, &pb::Plan::id);
  if (at == plans_.plans().end()) return;
  plans_.mutable_plans()->erase(at);
  store({});  // if that fails, the plan expires
}

void PlanShelf::store(Runtime::Stored then) {
  runtime_.submit(storage::WriteMeta{{{std::string(kName), plans_.SerializeAsString()}}},
                  std::move(then));
}

}  // namespace torc::node
