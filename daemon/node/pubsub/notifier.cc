#include "daemon/node/pubsub/notifier.h"

#include <memory>
#include <utility>

namespace torc::node {

void Notifier::on_view_changed() {
  hears_all_ &= classes_ != 0;
  classes_ = in_effect(cluster_.view->event_classes());
}

void Notifier::pass_on() {
  const Instant now = runtime_.now.at;
  if (!std::exchange(hears_all_, broker_.is_known_to_want_key_events()))
    sequencer_.skip_to(runtime_.clock());
  for (const std::string& bytes : std::exchange(broker_.key_events, {})) {
    const auto events = std::make_shared<pb::KeyEvents>();
    if (broker_.wants_key_events() && events->ParseFromString(bytes)) sequencer_.add(events, now);
  }
  for (Sequencer::Events& events : std::exchange(runtime_.key_events, {})) {
    send(*events);
    if (broker_.wants_key_events()) sequencer_.add(std::move(events), now);
  }
  if (const Instant next = sequencer_.advance(now); next != kNever && timer_ == 0)
    timer_ = runtime_.deadlines.set(next, *this, 0);
}

void Notifier::on_deadline(uint64_t /*cookie*/) {
  timer_ = 0;
  pass_on();
}

// Also those without an event, since the next write of their key waits for them.
void Notifier::send(const pb::KeyEvents& events) {
  std::shared_ptr<pb::Publication> publication;
  const std::string topic = topic_of(TopicKind::kKeyEvents, {});
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    const NodeId id{member.id()};
    if (id == cluster_.self || !cluster_.may_live(id)) continue;
    const Interests::Copy* const copy = broker_.interests().copy_of(id);
    if (copy != nullptr && copy->topics.count(topic) == 0) continue;
    if (publication == nullptr) {
      publication = std::make_shared<pb::Publication>();
      publication->set_has_key_events(true);
      events.SerializeToString(publication->mutable_payload());
    }
    broker_.outboxes().add(id, publication);
  }
}

void Notifier::deliver(const std::string& key, uint8_t event) {
  const std::string database = std::to_string(storage::database_of(key)) + "__:";
  const std::string_view name = storage::plain_name(key);
  const auto announce = [&](std::string_view prefix, std::string_view suffix,
                            std::string_view payload) {
    auto publication = std::make_shared<pb::Publication>();
    publication->mutable_channel()->append(prefix).append(database).append(suffix);
    publication->mutable_payload()->assign(payload);
    publication->mutable_key()->assign(name);
    broker_.deliver(publication);
  };
  if ((classes_ & kOnKeyspaceChannels) != 0) announce(kKeyspacePrefix, name, event_name(event));
  if ((classes_ & kOnKeyeventChannels) != 0) announce(kKeyeventPrefix, event_name(event), name);
}

}  // namespace torc::node
