// Whatever datagrams arrive: frame and envelope refuse what is malformed, and gossip stays alive
// and within its limits, and sends no stranger more than the stranger sent.
#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "membership/gossip.h"
#include "tests/fuzz/fuzz_input.h"
#include "tests/fuzz/gossip_cast.h"
#include "tests/quiet_protobuf.h"

namespace torc::fuzz {
namespace {

using membership::Gossip;
using membership::GossipConfig;
using membership::Liveness;
using membership::MemberInfo;

constexpr size_t kDatagramsMax = 8;
constexpr size_t kTimersMax = 10'000;
constexpr Duration kTimeMax = std::chrono::seconds(2);

class World final : public membership::GossipEnv {
 public:
  World() {
    gossip_.set_topology(4, 0xd16e57);
    gossip_.start(now_);
    for (uint64_t id = 2; id <= 1 + kFriends; ++id) gossip_.add_member(cast_member(id), now_);
  }

  void send_packet(const Address& to, const pb::GossipPacket& packet) override {
    require(to.port != 0, "packets go to addresses");
    const size_t bytes = packet.ByteSizeLong();
    require(bytes <= GossipConfig{}.packet_bytes_max, "a packet fits its datagram");
    const bool is_stranger = std::find(proven_.begin(), proven_.end(), to) == proven_.end();
    if (answering_ && is_stranger) stranger_bytes_ = std::max(stranger_bytes_, bytes);
  }
  void send_packet_by_stream(const Address& to, const pb::GossipPacket&) override {
    const bool is_stranger = std::find(proven_.begin(), proven_.end(), to) == proven_.end();
    require(!answering_ || !is_stranger, "no stream is opened to a stranger");
  }
  void send_push_pull(const Address& to, const pb::PushPull&) override {
    require(to.port != 0, "states go to addresses");
  }
  // SplitMix64 (Steele et al. 2014): any fixed sequence will do.
  uint64_t random() override {
    uint64_t z = (random_ += 0x9e3779b97f4a7c15);
    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9;
    z = (z ^ (z >> 27)) * 0x94d049bb133111eb;
    return z ^ (z >> 31);
  }
  void on_member_changed(const MemberInfo& member) override {
    require(member.id.value != 0 && member.id.value != 1, "changes are those of others");
  }
  void on_twin(const membership::MemberInfo&) override {}

  void receive(std::string_view datagram) {
    const auto sink = [this](pb::Envelope& message) {
      const NodeId from{message.from()};
      const Address sender = Address::from_bytes(message.sender());
      if (message.has_push_pull()) {
        gossip_.on_push_pull(from, sender, message.push_pull(), now_);
      } else if (message.has_gossip()) {
        answering_ = true;
        stranger_bytes_ = 0;
        proven_.clear();
        for (const MemberInfo& member : gossip_.members()) proven_.push_back(member.peer);
        gossip_.on_packet(from, sender, message.gossip(), now_);
        answering_ = false;
        require(stranger_bytes_ <= message.gossip().ByteSizeLong(),
                "a stranger gets no more than it sent");
      }
    };
    // States come by stream.
    if (node::FrameReader::read_datagram(datagram, kClusterId, sink) != node::FrameError::kNone) {
      node::FrameReader().feed(datagram, kClusterId, sink);
    }
  }
  void wait(Duration duration) {
    const Instant end = std::min(now_ + duration, end_);
    for (size_t timers = 0; gossip_.next_deadline() <= end; ++timers) {
      require(timers < kTimersMax, "time passes");
      now_ = std::max(now_, gossip_.next_deadline());
      gossip_.on_time(now_);
    }
    now_ = end;
  }
  void check() const {
    require(gossip_.self().liveness == Liveness::kAlive, "nobody talks a daemon into its death");
    require(gossip_.members().size() <= kFriends + kStrangersMax, "strangers are limited");
  }

 private:
  static constexpr size_t kStrangersMax = 1024;

  uint64_t random_ = 1;
  Instant now_{std::chrono::seconds(1000)};
  Instant end_ = now_ + kTimeMax;
  bool answering_ = false;
  std::vector<Address> proven_;  // of members, before the packet that is being answered
  size_t stranger_bytes_ = 0;
  Gossip gossip_{GossipConfig{}, cast_member(1), *this};
};

}  // namespace
}  // namespace torc::fuzz

// Protobuf tells every malformed string on stderr.
extern "C" int LLVMFuzzerInitialize(int*, char***) {
  static const torc::QuietProtobuf quiet;
  return 0;
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace torc::fuzz;
  std::string_view input(reinterpret_cast<const char*>(data), size);
  World world;
  for (size_t i = 0; i < kDatagramsMax; ++i) {
    const auto piece = next_piece(input);
    if (!piece) break;
    world.receive(wire_bytes(*piece, kClusterId));
    world.wait(piece->after());
  }
  world.check();
  return 0;
}
