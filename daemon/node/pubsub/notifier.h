// Notifier: sends the keyspace notifications of this daemon's commands to the daemons that have
// subscribers, and gives those that come to the subscribers here. Each reaches a subscriber at most
// once, and in the order of its key. Driven by its Node.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "daemon/node/pubsub/broker.h"
#include "daemon/node/pubsub/sequencer.h"
#include "daemon/node/values/key_events.h"

namespace torc::node {

class Notifier final : public Part {
 public:
  Notifier(Runtime& runtime, const ClusterState& cluster, Broker& broker)
      : runtime_(runtime), cluster_(cluster), broker_(broker) {}

  void on_view_changed();
  // To be called after every input.
  void follow_up() {
    if (classes_ != 0 || !runtime_.key_events.empty() || !broker_.key_events.empty()) pass_on();
  }
  void on_deadline(uint64_t cookie) override;

 private:
  void pass_on();
  void send(const pb::KeyEvents& events);
  void deliver(const std::string& key, uint8_t event);

  Runtime& runtime_;
  const ClusterState& cluster_;
  Broker& broker_;
  EventClasses classes_ = 0;  // in effect
  bool hears_all_ = false;    // since the last input, all members send their events here
  Sequencer sequencer_{std::bind_front(&Notifier::deliver, this)};
  Deadlines::Handle timer_ = 0;
};

}  // namespace torc::node
