#include "daemon/resp/held_bytes.h"

#include <algorithm>
#include <string>
#include <type_traits>
#include <variant>
#include <vector>

#include "daemon/node/base/node_config.h"

namespace torc::resp {
namespace {

// A request that holds memory does not compile without a function of its own.
template <typename Plain>
  requires std::is_trivially_destructible_v<Plain>
size_t held(const Plain&) {
  return 0;
}

size_t held(const std::string& text) {
  return text.size();
}
size_t held(const node::ChangeSteps::Weight& step) {
  return held(step.name);
}
size_t held(const node::ChangeSteps::Rack& step) {
  return held(step.name) + held(step.rack);
}

template <typename Item>
size_t held(const std::vector<Item>& items) {
  size_t bytes = items.size() * sizeof(Item);
  for (const Item& item : items) bytes += held(item);
  return bytes;
}

size_t held(const node::GetRequest& get) {
  return held(get.key);
}
size_t held(const node::PutRequest& put) {
  return held(put.key) + held(put.value);
}
size_t held(const node::CausalPutRequest& put) {
  return held(put.key) + held(put.context) + held(put.values);
}
size_t held(const node::AtomicRequest& atomic) {
  return atomic.held_bytes();
}
size_t held(const node::ScanRequest& scan) {
  return held(scan.pattern) + (scan.after ? held(*scan.after) : 0);
}
size_t held(const node::KeysRequest& keys) {
  return held(keys.pattern);
}
size_t held(const node::OwnersRequest& owners) {
  return held(owners.key);
}
size_t held(const node::InfoRequest& info) {
  return held(info.sections);
}
size_t held(const node::PlanRequest& plan) {
  const node::ChangeSteps& steps = plan.steps;
  return held(steps.leaves) + held(steps.removes) + held(steps.weights) + held(steps.racks);
}
size_t held(const node::CommitRequest& commit) {
  return held(commit.plan);
}
size_t held(const node::AcceptLossRequest& loss) {
  return held(loss.member);
}
size_t held(const node::BackupRequest& backup) {
  return held(backup.step.name) + held(backup.step.about);
}

}  // namespace

size_t bytes_of(const node::Request& request) {
  return std::visit([](const auto& kind) { return held(kind); }, request);
}

size_t bytes_of(const node::Reply& reply) {
  if (const auto* get = std::get_if<node::GetReply>(&reply)) return held(get->record);
  if (const auto* text = std::get_if<node::TextReply>(&reply)) return held(text->text);
  if (const auto* scan = std::get_if<node::ScanReply>(&reply)) return held(scan->keys);
  if (const auto* causal = std::get_if<node::CausalReply>(&reply)) {
    return held(causal->context) + held(causal->values);
  }
  if (const auto* atomic = std::get_if<node::AtomicReply>(&reply)) {
    return atomic->outcome.ByteSizeLong();
  }
  return 0;
}

size_t replica_bytes_of(const node::Reply& reply) {
  constexpr size_t kMax = node::kSmallBytesMax;
  // A record of many tiny siblings takes about so many times longer than one value of its size.
  constexpr size_t kSiblingsFactor = 8;
  const auto weigh = [&](size_t bytes, bool has_siblings) {
    return std::min(has_siblings ? bytes * kSiblingsFactor : bytes, kMax);
  };
  if (const auto* get = std::get_if<node::GetReply>(&reply))
    return get->is_of_leader ? kMax : weigh(get->record.size(), get->causal);
  if (const auto* put = std::get_if<node::PutReply>(&reply))
    return put->is_of_leader ? kMax : weigh(put->record_bytes, true);
  if (const auto* error = std::get_if<node::ErrorReply>(&reply))
    return error->code == node::ErrorReply::kWrongType ? kMax : 0;
  const auto* causal = std::get_if<node::CausalReply>(&reply);
  return causal != nullptr ? weigh(causal->record_bytes, causal->values.size() > 1) : 0;
}

}  // namespace torc::resp
