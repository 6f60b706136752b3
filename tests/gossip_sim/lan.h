// Lan: the network of a swarm. It carries byte strings between numbered hosts with the latency of a
// local network, and can lose packets, cut directions, split in two, or delay hosts. Datagrams are
// independent; a stream message repeats lost packets, as TCP does, and fails if that takes too
// long. Single-threaded; it does not interpret the bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/base/interface/env.h"
#include "membership/stream_loss.h"
#include "tests/sim/event_queue.h"
#include "tests/sim/random.h"

namespace torc::sim {

// Shares of packets are per million.
constexpr uint32_t kAllPackets = 1'000'000;
// What a socket keeps for a process that does not read: Linux' 208 KiB hold about this many small
// datagrams. Later ones are dropped.
constexpr size_t kHeldDatagramsMax = 256;

class Lan {
 public:
  struct Message {
    size_t from;
    size_t to;
    node::Channel channel;
    std::string bytes;
  };
  using Receiver = std::function<void(Message& message)>;

  using LossSink = std::function<void(size_t from, size_t to, membership::StreamLoss loss)>;

  Lan(EventQueue& queue, Random random, size_t hosts, Receiver receiver, LossSink on_loss);

  void send(Message message);
  // Tells `from` that its stream is lost.
  void lose_stream(size_t from, size_t to, membership::StreamLoss loss, Duration delay = {});

  // Of every packet on the network.
  void lose(uint32_t per_million) { loss_ = per_million; }
  // Of the packets that reach, and that leave, one host.
  void lose_at(size_t host, uint32_t incoming, uint32_t outgoing);
  void cut(size_t from, size_t to) { cuts_.insert({from, to}); }
  void mend(size_t from, size_t to) { cuts_.erase({from, to}); }
  // A firewall refuses the streams of one direction.
  void reject(size_t from, size_t to) { rejects_.insert({from, to}); }
  // Hosts below `first_of_second` and the others hear nothing of each other; 0 heals.
  void split(size_t first_of_second) { split_ = first_of_second; }
  // What the host sends and what is sent to it waits until it is released.
  void hold(size_t host) { hosts_[host].is_held = true; }
  void release(size_t host);

  uint64_t carried() const { return carried_; }

 private:
  struct Host {
    uint32_t loss_in = 0;
    uint32_t loss_out = 0;
    bool is_held = false;
    size_t held_datagrams = 0;
    std::vector<Message> held;
  };

  Duration latency();
  bool is_cut(size_t from, size_t to) const;
  bool loses(size_t from, size_t to);
  bool hold_back(size_t host, Message& message);
  // How long a stream takes to get a packet through, beyond the latency; kGivenUp when it fails.
  Duration repeats(size_t from, size_t to, bool and_back, Duration first_timeout);
  void carry(Message message, Duration delay);
  void arrive(Message& message);

  EventQueue& queue_;
  Random random_;
  std::vector<Host> hosts_;
  Receiver receiver_;
  LossSink on_loss_;
  uint32_t loss_ = 0;
  size_t split_ = 0;
  std::set<std::pair<size_t, size_t>> cuts_;
  std::set<std::pair<size_t, size_t>> rejects_;
  uint64_t carried_ = 0;
};

}  // namespace torc::sim
