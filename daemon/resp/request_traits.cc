#include "daemon/resp/request_traits.h"

#include <algorithm>
#include <variant>
#include <vector>

#include "daemon/node/base/interface/node_config.h"
#include "daemon/node/values/script_record.h"

namespace torc::resp {
namespace {

using node::is_one_of;

size_t bytes_of_all(const std::vector<std::string>& texts) {
  size_t bytes = texts.size() * sizeof(std::string);
  for (const std::string& text : texts) bytes += text.size();
  return bytes;
}

}  // namespace

bool returns_value(const node::Request& request) {
  const pb::StepList* const command = node::command_of(request);
  if (command == nullptr) return std::holds_alternative<node::RecordRequest>(request);
  return std::ranges::any_of(command->steps(), &pb::Step::wants_value);
}

Need need_of(const node::Request& request, Budget& budget) {
  constexpr size_t kListBytes = 128 << 10;  // of members, or of keys
  constexpr size_t kRingBytes = 1 << 20;
  if (is_one_of<node::ScanRequest, node::KeysRequest, node::RandomKeyRequest>(request))
    return {&budget.scans, kListBytes};
  // One can take a tenth of a second at a stretch.
  if (is_one_of<node::PlanRequest>(request)) return {&budget.reports, budget.reports.limit()};
  if (const auto* const clients = std::get_if<node::ClientsRequest>(&request);
      clients != nullptr && clients->order.verb() == pb::ClientsOrder::LIST) {
    return {&budget.surveys, budget.surveys.limit()};
  }
  const auto* const script = std::get_if<node::ScriptRequest>(&request);
  using enum node::ScriptRequest::Verb;
  if (script != nullptr &&
      (script->verb == kList || script->verb == kListLibraries || script->verb == kDumpLibraries))
    return {&budget.reports, budget.reports.limit()};
  if (script != nullptr && script->verb == kShow) return {&budget.reports, node::kScriptBytesMax};
  if (is_one_of<node::RingRequest>(request)) return {&budget.reports, kRingBytes};
  const auto* const migration = std::get_if<node::MigrationRequest>(&request);
  if (is_one_of<node::StatusRequest, node::HotKeysRequest, node::TopicsRequest>(request) ||
      (migration != nullptr && migration->is_question())) {
    return {&budget.reports, kListBytes};
  }
  const auto* const autopilot = std::get_if<node::AutopilotRequest>(&request);
  if (is_one_of<node::InfoRequest, node::SizeRequest, node::CommitRequest>(request) ||
      (autopilot != nullptr && autopilot->is_question())) {
    return {&budget.reports, node::kSmallBytesMax};
  }
  return {};
}

bool may_share(const node::Request& first, const node::Request& next) {
  if (const auto* const get = std::get_if<node::RecordRequest>(&first)) {
    const auto* const other = std::get_if<node::RecordRequest>(&next);
    return other != nullptr && other->key == get->key && other->level == get->level &&
           other->wanted == get->wanted && other->chain.is_tracked == get->chain.is_tracked;
  }
  const auto* const put = std::get_if<node::PutRequest>(&first);
  const auto* const other = std::get_if<node::PutRequest>(&next);
  return put != nullptr && other != nullptr && put->collapses_into(*other);
}

size_t bytes_of(const node::Reply& reply) {
  if (const auto* get = std::get_if<node::RecordReply>(&reply)) return get->record.size();
  if (const auto* text = std::get_if<node::TextReply>(&reply)) return text->text.size();
  if (const auto* subscribed = std::get_if<node::SubscribeReply>(&reply))
    return subscribed->text.size();
  if (const auto* scan = std::get_if<node::ScanReply>(&reply)) return bytes_of_all(scan->keys);
  if (const auto* causal = std::get_if<node::CausalReply>(&reply))
    return causal->context.size() + bytes_of_all(causal->values);
  if (const auto* done = std::get_if<node::StepsReply>(&reply)) return done->outcome.ByteSizeLong();
  return 0;
}

}  // namespace torc::resp
