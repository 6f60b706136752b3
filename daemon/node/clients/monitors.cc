#include "daemon/node/clients/monitors.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace torc::node {

bool Monitors::are_any() {
  const Interests& interests = broker_.interests();
  if (cluster_.view == nullptr) return false;
  if (version_ == interests.version() && runtime_.now.at < next_look_) return are_any_;
  version_ = interests.version();
  next_look_ = runtime_.now.at + kPubsubResend;
  const std::string topic = topic_of(TopicKind::kMonitor, "");
  const auto has_one = [&](const pb::TopologyMember& member) {
    const Interests::Copy* const copy = interests.copy_of({member.id()});
    return copy != nullptr && copy->topics.count(topic) > 0 && cluster_.may_live({member.id()});
  };
  are_any_ = interests.own().count(topic) > 0 ||
             std::ranges::any_of(cluster_.view->topology().body().members(), has_one);
  return are_any_;
}

void Monitors::show(std::string& lines) {
  if (broker_.outboxes().is_behind()) return;
  auto publication = std::make_shared<pb::Publication>();
  publication->set_is_for_monitors(true);
  publication->set_payload(std::exchange(lines, {}));
  broker_.publish(std::move(publication));
}

}  // namespace torc::node
