// Swarm: up to thousands of Gossip objects, without Node or storage, on one virtual clock and one
// Lan. Every message is framed, checked and parsed as between daemons, and the same seed gives the
// same run. Members are numbered from 0; the experiments drive it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "membership/gossip.h"
#include "tests/gossip_sim/lan.h"
#include "tests/gossip_sim/opinions.h"
#include "tests/sim/event_queue.h"
#include "tests/sim/random.h"

namespace torc::sim {

// Bytes of frames, as handed to a socket and taken from it.
struct Traffic {
  uint64_t datagrams_in = 0;
  uint64_t datagrams_out = 0;
  uint64_t datagram_bytes_in = 0;
  uint64_t datagram_bytes_out = 0;
  uint64_t stream_bytes_in = 0;
  uint64_t stream_bytes_out = 0;
};

class Swarm {
 public:
  Swarm(size_t members, uint64_t seed, membership::GossipConfig config = {});
  ~Swarm();

  // Starts all members within a second; each knows all others from the topology.
  void start_all();
  // One life begins. Incarnations start from a counter of lives, as with a restart counter on disk.
  void start(size_t member) { start(member, everybody_); }
  void start(size_t member, const std::vector<size_t>& knows);
  // What the restart counter says before the next start; 0 when it was lost.
  void set_lives(size_t member, uint64_t lives);
  // The process ends: the streams to it break, and new ones are refused.
  void kill(size_t member);
  // The machine falls silent, until the next start.
  void switch_off(size_t member);
  // A paused member does nothing. What arrives waits in its socket, as much as fits there; on
  // resume its timers run first, then it reads.
  void pause(size_t member);
  void resume(size_t member);

  void run(Duration duration);
  // False when it takes longer. `done` is asked after each event and should cost little.
  bool run_until(const std::function<bool()>& done, Duration at_most);
  void after(Duration delay, EventQueue::Action action) { queue_.after(delay, std::move(action)); }

  // Sends this member an accusation of itself; returns the incarnation that refutes it.
  uint64_t accuse(size_t member);

  Instant now() const { return queue_.now(); }
  size_t size() const { return hosts_.size(); }
  Lan& lan() { return lan_; }
  Opinions& opinions() { return opinions_; }
  Random& random() { return random_; }
  membership::Gossip& operator[](size_t member);
  const Traffic& traffic(size_t member) const;
  static NodeId id(size_t member) { return NodeId{member + 1}; }

  // Called after a member has taken in a message.
  std::function<void(size_t member)> on_heard;

 private:
  struct Host;

  membership::MemberInfo info(size_t member) const;
  void transmit(size_t from, const Address& to, node::Channel channel, std::string bytes);
  void receive(Lan::Message& message);
  void on_stream_lost(size_t from, size_t to, membership::StreamLoss loss);
  void hear(size_t member, const Lan::Message& message);
  // Sees to it that the member's next timer fires.
  void arm(size_t member);
  void fire(size_t member, uint64_t life, Instant armed_for);

  const membership::GossipConfig config_;
  EventQueue queue_;
  Random random_;
  Opinions opinions_;
  Lan lan_;
  std::vector<std::unique_ptr<Host>> hosts_;
  std::vector<size_t> everybody_;
};

}  // namespace torc::sim
