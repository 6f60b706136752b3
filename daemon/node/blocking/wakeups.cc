#include "daemon/node/blocking/wakeups.h"

#include <algorithm>
#include <memory>
#include <vector>

namespace torc::node {

void Wakeups::watch(std::string_view key) {
  Interests& interests = broker_.interests();
  const std::string topic = topic_of(TopicKind::kKey, name_of(key));
  interests.set(topic, interests.own().count(topic) + 1);
  unconfirmed_.emplace_back(interests.version(), name_of(key));
  has_changed_interests_ = true;
}

void Wakeups::unwatch(std::string_view key) {
  Interests& interests = broker_.interests();
  const std::string topic = topic_of(TopicKind::kKey, name_of(key));
  interests.set(topic, interests.own().count(topic) - 1);
  has_changed_interests_ = true;
}

bool Wakeups::follow_up() {
  if (std::exchange(has_changed_interests_, false)) broker_.interests().spread();
  bool has_worked = false;
  while (!unconfirmed_.empty() && broker_.interests().is_spread(unconfirmed_.front().first)) {
    wake_(unconfirmed_.front().second, 1);
    unconfirmed_.pop_front();
    has_worked = true;
  }
  for (const pb::Publication& wakeup : broker_.take_wakeups()) {
    wake_(wakeup.channel(), wakeup.supply());
    has_worked = true;
  }
  if (runtime_.supplies.empty()) return has_worked;
  std::map<std::string, uint64_t> supplies;
  for (const pb::Supply& written : std::exchange(runtime_.supplies, {})) {
    // A list tells its length, but a stream only what one command has added.
    uint64_t& supply = supplies[std::string(name_of(written.key()))];
    supply = std::max(supply + 1, written.elements());
  }
  for (const auto& [name, supply] : supplies) announce(name, supply);
  return true;
}

void Wakeups::announce(const std::string& name, uint64_t supply) {
  const Interests& interests = broker_.interests();
  const std::string topic = topic_of(TopicKind::kKey, name);
  std::vector<NodeId> watchers;
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    const NodeId id{member.id()};
    if (id == cluster_.self || !cluster_.may_live(id)) continue;
    const Interests::Copy* const copy = interests.copy_of(id);
    if (copy == nullptr) send(id, name, supply);  // it answers with its interests
    if (copy != nullptr && copy->topics.count(topic) > 0) watchers.push_back(id);
  }
  // Also without an interest: a first try may be under way.
  interests.own().count(topic) > 0 ? watchers.push_back(cluster_.self) : wake_(name, supply);

  const size_t first = supply < watchers.size() ? runtime_.env.random() % watchers.size() : 0;
  for (size_t i = 0; i < watchers.size(); ++i) {
    const NodeId member = watchers[(first + i) % watchers.size()];
    if (i < supply) {
      send(member, name, supply);
      continue;
    }
    if (deferred_.empty()) runtime_.deadlines.set(runtime_.now.at + kHeadStart, *this, 0);
    deferred_[{member, name}] += supply;
  }
}

void Wakeups::send(NodeId member, const std::string& name, uint64_t supply) {
  if (member == cluster_.self) return wake_(name, supply);
  if (cluster_.named_in_topology(member) == nullptr ||
      broker_.outboxes().bytes_for(member) > kUnsentBytesMax) {
    return;
  }
  auto wakeup = std::make_shared<pb::Publication>();
  wakeup->set_channel(name);
  wakeup->set_supply(supply);
  broker_.outboxes().add(member, std::move(wakeup));
}

void Wakeups::on_deadline(uint64_t /*cookie*/) {
  for (const auto& [to, supply] : std::exchange(deferred_, {})) send(to.first, to.second, supply);
}

}  // namespace torc::node
