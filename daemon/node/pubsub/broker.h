// Broker: publish and subscribe. A message reaches each subscriber at most once, and in the order
// of its publisher; one that is published after SUBSCRIBE was answered reaches it while the links
// are up. Driven by its Node.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/pubsub/interests.h"
#include "daemon/node/pubsub/outboxes.h"

namespace torc::node {

class Broker {
 public:
  // Of all subscriptions at one daemon, by cost_of(): every member holds a copy.
  static constexpr size_t kBytesMax = 16 << 20;

  Broker(Runtime& runtime, const ClusterState& cluster) : runtime_(runtime), cluster_(cluster) {}

  // REQUIRES of these: the view is set, unless a connection without subscriptions closes.
  void on_subscribe(RequestId id, const SubscribeRequest& request);
  void on_publish(RequestId id, const PublishRequest& request);
  void on_topics(RequestId id, const TopicsRequest& request) const;
  // Returns the number of receivers, as far as it is known here.
  int64_t publish(const std::shared_ptr<const pb::Publication>& publication);
  // Returns what publish() would, and sends nothing.
  int64_t count_receivers(const pb::Publication& publication) const;
  // To the subscribers at this daemon alone.
  void announce(std::string_view channel, std::string payload);
  // To one of them, if it listens there. While its SUBSCRIBE waits, the message waits too.
  void tell(uint32_t connection, std::string_view channel, std::string payload);
  bool listens(uint32_t connection, std::string_view channel) const;
  // Called when the subscriptions of a connection have changed.
  std::function<void(uint32_t connection, const SubscribeRequest& request)> on_subscriber_changed;

  void on_message(pb::Envelope& message);
  void on_view_changed() { interests_.on_view_changed(); }
  // Answers those who need not wait any more; to be called after every input.
  void follow_up() {
    if (!subscribing_.empty() || !publishing_.empty()) answer_waiting();
  }
  size_t running() const { return subscribing_.size() + publishing_.size(); }

  // Wake-ups of blocked commands travel the same way.
  Interests& interests() { return interests_; }
  Outboxes& outboxes() { return outboxes_; }
  std::vector<pb::Publication> take_wakeups() { return std::exchange(wakeups_, {}); }

  // So do keyspace notifications.
  std::vector<std::string> key_events;  // that have come, until the Notifier takes them
  // A subscription here could match one.
  bool wants_key_events() const { return key_event_listeners_ > 0; }
  bool is_known_to_want_key_events() const {
    return wants_key_events() && interests_.is_spread(key_events_wanted_at_);
  }
  // To the subscribers at this daemon; returns their number.
  int64_t deliver(const std::shared_ptr<const pb::Publication>& publication);

 private:
  struct Subscribing {
    RequestId id;
    uint64_t version;  // of the Interests
    SubscribeReply reply;
  };
  struct Subscriber {
    std::set<std::string> topics{};
    SubscriptionCounts counts{};  // of these
    // What it has just asked for: it gets no such message before its answer.
    std::set<std::string> unconfirmed{};
    std::vector<MessageReply> held{};  // by tell(), until that answer
    bool is_cluster_port = false;      // it is only notified of the keys in this daemon's slots
    // Such a subscriber gets only what tell() sends, and no other member hears of it.
    bool is_sentinel_port = false;
  };

  static size_t cost_of(const std::string& topic);
  void warn_of_key_events(const SubscribeRequest& request);
  void add(uint32_t connection, const std::string& topic);
  void remove(uint32_t connection, const std::string& topic);
  // One line of the answer to SUBSCRIBE and its kin.
  void confirm(uint32_t connection, const SubscribeRequest& request, const std::string* name,
               std::string& out);
  // Calls `visit` with the Topics of each living member, as far as they are known, or only with
  // this daemon's.
  template <typename Visit>
  void visit_topics(bool is_own_only, Visit visit) const;
  // One for each subscription of the connection that the publication matches.
  std::vector<MessageReply> messages_for(
      uint32_t connection, const std::shared_ptr<const pb::Publication>& publication) const;
  void answer_subscriber(RequestId id, SubscribeReply reply);
  void answer_waiting();

  Runtime& runtime_;
  const ClusterState& cluster_;
  Interests interests_{runtime_, cluster_};
  Outboxes outboxes_{runtime_, cluster_, interests_};
  std::map<uint32_t, Subscriber> subscribers_;           // by connection
  std::map<std::string, std::set<uint32_t>> listeners_;  // by topic
  Topics sentinel_port_topics_;
  size_t bytes_ = 0;
  uint32_t key_event_listeners_ = 0;
  uint64_t key_events_wanted_at_ = 0;  // a version of the Interests
  bool has_warned_of_key_events_ = false;
  std::deque<Subscribing> subscribing_;
  std::deque<std::pair<RequestId, int64_t>> publishing_;  // with their receivers
  std::vector<pb::Publication> wakeups_;                  // that have come
};

}  // namespace torc::node
