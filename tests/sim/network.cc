#include "tests/sim/network.h"

#include <algorithm>
#include <cassert>
#include <utility>

namespace torc::sim {

using membership::StreamLoss;
using std::chrono::milliseconds;

size_t Network::attach(const Address& address, NetworkEndpoint& endpoint) {
  assert(!by_address_.contains(address) && links_.empty() == endpoints_.empty());
  by_address_[address] = endpoints_.size();
  endpoints_.push_back({address, &endpoint});
  links_.assign(endpoints_.size() * endpoints_.size(), Link{});
  return endpoints_.size() - 1;
}

void Network::set_up(size_t endpoint) {
  endpoints_[endpoint].up = true;
  endpoints_[endpoint].is_unreachable = false;
}

void Network::set_unreachable(size_t endpoint) {
  assert(!endpoints_[endpoint].up);
  endpoints_[endpoint].is_unreachable = true;
}

void Network::move(size_t endpoint, const Address& address) {
  assert(!endpoints_[endpoint].up && !by_address_.contains(address));
  by_address_.erase(endpoints_[endpoint].address);
  by_address_[address] = endpoint;
  endpoints_[endpoint].address = address;
}

void Network::set_down(size_t endpoint) {
  Endpoint& dead = endpoints_[endpoint];
  dead.up = false;
  ++dead.life;
  for (size_t other = 0; other < endpoints_.size(); ++other) {
    if (other == endpoint) continue;
    // The peer's kernel hears of it at once, unless the way back is cut: then the stream stalls.
    Link& to_dead = link(other, endpoint);
    for (const StreamPtr& stream : to_dead.streams) {
      if (stream && link(endpoint, other).cuts == 0)
        break_stream(other, endpoint, stream, latency(to_dead));
    }
    // What the dead one had sent may still arrive, even after the first words of its next life, or
    // not.
    for (StreamPtr& stream : link(endpoint, other).streams) {
      if (stream && random_.coin()) drop(*stream);
      stream = nullptr;
    }
  }
}

void Network::drop(Stream& stream) {
  stream.broken = true;
  figures_.lost += stream.held.size();
  stream.held.clear();
}

void Network::send(size_t from, const Address& to, node::Channel channel, std::string bytes) {
  ++figures_.sent;
  const auto found = by_address_.find(to);
  if (found == by_address_.end()) {
    ++figures_.lost;
    if (channel != node::Channel::kDatagram)
      tell_loss(from, to, StreamLoss::kBroken, milliseconds(1));
  } else if (channel == node::Channel::kDatagram) {
    send_datagram(from, found->second, std::move(bytes));
  } else if (Link& rejecting = link(from, found->second); rejecting.rejects) {
    ++figures_.lost;
    tell_loss(from, to, StreamLoss::kRefused, latency(rejecting));
  } else if (const std::pair way(from, found->second);
             std::ranges::count(config_.without_streams, way) > 0 ||
             (channel == config_.dead_stream && config_.dead_link.value_or(way) == way)) {
    ++figures_.lost;
  } else {
    send_stream(from, found->second, channel, std::move(bytes));
  }
}

size_t Network::bytes_under_way(size_t from, size_t to) {
  size_t bytes = 0;
  for (const StreamPtr& stream : link(from, to).streams)
    bytes += stream ? stream->bytes_under_way : 0;
  return bytes;
}

// Mostly near the minimum, with a tail.
Duration Network::latency(const Link& link) {
  Duration result = random_.between(config_.latency_min, config_.latency_max);
  if (random_.chance(20'000)) result *= 8;
  return result + link.clog;
}

void Network::send_datagram(size_t from, size_t to, std::string bytes) {
  Link& way = link(from, to);
  if (random_.chance(config_.datagram_loss)) {
    ++figures_.lost;
    return;
  }
  Duration delay = latency(way);
  if (random_.chance(config_.datagram_reorder)) {
    ++figures_.reordered;
    delay += random_.between(milliseconds(1), milliseconds(800));
  }
  if (random_.chance(config_.datagram_duplicate)) {
    ++figures_.duplicated;
    queue_.after(delay + random_.between(Duration(0), milliseconds(500)),
                 [this, from, to, copy = bytes] { arrive_datagram(from, to, copy); });
  }
  queue_.after(delay,
               [this, from, to, sent = std::move(bytes)] { arrive_datagram(from, to, sent); });
}

void Network::arrive_datagram(size_t from, size_t to, std::string_view bytes) {
  const bool is_dropped = std::ranges::count(config_.without_datagrams, std::pair(from, to)) > 0;
  if (link(from, to).cuts > 0 || !endpoints_[to].up || is_dropped) {
    ++figures_.lost;
    return;
  }
  ++figures_.delivered;
  // A refused datagram is dropped silently.
  (void)endpoints_[to].sink->on_bytes(node::Channel::kDatagram, bytes);
}

void Network::send_stream(size_t from, size_t to, node::Channel channel, std::string bytes) {
  Link& way = link(from, to);
  StreamPtr& present = way.stream(channel);
  if (present && random_.chance(config_.stream_break)) {
    break_stream(from, to, present, latency(way));
  }
  if (!present) {
    present = std::make_shared<Stream>();
    present->channel = channel;
    present->receiver_life = endpoints_[to].life;
    present->last_arrival = queue_.now() + latency(way) + latency(link(to, from));  // the handshake
  }
  Stream& stream = *present;
  if (random_.chance(config_.stream_loss)) {
    ++figures_.lost;
    return;
  }
  if (random_.chance(config_.stream_duplicate)) {
    ++figures_.duplicated;
    // Within the same exchange, or long after it.
    const Duration late = random_.between(Duration(0), milliseconds(random_.coin() ? 10 : 3000));
    schedule_stream(from, to, present, stream.last_arrival + late, bytes);
  }
  stream.last_departure = std::max({stream.last_departure, queue_.now(), way.stalled_until});
  if (config_.stream_bytes_per_ms != 0) {
    stream.last_departure +=
        std::chrono::microseconds(bytes.size() * 1000 / config_.stream_bytes_per_ms);
  }
  if (channel == node::Channel::kBulk && config_.bulk_in_bytes_per_ms != 0) {
    Instant& until = endpoints_[to].bulk_in_until;
    stream.last_departure = until =
        std::max(until, stream.last_departure) +
        std::chrono::microseconds(bytes.size() * 1000 / config_.bulk_in_bytes_per_ms);
  }
  Instant at =
      std::max(stream.last_departure + latency(way) + config_.stream_delay, stream.last_arrival);
  if (random_.chance(config_.stream_reorder)) {
    ++figures_.reordered;
    at += random_.between(milliseconds(1), milliseconds(2000));
  } else {
    stream.last_arrival = at;
  }
  schedule_stream(from, to, present, at, std::move(bytes));
}

void Network::schedule_stream(size_t from, size_t to, StreamPtr stream, Instant at,
                              std::string bytes) {
  stream->bytes_under_way += bytes.size();
  queue_.at(at, [this, from, to, stream = std::move(stream), sent = std::move(bytes)]() mutable {
    arrive_stream(from, to, stream, std::move(sent));
  });
}

void Network::arrive_stream(size_t from, size_t to, const StreamPtr& stream, std::string bytes) {
  Link& way = link(from, to);
  if (stream->broken) {
    ++figures_.lost;
  } else if (way.cuts == 0 && stream->held.empty()) {
    deliver_stream(from, to, stream, bytes);
  } else if (stream != way.stream(stream->channel)) {
    // Its sender is dead and sends nothing twice.
    ++figures_.lost;
    drop(*stream);
  } else {
    stream->held.push_back(std::move(bytes));
    if (stream->held.size() > 1) return;
    queue_.after(random_.between(config_.stall_min, config_.stall_max), [this, from, to, stream] {
      if (!stream->held.empty()) break_stream(from, to, stream, Duration(0));
    });
  }
}

void Network::deliver_stream(size_t from, size_t to, const StreamPtr& stream,
                             std::string_view bytes) {
  stream->bytes_under_way -= bytes.size();
  const Endpoint& receiver = endpoints_[to];
  if (!receiver.up || receiver.life != stream->receiver_life) {
    ++figures_.lost;
    // Connection refused or reset, told on the way back; a cut there leaves the sender longer in
    // the dark.
    const bool silent = link(to, from).cuts > 0;
    const bool is_refused =
        !silent && !receiver.is_unreachable && receiver.life == stream->receiver_life;
    break_stream(
        from, to, stream,
        silent ? random_.between(config_.stall_min, config_.stall_max) : latency(link(to, from)),
        is_refused ? StreamLoss::kRefused : StreamLoss::kBroken);
    return;
  }
  ++figures_.delivered;
  if (!receiver.sink->on_bytes(node::Channel::kStream, bytes)) {
    break_stream(from, to, stream, latency(link(to, from)));
  }
}

void Network::release_held(size_t from, size_t to, const StreamPtr& stream) {
  if (stream->broken || link(from, to).cuts > 0) return;
  std::deque<std::string> held = std::exchange(stream->held, {});
  for (const std::string& bytes : held) {
    if (stream->broken) {
      ++figures_.lost;
    } else {
      deliver_stream(from, to, stream, bytes);
    }
  }
}

void Network::break_stream(size_t from, size_t to, const StreamPtr& stream, Duration until_noticed,
                           StreamLoss loss) {
  drop(*stream);
  StreamPtr& present = link(from, to).stream(stream->channel);
  if (present != stream) return;  // its sender is dead and cannot be told
  ++figures_.streams_broken;
  tell_loss(from, endpoints_[to].address, loss, until_noticed);
  present = nullptr;
}

void Network::tell_loss(size_t from, const Address& to, StreamLoss loss, Duration delay) {
  queue_.after(delay, [this, from, to, loss, life = endpoints_[from].life] {
    if (endpoints_[from].up && endpoints_[from].life == life) {
      endpoints_[from].sink->on_stream_lost(to, loss);
    }
  });
}

void Network::cut(size_t from, size_t to) {
  ++link(from, to).cuts;
}

void Network::mend(size_t from, size_t to) {
  Link& way = link(from, to);
  if (way.cuts == 0 || --way.cuts > 0) return;
  // The sender's kernel tries again some time after the way is free.
  for (const StreamPtr& stream : way.streams) {
    if (!stream || stream->held.empty()) continue;
    queue_.after(random_.between(Duration(0), milliseconds(900)),
                 [this, from, to, stream] { release_held(from, to, stream); });
  }
}

void Network::reject(size_t from, size_t to, bool rejects) {
  Link& way = link(from, to);
  way.rejects = rejects;
  for (const StreamPtr& stream : way.streams) {
    if (stream && rejects) break_stream(from, to, stream, latency(way));
  }
}

void Network::clog(size_t from, size_t to, Duration delay) {
  link(from, to).clog = delay;
}

void Network::stall_streams(size_t from, size_t to, Duration time) {
  link(from, to).stalled_until = queue_.now() + time;
}

void Network::mend_all() {
  for (size_t from = 0; from < endpoints_.size(); ++from) {
    for (size_t to = 0; to < endpoints_.size(); ++to) {
      Link& way = link(from, to);
      way.clog = Duration(0);
      way.rejects = false;
      if (way.cuts == 0) continue;
      way.cuts = 1;
      mend(from, to);
    }
  }
}

}  // namespace torc::sim
