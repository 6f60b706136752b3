#include "daemon/node/health/stall_watch.h"

namespace torc::node {

void StallWatch::start() {
  due_ = runtime_.now.at + kInterval;
  runtime_.deadlines.set(due_, *this, 0);
}

void StallWatch::on_deadline(uint64_t /*cookie*/) {
  const Instant now = runtime_.now.at;
  if (now - due_ >= kLateFrom) stalls_.note(now);
  start();
  if (stalls_.recurs(now) == runtime_.is_stalling) return;
  runtime_.is_stalling = !runtime_.is_stalling;
  runtime_.conditions.set(Symptom::kStalls, runtime_.is_stalling, {});
  note(cluster_.self, runtime_.is_stalling);
}

void StallWatch::note(NodeId member, bool is_stalling) {
  if (!is_stalling) {
    health_.stalling.erase(member);
  } else if (cluster_.named_in_topology(member) != nullptr) {
    health_.stalling.insert(member);
  }
}

}  // namespace torc::node
