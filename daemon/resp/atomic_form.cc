#include "daemon/resp/atomic_form.h"

#include <string>
#include <utility>

namespace torc::resp {
namespace {

node::AtomicRequest with_step(std::string key, pb::AtomicStep step, node::Level level = {}) {
  node::AtomicRequest request{.key = std::move(key), .command = {}, .level = level};
  *request.command.add_steps() = std::move(step);
  return request;
}

void set_expiry(const node::PutRequest& put, pb::AtomicStep& step) {
  if (put.expires_in_ms) step.set_expires_in_ms(*put.expires_in_ms);
  if (put.expires_at_ms) step.set_expires_at_ms(*put.expires_at_ms);
}

bool is_linear(const node::Request& request) {
  if (const auto* get = std::get_if<node::GetRequest>(&request)) {
    // TYPE and EXISTS take causal keys, too, and those have no atomic form.
    return get->level.kind == node::Level::kLinear && get->wanted == node::ValueKind::kPlain;
  }
  const auto* put = std::get_if<node::PutRequest>(&request);
  return put != nullptr && put->level.kind == node::Level::kLinear && !put->written_at_ms;
}

}  // namespace

std::optional<node::AtomicRequest> atomic_form(node::Request request) {
  if (auto* atomic = std::get_if<node::AtomicRequest>(&request)) return std::move(*atomic);
  pb::AtomicStep step;
  if (auto* get = std::get_if<node::GetRequest>(&request)) {
    if (get->wanted == node::ValueKind::kCausal) return std::nullopt;
    step.set_kind(pb::AtomicStep::GET);
    return with_step(std::move(get->key), std::move(step));
  }
  auto* put = std::get_if<node::PutRequest>(&request);
  if (put == nullptr || put->written_at_ms) return std::nullopt;
  step.set_kind(put->tombstone ? pb::AtomicStep::DELETE : pb::AtomicStep::SET);
  step.set_value(std::move(put->value));
  set_expiry(*put, step);
  return with_step(std::move(put->key), std::move(step), put->level);
}

node::AtomicRequest atomic_form(Pipeline::ReadThenWrite command, Rendering rendering) {
  node::PutRequest& put = command.put;
  pb::AtomicStep step;
  step.set_wants_value(rendering == Rendering::kValue);
  if (put.expiry_of) {
    step.set_kind(pb::AtomicStep::EXPIRE);
    step.set_if_none(command.expiry_rule.if_none);
    step.set_if_some(command.expiry_rule.if_some);
    step.set_if_later(command.expiry_rule.if_later);
    step.set_if_earlier(command.expiry_rule.if_earlier);
    set_expiry(put, step);
  } else {
    step.set_kind(pb::AtomicStep::SET);
    step.set_value(std::move(put.value));
    step.set_keeps_expiry(true);
  }
  return with_step(std::move(put.key), std::move(step), put.level);
}

node::Request as_its_level_wants(node::Request request) {
  if (!is_linear(request)) return request;
  return *atomic_form(std::move(request));
}

}  // namespace torc::resp
