#include "daemon/shell/peers/peer_transport.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include "daemon/node/base/util/text.h"
#include "daemon/shell/peers/peer_tls.h"

namespace torc::shell {
namespace {

constexpr size_t kControlBytesMax = 256;  // of a message without a value
constexpr uint64_t kPeerSweepMs = 1000;
constexpr int kPeerBacklog = 512;
constexpr uint64_t kWarningEveryMs = 1000;
constexpr uint64_t kVersionWarningEveryMs = 60'000;  // such a daemon calls each second

bool is_bulk(const OutgoingLink& link) {
  return link.channel() == node::Channel::kBulk;
}

// Every release refuses another version in these words.
constexpr std::string_view kVersionRefusalEnd = " of the protocol between daemons, and no other";

}  // namespace

PeerTransport::PeerTransport(uv_loop_t* loop, ReadBuffer& buffer, const PeerLimits& limits,
                             PeerEvents& events)
    : loop_(loop),
      buffer_(buffer),
      limits_(limits),
      events_(events),
      sink_([this](pb::Envelope& message) {
        ++stats_.messages_received;
        events_.on_message(message);
      }),
      sweeper_(make_handle(uv_timer_init, loop, this)) {
  uv_timer_start(
      sweeper_.get(), [](uv_timer_t* timer) { static_cast<PeerTransport*>(timer->data)->sweep(); },
      kPeerSweepMs, kPeerSweepMs);
}

PeerTransport::~PeerTransport() = default;

std::expected<Address, std::string> PeerTransport::listen(const Address& address) {
  auto opened = Listener::open(loop_, address, "peers", kPeerBacklog,
                               [this](uv_os_sock_t socket) { accept(socket); });
  if (!opened) return std::unexpected(std::move(opened.error()));
  listener_ = *std::move(opened);
  return listener_->address();
}

bool PeerTransport::send(const Address& to, const pb::Envelope& message, node::Channel stream) {
  auto at = outgoing_.find({to, stream});
  if (at == outgoing_.end()) {
    if (!to || (outgoing_.size() >= limits_.links_out_max && !drop_idlest_link())) {
      ++stats_.messages_dropped;
      return false;
    }
    auto link = std::make_unique<OutgoingLink>(loop_, to, stream, limits_.outgoing,
                                               static_cast<OutgoingLink::Owner&>(*this));
    at = outgoing_.emplace(Route{to, stream}, std::move(link)).first;
  }
  if (!has_room(*at->second, message) || !at->second->send(message, cluster_id_)) {
    ++stats_.messages_dropped;
    return false;
  }
  ++stats_.messages_sent;
  count_queued(*at->second);
  return true;
}

// A peer that takes nothing must not use up the room of the others, nor values the room of votes,
// acknowledgements and refusals.
bool PeerTransport::has_room(const OutgoingLink& link, const pb::Envelope& message) const {
  const size_t shared = limits_.queued_bytes_max;
  const size_t queued = queued_bytes_[is_bulk(link)];
  if (queued < shared) return true;
  if (queued >= 2 * shared) return false;
  if (link.counted_bytes < shared / outgoing_.size()) return true;
  return queued < shared + shared / 2 && message.ByteSizeLong() <= kControlBytesMax;
}

// Closes one outgoing link to make room, so that messages from ever new addresses cannot block
// replies to others. Links that never connected go first, then the one unused longest.
bool PeerTransport::drop_idlest_link() {
  const auto rank = [](const OutgoingLink& link) {
    return std::pair(link.is_connected(), link.last_used_ms());
  };
  auto idlest = outgoing_.end();
  for (auto at = outgoing_.begin(); at != outgoing_.end(); ++at) {
    const OutgoingLink& link = *at->second;
    if (link.is_dirty() || (link.is_connected() && link.queued_bytes() > 0)) continue;
    if (idlest == outgoing_.end() || rank(link) < rank(*idlest->second)) idlest = at;
  }
  if (idlest == outgoing_.end()) return false;
  if (idlest->second->queued_bytes() > 0)
    events_.on_lost(idlest->second->to(), membership::StreamLoss::kBroken);
  queued_bytes_[is_bulk(*idlest->second)] -= idlest->second->counted_bytes;
  outgoing_.erase(idlest);
  return true;
}

void PeerTransport::set_cluster(uint64_t cluster_id) {
  cluster_id_ = cluster_id;
  for (const auto& [route, link] : outgoing_) link->finish_frame();
}

void PeerTransport::set_keys(SharedKeys keys) {
  keys_ = std::move(keys);
  tls_ = peer_tls(keys_);
  for (const auto& [route, link] : outgoing_) {
    if (!link->key_id().empty() && keys_->find(link->key_id()) == nullptr) {
      link->lose("its cluster key is no longer valid");
    }
  }
  for (auto at = incoming_.begin(); at != incoming_.end();) {
    const auto here = at++;
    if (keys_->find(here->second->key_id()) == nullptr) close(here);
  }
}

void PeerTransport::flush() {
  flushing_.swap(dirty_);
  for (OutgoingLink* link : flushing_) {
    link->flush();
    count_queued(*link);
  }
  flushing_.clear();
}

void PeerTransport::count_queued(OutgoingLink& link) {
  const size_t bytes = link.queued_bytes();
  queued_bytes_[is_bulk(link)] += bytes - std::exchange(link.counted_bytes, bytes);
}

bool PeerTransport::is_drained() const {
  for (const auto& [route, link] : outgoing_) {
    if (link->is_connected() && link->queued_bytes() > 0) return false;
  }
  return true;
}

void PeerTransport::on_link_lost(OutgoingLink& link, const char* reason,
                                 membership::StreamLoss loss) {
  ++stats_.links_lost;
  count_queued(link);
  spdlog::debug("stream to {} lost: {}", link.to().to_string(), reason);
  events_.on_lost(link.to(), loss);
}

void PeerTransport::on_link_refused(OutgoingLink& link, std::string_view words) {
  const std::string_view line = words.substr(0, words.find_first_of("\r\n"));
  if (line.ends_with(refusal(node::FrameError::kCluster))) events_.on_foreign_peer(link.to());
  if (line.ends_with(kVersionRefusalEnd)) return warn_of_version(link.to());
  if (!may_warn()) return;
  if (line.starts_with("-ERR unknown command") || line.starts_with("-ERR Protocol error") ||
      line.starts_with("-NOAUTH")) {
    return spdlog::warn("{} is a port for clients: daemons need the peer address",
                        link.to().to_string());
  }
  spdlog::warn("{} refuses a stream: {}", link.to().to_string(),
               node::printable(line, OutgoingLink::kRefusalBytesMax));
}

void PeerTransport::accept(uv_os_sock_t socket) {
  const uint64_t id = next_incoming_++;
  auto link = std::make_unique<IncomingLink>(id, loop_, socket, buffer_,
                                             static_cast<IncomingLink::Owner&>(*this));
  if (!link->is_open()) return;
  if (incoming_.size() >= limits_.links_in_max) {
    // Who has not spoken makes room, the oldest first: strangers must not keep daemons out.
    ++stats_.links_refused;
    const auto oldest = [this](bool has_greeted) {
      return std::ranges::find_if(incoming_, [&](const auto& entry) {
        return !entry.second->has_spoken() && entry.second->has_greeted() == has_greeted;
      });
    };
    auto stranger = oldest(false);
    if (stranger == incoming_.end()) stranger = oldest(true);
    if (stranger == incoming_.end()) return;
    close(stranger);
  }
  incoming_.emplace(id, std::move(link));
}

std::string PeerTransport::refusal(node::FrameError error) const {
  switch (error) {
    case node::FrameError::kNotTorc:
      return "this port is for other torc daemons; clients connect to " +
             limits_.clients.to_string();
    case node::FrameError::kVersion:
      return "this daemon speaks versions " + std::to_string(node::kOldestVersion) + " and " +
             std::to_string(node::kNewestVersion) + std::string(kVersionRefusalEnd);
    case node::FrameError::kCluster:
      return "this daemon belongs to another cluster";
    default:
      return node::to_string(error);
  }
}

void PeerTransport::on_link_end(uint64_t id, node::FrameError error) {
  const auto at = incoming_.find(id);
  if (error != node::FrameError::kNone) {
    ++stats_.frame_errors[static_cast<size_t>(error)];
    if (error == node::FrameError::kCluster) events_.on_foreign_call(at->second->remote());
    if (!at->second->has_spoken()) at->second->say("-ERR " + refusal(error) + "\r\n");
    if (error == node::FrameError::kVersion) {
      warn_of_version(at->second->remote());
    } else if (may_warn()) {
      spdlog::warn("closed a peer stream from {}: {}", at->second->remote().to_string(),
                   node::to_string(error));
    }
  }
  close(at);
}

void PeerTransport::on_link_mismatch(uint64_t id, KeyMismatch mismatch) {
  const auto at = incoming_.find(id);
  ++stats_.key_mismatches;
  const char* reason = "it has another cluster key, or is a TLS client at the wrong port";
  if (mismatch == KeyMismatch::kNoneThere) {
    reason = "it has no cluster key; start it with --cluster-key";
    at->second->say("-ERR this daemon has a cluster key; start yours with --cluster-key\r\n");
  } else if (mismatch == KeyMismatch::kNoneHere) {
    reason =
        "it speaks TLS: a client at the wrong port, or a daemon that has a cluster key; if all "
        "others have one, start this one with --cluster-key";
    at->second->say("-ERR this daemon has no cluster key; start it with --cluster-key\r\n");
  }
  if (may_warn()) {
    spdlog::warn("closed a peer stream from {}: {}", at->second->remote().to_string(), reason);
  }
  close(at);
}

void PeerTransport::warn_of_version(const Address& other) {
  if (uv_now(loop_) < version_warning_at_ms_) return;
  version_warning_at_ms_ = uv_now(loop_) + kVersionWarningEveryMs;
  spdlog::warn(
      "the daemon at {} is ignored: it does not speak the cluster's version of the peer protocol. "
      "Install the same release on both; docs/OPERATIONS.md tells whether all daemons must stop",
      other.to_string());
}

bool PeerTransport::may_warn() {
  const uint64_t now_ms = uv_now(loop_);
  if (warned_at_ms_ != 0 && now_ms - warned_at_ms_ < kWarningEveryMs) return false;
  warned_at_ms_ = now_ms;
  return true;
}

void PeerTransport::close(Incoming::iterator at) {
  count_unfinished(*at->second, {});
  incoming_.erase(at);
}

void PeerTransport::on_link_read(uint64_t id) {
  IncomingLink& link = *incoming_.at(id);
  if (link.counted.stranger && link.has_spoken()) {
    // A daemon that has just started serves nothing until it has this one's answer.
    for (const auto& [route, outgoing] : outgoing_) outgoing->retry_soon();
  }
  count_unfinished(link, {.bytes = link.held_bytes(), .stranger = !link.has_spoken()});
  while (stranger_bytes_ > limits_.stranger_bytes_max) cut_off_largest(true);
  while (unfinished_bytes_ > limits_.unfinished_bytes_max) cut_off_largest(false);
}

void PeerTransport::count_unfinished(IncomingLink& link, IncomingLink::Counted now) {
  unfinished_bytes_ += now.bytes - link.counted.bytes;
  if (link.counted.stranger) stranger_bytes_ -= link.counted.bytes;
  if (now.stranger) stranger_bytes_ += now.bytes;
  link.counted = now;
}

// Among links that hold equally much, closes the newest.
void PeerTransport::cut_off_largest(bool only_strangers) {
  const auto rank = [&](const Incoming::value_type& entry) {
    const IncomingLink::Counted& counted = entry.second->counted;
    const bool eligible = counted.bytes > 0 && (counted.stranger || !only_strangers);
    const bool goes_first = only_strangers && !entry.second->has_greeted();
    return std::tuple(eligible, goes_first, counted.bytes, entry.first);
  };
  close(std::ranges::max_element(incoming_, {}, rank));
  ++stats_.links_cut_off;
}

void PeerTransport::sweep() {
  const uint64_t now_ms = uv_now(loop_);
  std::erase_if(outgoing_, [&](const auto& entry) {
    const OutgoingLink& link = *entry.second;
    const bool has_old_key = !link.key_id().empty() && link.key_id() != keys_->first().id;
    const uint64_t idle_ms_max =
        limits_.idle_ms_max / (link.channel() == node::Channel::kStream ? 1 : 10);
    return !link.is_dirty() && link.queued_bytes() == 0 &&
           (has_old_key || now_ms - link.last_used_ms() > idle_ms_max);
  });
  for (auto at = incoming_.begin(); at != incoming_.end();) {
    const auto here = at++;
    const IncomingLink& link = *here->second;
    if (link.has_spoken() || now_ms - link.accepted_at_ms() <= limits_.first_message_ms_max)
      continue;
    ++stats_.links_refused;
    close(here);
  }
}

PeerStats PeerTransport::stats() const {
  PeerStats stats = stats_;
  stats.links_out = outgoing_.size();
  stats.links_in = incoming_.size();
  stats.queued_bytes = queued_bytes_[0] + queued_bytes_[1];
  stats.unfinished_bytes = unfinished_bytes_;
  return stats;
}

}  // namespace torc::shell
