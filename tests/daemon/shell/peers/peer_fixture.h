// Peers on one loop, and plain sockets beside them, for tests of the streams between daemons.
#pragma once

#include <doctest/doctest.h>

#include <csignal>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/shell/peers/cluster_keys.h"
#include "daemon/shell/peers/peer_transport.h"
#include "daemon/shell/socket_address.h"

namespace torc::shell {

constexpr uint64_t kCluster = 42;
// Only how long a broken test takes to fail.
constexpr uint64_t kPatienceMs = 20'000;

inline pb::Envelope message(uint64_t number, size_t bytes = 0) {
  pb::Envelope envelope;
  envelope.set_from(number);
  envelope.mutable_handoff()->set_key(std::string(bytes, 'x'));
  return envelope;
}

// "ab": two cluster keys, the first of which sends.
inline SharedKeys keys(std::string_view letters) {
  std::string text;
  for (const char letter : letters) text += std::string(2 * ClusterKey::kBytes, letter) + "\n";
  return std::make_shared<const ClusterKeys>(ClusterKeys::parse(text).value());
}

class Loop {
 public:
  Loop() {
    std::signal(SIGPIPE, SIG_IGN);  // as the daemon does
    uv_loop_init(&loop_);
  }
  ~Loop() {
    uv_run(&loop_, UV_RUN_DEFAULT);
    uv_loop_close(&loop_);
  }
  uv_loop_t* get() { return &loop_; }

  // Turns until `done`; false when that never happens. `turn` runs before each sleep.
  bool run_until(const std::function<void()>& turn, const std::function<bool()>& done) {
    auto ticks = make_handle(uv_timer_init, &loop_, this);
    uv_timer_start(ticks.get(), [](uv_timer_t*) {}, 1, 1);
    const uint64_t begin = uv_now(&loop_);
    while (!done()) {
      turn();
      uv_run(&loop_, UV_RUN_ONCE);
      if (uv_now(&loop_) - begin > kPatienceMs) return false;
    }
    return true;
  }

 private:
  uv_loop_t loop_{};
};

inline PeerLimits quick_limits() {
  PeerLimits limits;
  limits.outgoing.backoff_ms_min = 1;
  limits.outgoing.backoff_ms_max = 5;
  return limits;
}

// A daemon as its peers see it: a transport that keeps what it hears.
class Peer : public PeerEvents {
 public:
  explicit Peer(Loop& loop, const PeerLimits& limits = quick_limits(), uint64_t cluster = kCluster)
      : loop_(loop), transport(loop.get(), buffer_, limits, *this) {
    transport.set_cluster(cluster);
  }

  Address listen(const Address& address = Address::parse("127.0.0.1:1").value(),
                 uint16_t port = 0) {
    Address at = address;
    at.port = port;
    return transport.listen(at).value();
  }
  bool run_until(const std::function<bool()>& done) {
    return loop_.run_until([this] { transport.flush(); }, done);
  }

  void on_message(pb::Envelope& heard) override {
    numbers.push_back(heard.from());
    key_bytes.push_back(heard.handoff().key().size());
  }
  void on_lost(const Address& peer, membership::StreamLoss loss) override {
    lost.push_back(peer);
    last_loss = loss;
  }

 private:
  Loop& loop_;
  ReadBuffer buffer_;

 public:
  std::vector<uint64_t> numbers;
  std::vector<size_t> key_bytes;
  std::vector<Address> lost;
  membership::StreamLoss last_loss{};
  PeerTransport transport;
};

// A stranger with a plain socket.
class Stranger {
 public:
  Stranger(Loop& loop, const Address& to, std::string bytes)
      : bytes_(std::move(bytes)), socket_(make_handle(uv_tcp_init, loop.get(), this)) {
    const sockaddr_storage address = to_sockaddr(to);
    uv_tcp_connect(&connect_, socket_.get(), reinterpret_cast<const sockaddr*>(&address),
                   [](uv_connect_t* request, int status) {
                     REQUIRE(status == 0);
                     static_cast<Stranger*>(request->handle->data)->speak();
                   });
  }
  bool is_closed() const { return closed_; }
  const std::string& heard() const { return heard_; }

 private:
  void speak() {
    const uv_buf_t all = uv_buf_init(bytes_.data(), static_cast<unsigned>(bytes_.size()));
    if (!bytes_.empty()) REQUIRE(uv_try_write(as_stream(socket_.get()), &all, 1) > 0);
    uv_read_start(
        as_stream(socket_.get()),
        [](uv_handle_t*, size_t, uv_buf_t* out) {
          static char bytes[16];
          *out = uv_buf_init(bytes, sizeof bytes);
        },
        [](uv_stream_t* stream, ssize_t bytes, const uv_buf_t* read) {
          auto& stranger = *static_cast<Stranger*>(stream->data);
          if (bytes < 0) {
            stranger.closed_ = true;
          } else {
            stranger.heard_.append(read->base, static_cast<size_t>(bytes));
          }
        });
  }

  std::string bytes_;
  uv_connect_t connect_{};
  UvHandle<uv_tcp_t> socket_;
  bool closed_ = false;
  std::string heard_;
};

inline std::string frame_of(const pb::Envelope& envelope, uint64_t cluster) {
  std::string bytes;
  node::FrameWriter writer(bytes);
  writer.append(envelope, cluster);
  writer.finish();
  return bytes;
}

}  // namespace torc::shell
