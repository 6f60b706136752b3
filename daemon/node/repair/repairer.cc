#include "daemon/node/repair/repairer.h"

namespace torc::node {

void Repairer::start() {
  comparer_.start();
  hints_.start();
  handoff_.start();
}

void Repairer::on_view_changed() {
  digests_.on_view_changed();
  comparer_.on_view_changed();
  hints_.on_view_changed();
}

void Repairer::on_liveness_changed() {
  comparer_.on_liveness_changed();
  hints_.on_liveness_changed();
}

void Repairer::read_all_again() {
  digests_.forget();
  comparer_.suspect_all();
}

void Repairer::on_message(const pb::Envelope& message) {
  if (message.has_digest_reply()) return comparer_.on_reply(message);
  if (message.has_repair_order()) return comparer_.on_order(message.repair_order());
  if (message.has_handoff()) return handoff_.on_message(message);
  digests_.on_request(message);
}

void Repairer::follow_up() {
  handoff_.follow_up();
  for (const pb::Envelope& reply : digests_.take_replies()) comparer_.on_reply(reply);
}

void Repairer::describe(pb::StatusReply& reply) const {
  reply.set_to_compare(comparer_.waiting());
  reply.set_hints(hints_.keys() + handoff_.writes());
  reply.set_hint_bytes(hints_.bytes() + handoff_.bytes());
}

void Repairer::describe(NodeMetrics& metrics) const {
  metrics.partitions_to_compare = comparer_.waiting();
  metrics.hints = hints_.keys() + handoff_.writes();
  metrics.hint_bytes = hints_.bytes() + handoff_.bytes();
}

}  // namespace torc::node
