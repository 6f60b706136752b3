#include "daemon/node/pubsub/broker.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "daemon/node/values/key_events.h"
#include "daemon/node/values/reply.h"

namespace torc::node {

namespace {

std::shared_ptr<const pb::Publication> publication_on(std::string_view channel,
                                                      std::string payload) {
  auto publication = std::make_shared<pb::Publication>();
  publication->set_channel(std::string(channel));
  publication->set_payload(std::move(payload));
  return publication;
}

// By the part of it that has no wildcard.
bool may_match_key_events(std::string_view topic) {
  std::string_view name = topic.substr(1);
  const size_t wildcard = is_topic_of(TopicKind::kPattern, topic) ? name.find_first_of("*?[\\")
                                                                  : std::string_view::npos;
  name = name.substr(0, wildcard);
  const auto matches = [&](std::string_view prefix) {
    return name.starts_with(prefix) ||
           (wildcard != std::string_view::npos && prefix.starts_with(name));
  };
  return !is_topic_of(TopicKind::kShardChannel, topic) &&
         (matches(kKeyspacePrefix) || matches(kKeyeventPrefix));
}

}  // namespace

size_t Broker::cost_of(const std::string& topic) {
  // A pattern has a table of its own, and is tried on every message.
  return is_topic_of(TopicKind::kPattern, topic) ? 4096 + 32 * topic.size() : 64 + topic.size();
}

void Broker::on_subscribe(RequestId id, const SubscribeRequest& request) {
  using enum SubscribeRequest::Verb;
  const uint32_t connection = connection_of(id);
  if (request.verb == kClose && !subscribers_.contains(connection)) return;
  const bool adds = request.verb == kAdd;
  size_t more = 0;
  for (const std::string& name : request.names) more += cost_of(topic_of(request.kind, name));
  if (adds && bytes_ + more > kBytesMax) {
    return runtime_.reply(
        id, ErrorReply{ErrorReply::kTooBig, "this daemon has too many subscriptions"});
  }

  if (adds) warn_of_key_events(request);
  if (adds) subscribers_[connection].is_cluster_port = request.is_cluster_port;
  if (request.is_sentinel_port) subscribers_[connection].is_sentinel_port = true;
  SubscribeReply reply;
  for (const std::string& name : request.names) {
    adds ? add(connection, topic_of(request.kind, name))
         : remove(connection, topic_of(request.kind, name));
    confirm(connection, request, &name, reply.text);
  }
  if (request.names.empty()) {
    for (const std::string& topic : std::set(subscribers_[connection].topics)) {
      if (request.verb == kRemove && !is_topic_of(request.kind, topic)) continue;
      remove(connection, topic);
      const std::string name = topic.substr(1);
      confirm(connection, request, &name, reply.text);
    }
    if (reply.text.empty()) confirm(connection, request, nullptr, reply.text);
  }
  if (request.verb == kReset) reply.text = "+RESET\r\n";
  reply.subscriptions = subscribers_[connection].counts;
  if (reply.subscriptions.all() == 0) subscribers_.erase(connection);
  interests_.spread();
  // No other member publishes on the channels of a Sentinel, so none has to know first.
  if (adds && !request.is_sentinel_port &&
      !std::ranges::all_of(request.names, is_sentinel_channel)) {
    subscribing_.push_back({id, interests_.version(), std::move(reply)});
  } else if (request.verb != kClose) {
    answer_subscriber(id, std::move(reply));
  }
  if (on_subscriber_changed) on_subscriber_changed(connection, request);
}

// The subscription stands, as at a Redis whose notifications are off.
void Broker::warn_of_key_events(const SubscribeRequest& request) {
  const auto is_for_key_events = [](std::string_view name) {
    return name.starts_with("__keyevent") || name.starts_with("__keyspace") ||
           name.starts_with("__key*");
  };
  if (in_effect(cluster_.view->event_classes()) != 0) return;
  if (has_warned_of_key_events_ || std::ranges::none_of(request.names, is_for_key_events)) return;
  has_warned_of_key_events_ = true;
  runtime_.env.log(LogLevel::kWarning,
                   "a client has subscribed to keyspace notifications (__keyevent@0__, "
                   "__keyspace@0__), but they are off: see CONFIG SET notify-keyspace-events");
}

void Broker::add(uint32_t connection, const std::string& topic) {
  Subscriber& subscriber = subscribers_[connection];
  if (!subscriber.topics.insert(topic).second) return;
  subscriber.unconfirmed.insert(topic);
  ++subscriber.counts.of(kind_of_topic(topic));
  bytes_ += cost_of(topic);
  if (subscriber.is_sentinel_port)
    return sentinel_port_topics_.set(topic, sentinel_port_topics_.count(topic) + 1);
  listeners_[topic].insert(connection);
  interests_.set(topic, interests_.own().count(topic) + 1);
  if (may_match_key_events(topic) && key_event_listeners_++ == 0) {
    interests_.set(topic_of(TopicKind::kKeyEvents, {}), 1);
    key_events_wanted_at_ = interests_.version();
  }
}

void Broker::remove(uint32_t connection, const std::string& topic) {
  Subscriber& subscriber = subscribers_[connection];
  if (subscriber.topics.erase(topic) == 0) return;
  --subscriber.counts.of(kind_of_topic(topic));
  bytes_ -= cost_of(topic);
  if (subscriber.is_sentinel_port)
    return sentinel_port_topics_.set(topic, sentinel_port_topics_.count(topic) - 1);
  const auto listeners = listeners_.find(topic);
  listeners->second.erase(connection);
  if (listeners->second.empty()) listeners_.erase(listeners);
  interests_.set(topic, interests_.own().count(topic) - 1);
  if (may_match_key_events(topic) && --key_event_listeners_ == 0)
    interests_.set(topic_of(TopicKind::kKeyEvents, {}), 0);
}

void Broker::confirm(uint32_t connection, const SubscribeRequest& request, const std::string* name,
                     std::string& out) {
  constexpr std::array<const char*, 3> kPrefixes = {"", "p", "s"};
  const SubscriptionCounts& counts = subscribers_[connection].counts;
  ReplyWriter writer(out, request.protocol);
  if (request.kind == TopicKind::kMonitor) return writer.simple("OK");
  writer.push(3);
  writer.bulk(std::string(kPrefixes.at(std::to_underlying(request.kind))) +
              (request.verb == SubscribeRequest::Verb::kAdd ? "subscribe" : "unsubscribe"));
  name != nullptr ? writer.bulk(*name) : writer.null();
  const size_t others = counts.channels + counts.patterns;
  writer.integer(static_cast<int64_t>(
      request.kind == TopicKind::kShardChannel ? counts.shard_channels : others));
}

void Broker::answer_subscriber(RequestId id, SubscribeReply reply) {
  runtime_.reply(id, std::move(reply));
  const auto found = subscribers_.find(connection_of(id));
  if (found == subscribers_.end()) return;
  found->second.unconfirmed.clear();
  for (MessageReply& message : std::exchange(found->second.held, {}))
    runtime_.env.answer(first_request_of(found->first), std::move(message));
}

void Broker::answer_waiting() {
  for (; !subscribing_.empty() && interests_.is_spread(subscribing_.front().version);
       subscribing_.pop_front()) {
    Subscribing& first = subscribing_.front();
    answer_subscriber(first.id, std::move(first.reply));
  }
  if (publishing_.empty() || outboxes_.is_behind()) return;
  for (const auto& [id, receivers] : std::exchange(publishing_, {}))
    runtime_.reply(id, IntegerReply{receivers});
}

void Broker::on_publish(RequestId id, const PublishRequest& request) {
  publishing_.emplace_back(id, publish(request.publication));
}

int64_t Broker::publish(const std::shared_ptr<const pb::Publication>& publication) {
  int64_t receivers = deliver(publication);
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    const NodeId id{member.id()};
    if (id == cluster_.self || !cluster_.may_live(id)) continue;
    const Interests::Copy* const copy = interests_.copy_of(id);
    int64_t there = 0;
    if (copy != nullptr)
      copy->topics.match(*publication,
                         [&](const std::string&, uint32_t subscribers) { there += subscribers; });
    if (copy == nullptr || there > 0) outboxes_.add(id, publication);
    receivers += there;
  }
  return receivers;
}

int64_t Broker::count_receivers(const pb::Publication& publication) const {
  int64_t receivers = 0;
  visit_topics(false, [&](const Topics& topics) {
    topics.match(publication,
                 [&](const std::string&, uint32_t subscribers) { receivers += subscribers; });
  });
  return receivers;
}

void Broker::announce(std::string_view channel, std::string payload) {
  deliver(publication_on(channel, std::move(payload)));
}

void Broker::tell(uint32_t connection, std::string_view channel, std::string payload) {
  for (MessageReply& message :
       messages_for(connection, publication_on(channel, std::move(payload)))) {
    Subscriber& subscriber = subscribers_.at(connection);
    if (subscriber.unconfirmed.empty()) {
      runtime_.env.answer(first_request_of(connection), std::move(message));
    } else {
      subscriber.held.push_back(std::move(message));
    }
  }
}

bool Broker::listens(uint32_t connection, std::string_view channel) const {
  return !messages_for(connection, publication_on(channel, {})).empty();
}

std::vector<MessageReply> Broker::messages_for(
    uint32_t connection, const std::shared_ptr<const pb::Publication>& publication) const {
  std::vector<MessageReply> messages;
  const auto found = subscribers_.find(connection);
  if (found == subscribers_.end()) return messages;
  const Subscriber& subscriber = found->second;
  const Topics& topics = subscriber.is_sentinel_port ? sentinel_port_topics_ : interests_.own();
  topics.match(*publication, [&](const std::string& topic, uint32_t) {
    if (!subscriber.topics.contains(topic)) return;
    messages.push_back({publication});
    if (is_topic_of(TopicKind::kPattern, topic)) messages.back().pattern = topic.substr(1);
  });
  return messages;
}

int64_t Broker::deliver(const std::shared_ptr<const pb::Publication>& publication) {
  int64_t receivers = 0;
  interests_.own().match(*publication, [&](const std::string& topic, uint32_t) {
    MessageReply message{publication};
    if (is_topic_of(TopicKind::kPattern, topic)) message.pattern = topic.substr(1);
    for (const uint32_t connection : listeners_.at(topic)) {
      const Subscriber& subscriber = subscribers_.at(connection);
      if (subscriber.unconfirmed.contains(topic)) continue;
      if (subscriber.is_cluster_port && publication->has_key() &&
          !cluster_.is_master_of(publication->key())) {
        continue;
      }
      runtime_.env.answer(first_request_of(connection), message);
      ++receivers;
    }
  });
  return receivers;
}

void Broker::on_message(pb::Envelope& message) {
  if (message.has_interests()) return interests_.on_interests(message);
  if (message.has_interests_ack()) return interests_.on_ack(message);
  if (message.has_publications_ack()) return outboxes_.on_ack(message);
  if (!outboxes_.take(message)) return;
  for (pb::Publication& publication : *message.mutable_publications()->mutable_publications()) {
    if (publication.supply() != 0) {
      wakeups_.push_back(std::move(publication));
    } else if (publication.has_key_events()) {
      key_events.push_back(std::move(*publication.mutable_payload()));
    } else {
      deliver(std::make_shared<const pb::Publication>(std::move(publication)));
    }
  }
}

template <typename Visit>
void Broker::visit_topics(bool is_own_only, Visit visit) const {
  visit(interests_.own());
  if (is_own_only) return;
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    const Interests::Copy* const copy = interests_.copy_of({member.id()});
    if (copy != nullptr && cluster_.may_live({member.id()})) visit(copy->topics);
  }
}

void Broker::on_topics(RequestId id, const TopicsRequest& request) const {
  TextReply reply;
  ReplyWriter writer(reply.text, Protocol::kResp2);
  if (request.verb == TopicsRequest::Verb::kCountSubscribers) {
    writer.array(2 * request.words.size());
    for (const std::string& name : request.words) {
      int64_t count = 0;
      visit_topics(request.is_cluster_port, [&](const Topics& topics) {
        count += topics.count(topic_of(request.kind, name));
      });
      writer.bulk(name);
      writer.integer(count);
    }
    return runtime_.reply(id, std::move(reply));
  }
  const Glob pattern(request.words.empty() ? "*" : request.words.front());
  std::set<std::string_view> names;
  uint64_t steps = 0;
  visit_topics(request.is_cluster_port, [&](const Topics& topics) {
    for (const auto& [topic, subscribers] : topics.counts()) {
      if (!is_topic_of(request.kind, topic)) continue;
      const std::string_view name = std::string_view(topic).substr(1);
      if (pattern.matches(name) && (!request.visible || any_matches(*request.visible, name, steps)))
        names.insert(name);
    }
  });
  if (request.verb == TopicsRequest::Verb::kCountPatterns) {
    writer.integer(static_cast<int64_t>(names.size()));
  } else {
    writer.array(names.size());
    for (const std::string_view name : names) writer.bulk(name);
  }
  runtime_.reply(id, std::move(reply));
}

}  // namespace torc::node
