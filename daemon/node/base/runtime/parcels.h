// Parcels: how a large message crosses the network. Its sender only offers it. The receiver takes a
// permit for its size, pulls it in pieces, and then handles it like any message that has come late.
// So no link has more than a window of pieces under way, however slow it is. A parcel can be lost,
// like any message. Owned by the Runtime, which sends all large messages this way.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "daemon/node/base/proto/peer.pb.h"
#include "daemon/node/base/runtime/part.h"
#include "daemon/node/base/util/semaphore.h"
#include "membership/address.h"
#include "membership/instant.h"

namespace torc::node {

class Runtime;

class Parcels final : public Part {
 public:
  static constexpr size_t kWindowPieces = 16;  // asked of one peer, and not yet here
  static constexpr size_t kOffersMax = 1024;   // to one peer
  // Pulls are repeated after so long without a piece. A parcel is given up after the second time.
  static constexpr Duration kRepeatAfter = std::chrono::seconds(1);
  static constexpr Duration kStalledAfter = std::chrono::seconds(3);

  // A message that has come whole, with the permit under which it came.
  struct Arrived {
    pb::Envelope message;
    Permit permit;
  };

  explicit Parcels(Runtime& runtime) : runtime_(runtime) {}

  // Does nothing if a message of this kind and operation is on offer there. `permit` ends with the
  // parcel. Beyond the limits, the peer that has most loses its oldest.
  void offer(const Address& to, const pb::Envelope& message, Permit permit);
  bool is_on_offer(const Address& to, pb::Envelope::MessageCase kind, uint64_t operation) const;
  // If a parcel of this operation is under way to or from the peer: when bytes of any last passed
  // between the two, or came for those that are before it in the line.
  std::optional<Instant> moved_at(const Address& peer, uint64_t operation) const;
  // The same for any operation; zero if no parcel is under way.
  Instant moved_at(const Address& peer) const {
    const auto at = peers_.find(peer);
    return at != peers_.end() ? at->second.moved_at : Instant();
  }
  bool is_idle() const { return peers_.empty(); }

  // Offers are repeated, so one that is not wanted any more leaves its line.
  void on_offer(const pb::Envelope& message, bool is_wanted);
  void on_pull(const pb::Envelope& message);
  std::optional<Arrived> on_piece(const pb::Envelope& message);
  void on_peer_lost(const Address& peer);
  void on_deadline(uint64_t cookie) override;

 private:
  struct Outgoing {
    pb::ParcelOffer offer;
    std::string bytes;
    Permit permit;
    Instant moved_at;  // it, or the line before it
  };
  struct Incoming {
    uint64_t operation = 0;
    size_t size = 0;
    size_t asked = 0;  // up to here
    std::string bytes{};
    Permit permit{};
    Instant heard_at{};      // from the sender
    uint64_t last_pull = 0;  // its number among those of the peer
  };
  struct Peer {
    std::map<uint64_t, Outgoing> out;  // by id, which is their order
    std::map<uint64_t, Incoming> in;
    size_t out_bytes = 0;
    uint64_t pulls = 0;
    Instant moved_at{};
    Instant awaited_since{};  // the next piece
    Instant pulled_at{};      // likewise, or since the pulls were repeated
    bool is_oldests_turn = false;
  };

  Instant moved_at(const Peer& peer, const Incoming& parcel) const {
    return parcel.permit.is_waiting() ? piece_at_ : peer.moved_at;
  }
  void send_offer(const Address& to, const Outgoing& parcel, bool may_lack_pieces = false);
  void withdraw(Peer& peer, uint64_t id);
  // Asks for pieces until the window is full.
  void pull(const Address& from, Peer& peer);
  void send_pull(const Address& to, uint64_t id, size_t offset, size_t bytes);
  void look_at_outgoing(const Address& to, Peer& peer);
  void look_at_incoming(const Address& from, Peer& peer);
  Peer& peer_at(const Address& address);

  Runtime& runtime_;
  std::map<Address, Peer> peers_;  // the timer runs while there are any
  size_t offered_bytes_ = 0;
  uint64_t last_id_ = 0;
  Instant piece_at_{};  // when the last one came, from any peer
};

}  // namespace torc::node
