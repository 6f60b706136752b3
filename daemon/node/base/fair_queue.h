// FairQueue: round robin over connections. Each has one piece in a round, so a burst of one delays
// others by one piece only, and its pieces keep their order. All clients that have hung up share
// every other turn: they may be gone, and one that connects anew for each burst must not count as
// many. Each call takes logarithmic time for each piece that it touches.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

namespace torc::node {

// The connection that waits for a piece; nullopt: its client has hung up.
using Client = std::optional<uint32_t>;
// Names a piece in a queue. The caller counts them up, so the lowest has waited longest.
using Place = uint64_t;

template <typename Waiter>
class FairQueue {
 public:
  bool empty() const { return pieces_.empty(); }
  size_t size() const { return pieces_.size(); }
  const Waiter& at(Place place) const { return pieces_.at(place).waiter; }
  // Whose turn it is, and who has waited longest. REQUIRES: not empty().
  Place next() const {
    const auto hung_up = was_hung_up_ ? order_.end() : order_.lower_bound({kHungUp, 0});
    return (hung_up != order_.end() ? hung_up : order_.begin())->second;
  }
  Place oldest() const { return pieces_.begin()->first; }

  // In which round a new piece of this client would have its turn.
  uint64_t round_for(Client client) const {
    if (!client) return kHungUp;
    const auto last = std::make_reverse_iterator(by_client_.upper_bound({*client, kHungUp, 0}));
    const bool waits = last != by_client_.rend() && std::get<0>(*last) == *client;
    return std::max(present_, waits ? std::get<1>(*last) : 0) + 1;
  }

  void push(Place place, Waiter waiter, Client client) {
    link(place, pieces_.emplace(place, Piece{std::move(waiter)}).first->second, client);
  }
  // Another client waits for this piece too. It moves up, if that one has an earlier round.
  void share(Place place, Client client) {
    Piece& piece = pieces_.at(place);
    if (piece.round <= round_for(client)) return;
    unlink(place, piece);
    link(place, piece, client);
  }
  // Returns the pieces that this connection had.
  std::vector<Place> hang_up(uint32_t connection) {
    std::vector<Place> places;
    for (auto at = by_client_.lower_bound({connection, 0, 0});
         at != by_client_.end() && std::get<0>(*at) == connection;) {
      const Place place = places.emplace_back(std::get<2>(*at++));
      unlink(place, pieces_.at(place));
      link(place, pieces_.at(place), std::nullopt);
    }
    return places;
  }

  // The next piece has its turn. REQUIRES: not empty().
  Waiter pop() {
    const Place place = next();
    const Piece& piece = pieces_.at(place);
    was_hung_up_ = !piece.client;
    if (piece.client) present_ = std::max(present_, piece.round);
    return *remove(place);
  }
  // Without a turn; nullopt if there is no such piece.
  std::optional<Waiter> remove(Place place) {
    auto left = pieces_.extract(place);
    if (!left) return std::nullopt;
    unlink(place, left.mapped());
    return std::move(left.mapped().waiter);
  }

 private:
  static constexpr uint64_t kHungUp = UINT64_MAX;  // the round of all who have

  struct Piece {
    Waiter waiter;
    Client client{};
    uint64_t round = 0;
  };

  void link(Place place, Piece& piece, Client client) {
    piece.client = client;
    piece.round = round_for(client);
    order_.emplace(piece.round, place);
    if (client) by_client_.emplace(*client, piece.round, place);
  }
  void unlink(Place place, const Piece& piece) {
    order_.erase({piece.round, place});
    if (piece.client) by_client_.erase({*piece.client, piece.round, place});
  }

  std::map<Place, Piece> pieces_;
  std::set<std::pair<uint64_t, Place>> order_;                 // by round
  std::set<std::tuple<uint32_t, uint64_t, Place>> by_client_;  // by connection and round
  uint64_t present_ = 0;                                       // the latest round that had a turn
  bool was_hung_up_ = false;                                   // the client of the last turn
};

}  // namespace torc::node
