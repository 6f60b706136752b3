// Network: carries byte strings between endpoints with latency, loss, duplication, reordering,
// clogged and cut links. Datagrams are independent. Messages of one stream arrive in order until
// the stream breaks; then all messages in transit are lost and the sender is told. It does not
// interpret the bytes.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "daemon/node/base/interface/env.h"
#include "membership/address.h"
#include "membership/stream_loss.h"
#include "tests/sim/event_queue.h"
#include "tests/sim/random.h"

namespace torc::sim {

// Chances are per million messages.
struct NetworkConfig {
  Duration latency_min = std::chrono::microseconds(80);
  Duration latency_max = std::chrono::microseconds(900);
  // A cut stream breaks after this long; healed before, it delivers late what it held.
  Duration stall_min = std::chrono::milliseconds(300);
  Duration stall_max = std::chrono::seconds(8);
  uint32_t datagram_loss = 0;
  uint32_t datagram_duplicate = 0;
  uint32_t datagram_reorder = 0;
  // A stream breaks by itself before a message.
  uint32_t stream_break = 0;
  // What no stream does, but the protocol must survive.
  uint32_t stream_loss = 0;
  uint32_t stream_duplicate = 0;
  uint32_t stream_reorder = 0;
  // What each stream carries in a millisecond; 0: any amount.
  size_t stream_bytes_per_ms = 0;
  // What the bulk streams into one endpoint carry together; 0: any amount.
  size_t bulk_in_bytes_per_ms = 0;
  std::vector<std::pair<size_t, size_t>> without_datagrams{};  // from the first to the second
  std::vector<std::pair<size_t, size_t>> without_streams{};    // likewise
  Duration stream_delay{};                                     // which datagrams do not have
  std::optional<node::Channel> dead_stream{};  // it loses every message, as with a wrong MTU
  std::optional<std::pair<size_t, size_t>> dead_link{};  // but only from the first to the second
  bool relays_twins = true;                              // else what they relay is lost
};

struct NetworkFigures {
  uint64_t sent = 0;
  uint64_t delivered = 0;
  uint64_t lost = 0;
  uint64_t duplicated = 0;
  uint64_t reordered = 0;
  uint64_t streams_broken = 0;
};

class NetworkEndpoint {
 public:
  virtual ~NetworkEndpoint() = default;
  // False when the bytes are refused, which breaks a stream.
  virtual bool on_bytes(node::Channel channel, std::string_view bytes) = 0;
  virtual void on_stream_lost(const Address& peer, membership::StreamLoss loss) = 0;
};

class Network {
 public:
  Network(EventQueue& queue, Random random) : queue_(queue), random_(random) {}

  // Endpoints are numbered in the order they are attached, and are down at first.
  size_t attach(const Address& address, NetworkEndpoint& endpoint);
  void set_up(size_t endpoint);
  // REQUIRES: it is down, and the address is free.
  void move(size_t endpoint, const Address& address);
  // Its process died: streams to it break, what is under way to it is lost, new ones are refused.
  void set_down(size_t endpoint);
  // Until it is up again its machine is gone, too: no stream is refused. REQUIRES: it is down.
  void set_unreachable(size_t endpoint);

  void send(size_t from, const Address& to, node::Channel channel, std::string bytes);
  // Of one direction, on all its streams.
  size_t bytes_under_way(size_t from, size_t to);

  // Cuts one direction; cuts of several faults add up.
  void cut(size_t from, size_t to);
  void mend(size_t from, size_t to);
  // A firewall in one direction: it breaks the streams, and refuses new ones. Datagrams pass.
  void reject(size_t from, size_t to, bool rejects);
  // Adds to every delay of one direction; zero unclogs.
  void clog(size_t from, size_t to, Duration delay);
  void mend_all();
  // What is sent on the streams of one direction arrives no sooner, as while TCP backs off.
  void stall_streams(size_t from, size_t to, Duration time);

  NetworkConfig& config() { return config_; }
  const NetworkFigures& figures() const { return figures_; }

 private:
  struct Stream {
    node::Channel channel{};
    uint64_t receiver_life = 0;  // of the process it was made to
    bool broken = false;         // what still arrives on it is lost
    Instant last_arrival{};
    std::deque<std::string> held;  // stands before a cut, in order
    Instant last_departure{};
    size_t bytes_under_way = 0;
  };
  using StreamPtr = std::shared_ptr<Stream>;

  struct Link {
    uint32_t cuts = 0;
    bool rejects = false;
    Duration clog{0};
    Instant stalled_until{};
    std::array<StreamPtr, node::kStreams> streams;  // the sender's present ones, or null

    StreamPtr& stream(node::Channel channel) { return streams.at(static_cast<size_t>(channel)); }
  };

  Link& link(size_t from, size_t to) { return links_[from * endpoints_.size() + to]; }
  Duration latency(const Link& link);
  void send_datagram(size_t from, size_t to, std::string bytes);
  void send_stream(size_t from, size_t to, node::Channel channel, std::string bytes);
  void arrive_datagram(size_t from, size_t to, std::string_view bytes);
  void schedule_stream(size_t from, size_t to, StreamPtr stream, Instant at, std::string bytes);
  void arrive_stream(size_t from, size_t to, const StreamPtr& stream, std::string bytes);
  void deliver_stream(size_t from, size_t to, const StreamPtr& stream, std::string_view bytes);
  void release_held(size_t from, size_t to, const StreamPtr& stream);
  void break_stream(size_t from, size_t to, const StreamPtr& stream, Duration until_noticed,
                    membership::StreamLoss loss = membership::StreamLoss::kBroken);
  void drop(Stream& stream);
  void tell_loss(size_t from, const Address& to, membership::StreamLoss loss, Duration delay);

  struct Endpoint {
    Address address;
    NetworkEndpoint* sink;
    bool up = false;
    bool is_unreachable = false;
    uint64_t life = 0;
    Instant bulk_in_until{};
  };

  EventQueue& queue_;
  Random random_;
  NetworkConfig config_;
  NetworkFigures figures_;
  std::vector<Endpoint> endpoints_;
  std::map<Address, size_t> by_address_;
  std::vector<Link> links_;  // endpoints x endpoints
};

}  // namespace torc::sim
