#include "tests/gossip_sim/lan.h"

namespace torc::sim {
namespace {

using membership::StreamLoss;
using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration kLatencyMin = microseconds(100);
constexpr Duration kLatencyMax = microseconds(1000);
constexpr uint32_t kTailPerMillion = 10'000;
constexpr int kTailFactor = 8;

// Linux: the first repetition of a SYN comes after a second, of data after 200 ms, then twice as
// late each time. Nobody waits for a connection for longer than the limit.
constexpr Duration kSynTimeout = seconds(1);
constexpr Duration kDataTimeout = milliseconds(200);
constexpr Duration kStreamPatience = seconds(10);
constexpr Duration kGivenUp = Duration::max();

}  // namespace

Lan::Lan(EventQueue& queue, Random random, size_t hosts, Receiver receiver, LossSink on_loss)
    : queue_(queue),
      random_(random),
      hosts_(hosts),
      receiver_(std::move(receiver)),
      on_loss_(std::move(on_loss)) {}

void Lan::lose_at(size_t host, uint32_t incoming, uint32_t outgoing) {
  hosts_[host].loss_in = incoming;
  hosts_[host].loss_out = outgoing;
}

Duration Lan::latency() {
  const Duration result = random_.between(kLatencyMin, kLatencyMax);
  return random_.chance(kTailPerMillion) ? result * kTailFactor : result;
}

bool Lan::is_cut(size_t from, size_t to) const {
  return (from < split_) != (to < split_) || cuts_.contains({from, to});
}

bool Lan::loses(size_t from, size_t to) {
  return random_.chance(loss_) || random_.chance(hosts_[from].loss_out) ||
         random_.chance(hosts_[to].loss_in);
}

Duration Lan::repeats(size_t from, size_t to, bool and_back, Duration timeout) {
  Duration waited{0};
  while (loses(from, to) || (and_back && loses(to, from))) {
    waited += timeout;
    timeout *= 2;
    if (waited > kStreamPatience) return kGivenUp;
  }
  return waited;
}

void Lan::send(Message message) {
  if (hold_back(message.from, message)) return;
  const size_t from = message.from;
  const size_t to = message.to;
  if (message.channel == node::Channel::kDatagram) {
    if (!loses(from, to)) carry(std::move(message), latency());
    return;
  }
  if (rejects_.contains({from, to})) return lose_stream(from, to, StreamLoss::kRefused);
  const bool is_open = !is_cut(from, to) && !is_cut(to, from);
  const Duration handshake = is_open ? repeats(from, to, true, kSynTimeout) : kGivenUp;
  const Duration data = handshake != kGivenUp ? repeats(from, to, false, kDataTimeout) : kGivenUp;
  if (data == kGivenUp) return lose_stream(from, to, StreamLoss::kBroken, kStreamPatience);
  carry(std::move(message), handshake + data + latency() + latency() + latency());
}

void Lan::lose_stream(size_t from, size_t to, StreamLoss loss, Duration delay) {
  queue_.after(delay + latency(), [this, from, to, loss] { on_loss_(from, to, loss); });
}

void Lan::carry(Message message, Duration delay) {
  queue_.after(delay, [this, message = std::move(message)]() mutable { arrive(message); });
}

void Lan::arrive(Message& message) {
  if (is_cut(message.from, message.to) || hold_back(message.to, message)) return;
  ++carried_;
  receiver_(message);
}

bool Lan::hold_back(size_t host, Message& message) {
  Host& holder = hosts_[host];
  if (!holder.is_held) return false;
  const bool is_datagram = message.channel == node::Channel::kDatagram;
  if (is_datagram && holder.held_datagrams == kHeldDatagramsMax) return true;
  holder.held_datagrams += is_datagram;
  holder.held.push_back(std::move(message));
  return true;
}

void Lan::release(size_t host) {
  Host& holder = hosts_[host];
  holder.is_held = false;
  holder.held_datagrams = 0;
  for (Message& message : std::exchange(holder.held, {})) {
    if (message.from == host) {
      send(std::move(message));
    } else {
      carry(std::move(message), Duration(0));
    }
  }
}

}  // namespace torc::sim
