#include "daemon/node/base/runtime/parcels.h"

#include <algorithm>
#include <utility>

#include "daemon/node/base/messages/frame.h"
#include "daemon/node/base/messages/payload.h"
#include "daemon/node/base/runtime/runtime.h"

namespace torc::node {
namespace {

constexpr Duration kParcelLookInterval = std::chrono::milliseconds(250);

}  // namespace

Parcels::Peer& Parcels::peer_at(const Address& address) {
  if (peers_.empty()) runtime_.deadlines.set(runtime_.now.at + kParcelLookInterval, *this, 0);
  return peers_[address];
}

std::optional<Instant> Parcels::moved_at(const Address& peer, uint64_t operation) const {
  const auto at = peers_.find(peer);
  if (at == peers_.end()) return std::nullopt;
  for (const auto& [id, parcel] : at->second.in) {
    if (parcel.operation == operation) return moved_at(at->second, parcel);
  }
  const auto goes = [=](const auto& one) { return one.second.offer.operation() == operation; };
  if (std::ranges::none_of(at->second.out, goes)) return std::nullopt;
  return at->second.moved_at;
}

// If the peer lives, its offers come again. It cannot know that pieces were lost.
void Parcels::on_peer_lost(const Address& peer) {
  const auto at = peers_.find(peer);
  if (at == peers_.end()) return;
  at->second.in.clear();
  for (auto& [id, parcel] : at->second.out) {
    if (parcel.offer.may_lack_pieces()) continue;
    parcel.offer.set_may_lack_pieces(true);
    // Only once, or a slow link would carry the pieces many times.
    send_offer(peer, parcel, /*may_lack_pieces=*/true);
  }
}

void Parcels::on_deadline(uint64_t /*cookie*/) {
  for (auto& [address, peer] : peers_) {
    look_at_outgoing(address, peer);
    look_at_incoming(address, peer);
  }
  std::erase_if(peers_,
                [](const auto& one) { return one.second.out.empty() && one.second.in.empty(); });
  if (!peers_.empty()) runtime_.deadlines.set(runtime_.now.at + kParcelLookInterval, *this, 0);
}

// ---- The sender

bool Parcels::is_on_offer(const Address& to, pb::Envelope::MessageCase kind,
                          uint64_t operation) const {
  const auto peer = peers_.find(to);
  return peer != peers_.end() && std::ranges::any_of(peer->second.out, [=](const auto& one) {
           return one.second.offer.operation() == operation && one.second.offer.kind() == kind;
         });
}

void Parcels::offer(const Address& to, const pb::Envelope& message, Permit permit) {
  const uint64_t operation = payload_of(message).operation;
  if (is_on_offer(to, message.message_case(), operation)) return;
  const size_t size = message.ByteSizeLong();
  while (offered_bytes_ > 0 && offered_bytes_ + size > runtime_.config.offered_bytes_max) {
    const auto bytes_of = [](const auto& one) { return one.second.out_bytes; };
    Peer& fullest = std::ranges::max_element(peers_, {}, bytes_of)->second;
    withdraw(fullest, fullest.out.begin()->first);
  }
  // From a random number on, so that pulls for an earlier process find nothing.
  last_id_ = (last_id_ != 0 ? last_id_ : runtime_.env.random() >> 1) + 1;
  Outgoing parcel{{}, message.SerializeAsString(), std::move(permit), runtime_.now.at};
  parcel.offer.set_id(last_id_);
  parcel.offer.set_size(static_cast<uint32_t>(size));
  parcel.offer.set_kind(message.message_case());
  parcel.offer.set_operation(operation);
  Peer& peer = peer_at(to);
  if (peer.out.size() == kOffersMax) withdraw(peer, peer.out.begin()->first);
  peer.out_bytes += size;
  offered_bytes_ += size;
  send_offer(to, peer.out.emplace(last_id_, std::move(parcel)).first->second);
}

void Parcels::send_offer(const Address& to, const Outgoing& parcel, bool may_lack_pieces) {
  pb::Envelope message;
  *message.mutable_parcel_offer() = parcel.offer;
  message.mutable_parcel_offer()->set_may_lack_pieces(may_lack_pieces);
  runtime_.send(to, Channel::kStream, message);
}

void Parcels::withdraw(Peer& peer, uint64_t id) {
  const size_t size = peer.out.extract(id).mapped().bytes.size();
  peer.out_bytes -= size;
  offered_bytes_ -= size;
}

void Parcels::on_pull(const pb::Envelope& message) {
  const pb::ParcelPull& asked = message.parcel_pull();
  const Address to = Address::from_bytes(message.sender());
  const auto peer = peers_.find(to);
  const bool is_known = peer != peers_.end() && peer->second.out.contains(asked.id());
  pb::Envelope answer;
  pb::ParcelPiece& piece = *answer.mutable_parcel_piece();
  piece.set_id(asked.id());
  if (!is_known) {
    if (asked.bytes() != 0) runtime_.send(to, Channel::kStream, answer);
    return;
  }
  Outgoing& parcel = peer->second.out.at(asked.id());
  if (asked.has_moved() || asked.bytes() != 0) parcel.moved_at = runtime_.now.at;
  if (asked.has_moved()) peer->second.moved_at = runtime_.now.at;
  if (asked.offset() >= parcel.bytes.size()) return withdraw(peer->second, asked.id());
  if (asked.bytes() == 0) return;
  parcel.offer.clear_may_lack_pieces();
  piece.set_offset(asked.offset());
  piece.mutable_bytes()->assign(parcel.bytes, asked.offset(), asked.bytes());
  runtime_.send(to, Channel::kBulk, answer);
}

void Parcels::look_at_outgoing(const Address& to, Peer& peer) {
  for (auto at = peer.out.begin(); at != peer.out.end();) {
    const auto& [id, parcel] = *at++;
    const Duration silence = runtime_.now.at - parcel.moved_at;
    if (silence >= kStalledAfter) {
      withdraw(peer, id);
    } else if (silence >= kParcelLookInterval) {
      send_offer(to, parcel);
    }
  }
}

// ---- The receiver

void Parcels::on_offer(const pb::Envelope& message, bool is_wanted) {
  const pb::ParcelOffer& offer = message.parcel_offer();
  const Address from = Address::from_bytes(message.sender());
  if (!from || offer.size() == 0 || offer.size() > kFrameBytesMax) return;
  Peer& peer = peer_at(from);
  const auto [at, is_new] = peer.in.try_emplace(offer.id(), offer.operation(), offer.size());
  Incoming& parcel = at->second;
  parcel.heard_at = runtime_.now.at;
  if (!is_wanted) {
    send_pull(from, offer.id(), parcel.size, 0);
    peer.in.erase(at);
    return pull(from, peer);
  }
  if (offer.may_lack_pieces() && parcel.asked > parcel.bytes.size()) {
    parcel.asked = parcel.bytes.size();
    return pull(from, peer);
  }
  if (!is_new) return send_pull(from, offer.id(), 0, 0);
  Semaphore& room = runtime_.permits.arrivals;
  const auto go_on = [this, from] { pull(from, peers_.at(from)); };
  if (room.acquire(parcel.permit, parcel.size, static_cast<uint32_t>(message.from()), go_on))
    go_on();
}

// The oldest parcel and the one that lacks least take turns: neither small nor large ones starve.
void Parcels::pull(const Address& from, Peer& peer) {
  const size_t piece_bytes = runtime_.config.piece_bytes;
  size_t under_way = 0;
  for (const auto& [id, parcel] : peer.in) under_way += parcel.asked - parcel.bytes.size();
  if (under_way == 0) peer.awaited_since = peer.pulled_at = runtime_.now.at;
  while (under_way < kWindowPieces * piece_bytes) {
    const bool takes_oldest = peer.is_oldests_turn;
    auto next = peer.in.end();
    const auto left_of = [](const Incoming& parcel) { return parcel.size - parcel.asked; };
    for (auto at = peer.in.begin(); at != peer.in.end(); ++at) {
      if (at->second.permit.bytes() == 0 || left_of(at->second) == 0) continue;
      if (next == peer.in.end() || left_of(at->second) < left_of(next->second)) next = at;
      if (takes_oldest) break;
    }
    if (next == peer.in.end()) return;
    peer.is_oldests_turn = !takes_oldest;
    Incoming& parcel = next->second;
    const size_t bytes = std::min(left_of(parcel), piece_bytes);
    send_pull(from, next->first, parcel.asked, bytes);
    parcel.asked += bytes;
    parcel.last_pull = ++peer.pulls;
    under_way += bytes;
  }
}

void Parcels::send_pull(const Address& to, uint64_t id, size_t offset, size_t bytes) {
  pb::Envelope message;
  pb::ParcelPull& asked = *message.mutable_parcel_pull();
  asked.set_id(id);
  asked.set_offset(static_cast<uint32_t>(offset));
  asked.set_bytes(static_cast<uint32_t>(bytes));
  const Peer& peer = peers_.at(to);
  asked.set_has_moved(runtime_.now.at - moved_at(peer, peer.in.at(id)) < kRepeatAfter);
  runtime_.send(to, Channel::kStream, message);
}

std::optional<Parcels::Arrived> Parcels::on_piece(const pb::Envelope& message) {
  const pb::ParcelPiece& piece = message.parcel_piece();
  const Address from = Address::from_bytes(message.sender());
  const auto found = peers_.find(from);
  if (found == peers_.end()) return std::nullopt;
  Peer& peer = found->second;
  // Also a piece that is of no use shows that the line moves. Else the parcels behind it would be
  // given up, and their pieces be of no use in turn.
  if (!piece.bytes().empty()) peer.awaited_since = peer.pulled_at = peer.moved_at = runtime_.now.at;
  const auto at = peer.in.find(piece.id());
  if (at == peer.in.end()) return std::nullopt;
  Incoming& parcel = at->second;
  const size_t end = piece.offset() + piece.bytes().size();
  std::optional<Arrived> arrived;
  if (piece.bytes().empty()) {
    peer.in.erase(at);
  } else if (piece.offset() == parcel.bytes.size() && end <= parcel.size &&
             parcel.permit.bytes() != 0) {
    parcel.heard_at = piece_at_ = runtime_.now.at;
    parcel.bytes.reserve(parcel.size);
    parcel.bytes += piece.bytes();
    parcel.asked = std::max(parcel.asked, end);
    // Pieces come in the order of their pulls, so earlier ones that are still awaited are lost.
    for (auto& [id, other] : peer.in) {
      if (end == parcel.asked && other.last_pull < parcel.last_pull)
        other.asked = other.bytes.size();
    }
    if (end == parcel.size) {
      send_pull(from, piece.id(), end, 0);
      arrived.emplace().permit = std::move(parcel.permit);
      const bool is_sound =
          arrived->message.ParseFromString(parcel.bytes) && payload_of(arrived->message).bytes != 0;
      if (!is_sound) arrived.reset();
      peer.in.erase(at);
    }
  }
  pull(from, peer);
  return arrived;
}

void Parcels::look_at_incoming(const Address& from, Peer& peer) {
  const Instant now = runtime_.now.at;
  const auto is_awaited = [](const auto& one) {
    return one.second.asked > one.second.bytes.size();
  };
  const bool awaits = std::ranges::any_of(peer.in, is_awaited);
  const bool has_stalled = awaits && now - peer.awaited_since >= kStalledAfter;
  const bool repeats = now - peer.pulled_at >= kRepeatAfter;
  const Instant awaited_since = peer.awaited_since;
  for (auto at = peer.in.begin(); at != peer.in.end();) {
    Incoming& parcel = at->second;
    if (now - parcel.heard_at >= kStalledAfter || has_stalled) {
      send_pull(from, at->first, parcel.size, 0);
      at = peer.in.erase(at);
      continue;
    }
    if (repeats) parcel.asked = parcel.bytes.size();
    ++at;
  }
  pull(from, peer);
  if (awaits) peer.awaited_since = awaited_since;
}

}  // namespace torc::node
