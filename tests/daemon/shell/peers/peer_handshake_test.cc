// The beginning of a stream between daemons, however its bytes are cut into reads and whichever
// groups OpenSSL is set to use.
#include <doctest/doctest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "daemon/shell/listener.h"
#include "daemon/shell/peers/incoming_link.h"
#include "daemon/shell/peers/outgoing_link.h"
#include "daemon/shell/peers/peer_tls.h"
#include "tests/daemon/shell/peers/peer_fixture.h"

namespace torc::shell::peer_handshake_test {
namespace {

TlsContext with_groups(const char* groups) {
  TlsContext context = peer_tls(keys("a"));
  REQUIRE(SSL_CTX_set1_groups_list(context.get(), groups) == 1);
  return context;
}

struct Caller : OutgoingLink::Owner {
  void on_link_dirty(OutgoingLink& /*link*/) override {}
  void on_link_lost(OutgoingLink& /*link*/, const char* /*reason*/,
                    membership::StreamLoss /*loss*/) override {
    is_lost = true;
  }
  void on_link_refused(OutgoingLink& /*link*/, std::string_view words) override {
    refusals.emplace_back(words);
  }
  const TlsContext& tls() const override { return context; }

  TlsContext context;
  bool is_lost = false;
  std::vector<std::string> refusals;
};

struct Callee : IncomingLink::Owner {
  uint64_t cluster_id() const override { return kCluster; }
  const node::FrameReader::Sink& message_sink() const override { return sink; }
  uint64_t messages_received() const override { return messages; }
  const TlsContext& tls() const override { return context; }
  void on_link_end(uint64_t /*id*/, node::FrameError /*error*/) override { link.reset(); }
  void on_link_mismatch(uint64_t /*id*/, KeyMismatch found) override {
    mismatch = found;
    link.reset();
  }
  void on_link_read(uint64_t /*id*/) override {}

  TlsContext context;
  uint64_t messages = 0;
  node::FrameReader::Sink sink = [this](pb::Envelope&) { ++messages; };
  std::optional<KeyMismatch> mismatch;
  ReadBuffer buffer;
  std::optional<IncomingLink> link;
};

// A link with a message to send, the link that receives it, and between them a wire that carries
// `piece` bytes in each turn of the loop. A null context: that side has no key.
class Call {
 public:
  Call(TlsContext of_caller, TlsContext of_callee, size_t piece) : piece_(piece) {
    caller.context = std::move(of_caller);
    callee.context = std::move(of_callee);
    std::array<int, 2> pair{};
    REQUIRE(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair.data()) == 0);
    at_callee_ = pair[0];
    callee.link.emplace(1, loop_.get(), pair[1], callee.buffer, callee);
    Address any = Address::parse("127.0.0.1:1").value();
    any.port = 0;
    listener_ = Listener::open(loop_.get(), any, "a test", 1, [this](uv_os_sock_t socket) {
                  at_caller_ = socket;
                }).value();
    link_.emplace(loop_.get(), listener_->address(), node::Channel::kStream, limits, caller);
    link_->send(message(1), kCluster);
  }
  ~Call() {
    close(at_caller_);
    close(at_callee_);
  }

  bool run_until(const std::function<bool()>& done) {
    return loop_.run_until(
        [this] {
          if (link_->is_dirty()) link_->flush();
          if (at_caller_ < 0) return;
          carry(at_caller_, at_callee_);
          carry(at_callee_, at_caller_);
        },
        done);
  }
  bool delivers() {
    return run_until([this] { return callee.messages > 0 || caller.is_lost; }) && !caller.is_lost;
  }

 private:
  void carry(int from, int to) const {
    std::string bytes(piece_, '\0');
    const ssize_t got = read(from, bytes.data(), bytes.size());
    if (got > 0) send(to, bytes.data(), static_cast<size_t>(got), MSG_NOSIGNAL);
    if (got == 0) shutdown(to, SHUT_WR);
  }

  Loop loop_;  // outlives the handles below

 public:
  OutgoingLimits limits{.connect_ms_max = kPatienceMs};
  Caller caller;
  Callee callee;

 private:
  const size_t piece_;
  int at_caller_ = -1;
  int at_callee_ = -1;
  std::unique_ptr<Listener> listener_;
  std::optional<OutgoingLink> link_;
};

constexpr size_t kWhole = 64 * 1024;

TEST_CASE("peer handshake: it may arrive in pieces of any size") {
  for (const size_t piece : {1, 7, 100}) {
    CAPTURE(piece);
    Call call(with_groups("X25519"), with_groups("X25519"), piece);
    CHECK(call.delivers());
  }
}

TEST_CASE("peer handshake: a key share may be larger than one read") {
  Call call(with_groups("ffdhe8192"), with_groups("ffdhe8192"), kWhole);
  CHECK(call.delivers());
}

TEST_CASE("peer handshake: the callee may ask for a key share of another group") {
  Call call(with_groups("X25519:P-256"), with_groups("P-256"), kWhole);
  CHECK(call.delivers());
}

TEST_CASE("peer handshake: a refusal in pieces is told once and whole") {
  for (const bool has_key : {false, true}) {
    CAPTURE(has_key);
    const TlsContext context = has_key ? with_groups("X25519") : nullptr;
    Call call(context, context, 3);
    REQUIRE(call.delivers());
    call.callee.link->say("-ERR not you\r\n");
    REQUIRE(call.run_until([&] { return call.caller.is_lost; }));
    CHECK(call.caller.refusals == std::vector<std::string>{"-ERR not you\r\n"});
  }
}

TEST_CASE("peer handshake: words that never end their line are a refusal, too") {
  for (const bool closes : {false, true}) {
    CAPTURE(closes);
    Call call(nullptr, nullptr, kWhole);
    REQUIRE(call.delivers());
    call.limits.connect_ms_max = closes ? kPatienceMs : 10;
    call.callee.link->say("no");
    if (closes) call.callee.link.reset();
    REQUIRE(call.run_until([&] { return call.caller.is_lost; }));
    CHECK(call.caller.refusals == std::vector<std::string>{"no"});
  }
}

TEST_CASE("peer handshake: a side without a key is known by the first byte") {
  Call from_plain(nullptr, with_groups("X25519"), 1);
  CHECK_FALSE(from_plain.delivers());
  CHECK(from_plain.callee.mismatch == KeyMismatch::kNoneThere);
  Call to_plain(with_groups("X25519"), nullptr, 1);
  CHECK_FALSE(to_plain.delivers());
  CHECK(to_plain.callee.mismatch == KeyMismatch::kNoneHere);
}

}  // namespace
}  // namespace torc::shell::peer_handshake_test
