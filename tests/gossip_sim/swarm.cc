#include "tests/gossip_sim/swarm.h"

#include <algorithm>
#include <array>
#include <cassert>
#include <map>
#include <utility>

#include "daemon/node/base/messages/frame.h"
#include "membership/rumor.h"

namespace torc::sim {

using membership::Gossip;
using membership::GossipConfig;
using membership::Liveness;
using membership::MemberInfo;
using membership::StreamLoss;
using node::Channel;

namespace {

constexpr uint64_t kClusterId = 0x7035c1b0a49e2d11;
constexpr uint64_t kTopologyEpoch = 1000;
constexpr uint64_t kTopologyDigest = 0xd16e57d16e57d16e;
constexpr uint64_t kClock = 0x018f'3a2b'4c5d'0001;  // an HLC of these years
constexpr uint16_t kPeerPort = 7101;
constexpr uint16_t kClientPort = 7001;
constexpr Duration kStartWithin = std::chrono::seconds(1);
constexpr uint64_t kSkewMaxMs = 20;  // between the wall clocks
// As in the daemon: an idle stream is closed, and a broken one is not made again at once.
constexpr Duration kStreamIdleMax = std::chrono::minutes(5);
constexpr Duration kReconnectDelay = std::chrono::milliseconds(50);

// 10.a.b.c; member 0 lives at 10.0.0.1.
Address address_of(size_t member, uint16_t port) {
  const size_t host = member + 1;
  Address result;
  result.ip[10] = result.ip[11] = 0xff;
  result.ip[12] = 10;
  result.ip[13] = static_cast<uint8_t>(host >> 16);
  result.ip[14] = static_cast<uint8_t>(host >> 8);
  result.ip[15] = static_cast<uint8_t>(host);
  result.port = port;
  return result;
}

size_t member_at(const Address& address) {
  return (size_t{address.ip[13]} << 16 | size_t{address.ip[14]} << 8 | address.ip[15]) - 1;
}

}  // namespace

struct Swarm::Host final : membership::GossipEnv {
  Host(Swarm& of, size_t number)
      : swarm(of), member(number), chance(of.random_.fork("member", number)) {
    envelope.set_from(id(member).value);
    envelope.set_sender(address_of(member, kPeerPort).to_bytes());
    envelope.set_hlc(kClock);
  }

  void send_packet(const Address& to, const pb::GossipPacket& packet) override {
    *envelope.mutable_gossip() = packet;
    send(to, Channel::kDatagram);
  }
  void send_packet_by_stream(const Address& to, const pb::GossipPacket& packet) override {
    *envelope.mutable_gossip() = packet;
    send(to, Channel::kStream);
  }
  void send_push_pull(const Address& to, const pb::PushPull& state) override {
    *envelope.mutable_push_pull() = state;
    send(to, Channel::kStream);
  }
  uint64_t random() override { return chance.next(); }
  void on_member_changed(const MemberInfo& subject) override {
    swarm.opinions_.change(member, subject, swarm.now());
  }
  void on_twin(const MemberInfo&) override { assert(false && "no two members share an id"); }

  void send(const Address& to, Channel channel) {
    std::string bytes;
    node::FrameWriter writer(bytes);
    writer.append(envelope, kClusterId);
    writer.finish();
    envelope.clear_message();
    (channel == Channel::kDatagram ? traffic.datagram_bytes_out : traffic.stream_bytes_out) +=
        bytes.size();
    traffic.datagrams_out += channel == Channel::kDatagram;
    swarm.transmit(member, to, channel, std::move(bytes));
  }

  Swarm& swarm;
  const size_t member;
  Random chance;
  pb::Envelope envelope;  // reused
  std::unique_ptr<Gossip> gossip;
  uint64_t life = 0;   // of this machine; each start and each kill begins another
  uint64_t boots = 0;  // what its restart counter says
  bool paused = false;
  bool is_off = false;
  std::map<size_t, Instant> streams_in;  // by sender: when its stream was last used
  Instant armed_for = kNever;
  size_t waiting_datagrams = 0;
  std::vector<Lan::Message> waiting;  // in the sockets of a paused member
  Traffic traffic;
};

Swarm::Swarm(size_t members, uint64_t seed, GossipConfig config)
    : config_(config),
      random_(seed),
      opinions_(members),
      lan_(
          queue_, random_.fork("lan"), members, [this](Lan::Message& message) { receive(message); },
          [this](size_t from, size_t to, StreamLoss loss) { on_stream_lost(from, to, loss); }) {
  for (size_t member = 0; member < members; ++member) {
    hosts_.push_back(std::make_unique<Host>(*this, member));
    everybody_.push_back(member);
  }
  // A monotonic clock starts anywhere but at zero.
  queue_.run_until(Instant(std::chrono::seconds(1000)));
}

Swarm::~Swarm() = default;

MemberInfo Swarm::info(size_t member) const {
  MemberInfo result;
  result.id = id(member);
  result.name = "storage-" + std::to_string(member);
  result.peer = address_of(member, kPeerPort);
  result.client = address_of(member, kClientPort);
  return result;
}

void Swarm::start_all() {
  for (size_t member = 0; member < size(); ++member) {
    queue_.after(random_.between(Duration(0), kStartWithin), [this, member] { start(member); });
  }
  run(kStartWithin);
}

void Swarm::start(size_t member, const std::vector<size_t>& knows) {
  Host& host = *hosts_[member];
  assert(!host.gossip);
  ++host.life;
  host.is_off = false;
  MemberInfo self = info(member);
  self.incarnation = host.boots++ << 32;
  host.gossip = std::make_unique<Gossip>(config_, std::move(self), host);
  opinions_.start(member);
  host.gossip->set_topology(kTopologyEpoch, kTopologyDigest);
  const auto skew_ms = static_cast<int64_t>(host.chance.below(kSkewMaxMs));
  host.gossip->set_wall_clock(
      {now(), now().time_since_epoch() / std::chrono::milliseconds(1) + skew_ms});
  host.gossip->start(now());
  for (const size_t other : knows) host.gossip->add_member(info(other), now());
  arm(member);
}

void Swarm::set_lives(size_t member, uint64_t lives) {
  hosts_[member]->boots = lives;
}

void Swarm::kill(size_t member) {
  Host& host = *hosts_[member];
  for (const auto& [from, used_at] : host.streams_in) {
    if (now() - used_at < kStreamIdleMax)
      lan_.lose_stream(from, member, StreamLoss::kBroken, kReconnectDelay);
  }
  switch_off(member);
  host.is_off = false;
}

void Swarm::switch_off(size_t member) {
  Host& host = *hosts_[member];
  host.is_off = true;
  host.streams_in.clear();
  ++host.life;
  host.gossip.reset();
  host.paused = false;
  host.waiting.clear();
  host.waiting_datagrams = 0;
  host.armed_for = kNever;
  opinions_.stop(member);
}

void Swarm::pause(size_t member) {
  hosts_[member]->paused = true;
}

void Swarm::resume(size_t member) {
  Host& host = *hosts_[member];
  host.paused = false;
  if (!host.gossip) return;
  if (host.gossip->next_deadline() <= now()) host.gossip->on_time(now());
  host.waiting_datagrams = 0;
  for (const Lan::Message& message : std::exchange(host.waiting, {})) hear(member, message);
  arm(member);
}

void Swarm::run(Duration duration) {
  queue_.run_until(now() + duration);
}

bool Swarm::run_until(const std::function<bool()>& done, Duration at_most) {
  const Instant end = now() + at_most;
  while (!done()) {
    if (!queue_.run_one(end)) return done();
  }
  return true;
}

uint64_t Swarm::accuse(size_t member) {
  Gossip& gossip = *hosts_[member]->gossip;
  const size_t accuser = (member + 1) % size();
  MemberInfo accused = gossip.self();
  accused.liveness = Liveness::kSuspect;
  pb::GossipPacket packet;
  membership::encode({accused, id(accuser)}, packet.add_rumors());
  gossip.on_packet(id(accuser), address_of(accuser, kPeerPort), packet, now());
  arm(member);
  return gossip.self().incarnation;
}

Gossip& Swarm::operator[](size_t member) {
  return *hosts_[member]->gossip;
}

const Traffic& Swarm::traffic(size_t member) const {
  return hosts_[member]->traffic;
}

void Swarm::transmit(size_t from, const Address& to, Channel channel, std::string bytes) {
  const size_t target = member_at(to);
  assert(target < size());
  lan_.send({from, target, channel, std::move(bytes)});
}

void Swarm::receive(Lan::Message& message) {
  Host& host = *hosts_[message.to];
  const bool is_datagram = message.channel == Channel::kDatagram;
  if (!host.gossip) {
    if (!is_datagram && !host.is_off)
      lan_.lose_stream(message.from, message.to, StreamLoss::kRefused);
    return;
  }
  if (!is_datagram) host.streams_in[message.from] = now();
  if (!host.paused) {
    hear(message.to, message);
    arm(message.to);
    return;
  }
  if (is_datagram && host.waiting_datagrams == kHeldDatagramsMax) return;
  host.waiting_datagrams += is_datagram;
  host.waiting.push_back(std::move(message));
}

void Swarm::on_stream_lost(size_t from, size_t to, StreamLoss loss) {
  const Host& host = *hosts_[from];
  if (!host.gossip || host.paused) return;
  host.gossip->on_stream_lost(address_of(to, kPeerPort), loss, now());
  arm(from);
}

void Swarm::hear(size_t member, const Lan::Message& message) {
  Host& host = *hosts_[member];
  const bool is_datagram = message.channel == Channel::kDatagram;
  (is_datagram ? host.traffic.datagram_bytes_in : host.traffic.stream_bytes_in) +=
      message.bytes.size();
  host.traffic.datagrams_in += is_datagram;
  const auto sink = [&](pb::Envelope& envelope) {
    const NodeId from{envelope.from()};
    const Address sender = Address::from_bytes(envelope.sender());
    if (envelope.has_gossip()) {
      host.gossip->on_packet(from, sender, envelope.gossip(), now());
    } else {
      host.gossip->on_push_pull(from, sender, envelope.push_pull(), now());
    }
  };
  const node::FrameError error =
      is_datagram ? node::FrameReader::read_datagram(message.bytes, kClusterId, sink)
                  : node::FrameReader().feed(message.bytes, kClusterId, sink);
  assert(error == node::FrameError::kNone);
  static_cast<void>(error);
  if (on_heard) on_heard(member);
}

void Swarm::arm(size_t member) {
  Host& host = *hosts_[member];
  if (!host.gossip || host.paused) return;
  const Instant at = host.gossip->next_deadline();
  if (at >= host.armed_for) return;  // what fires before that arms anew
  host.armed_for = at;
  queue_.at(at, [this, member, life = host.life, at] { fire(member, life, at); });
}

void Swarm::fire(size_t member, uint64_t life, Instant armed_for) {
  Host& host = *hosts_[member];
  if (host.life != life || host.armed_for != armed_for) return;
  host.armed_for = kNever;
  if (host.paused) return;
  if (host.gossip->next_deadline() <= now()) host.gossip->on_time(now());
  arm(member);
}

}  // namespace torc::sim
