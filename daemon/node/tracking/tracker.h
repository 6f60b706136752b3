// Tracker: client-side caching. A client that tracks is told within 2 s when a key changes that it
// has read, or that has one of its prefixes; in doubt, that all keys have (README.md). It exists
// only while a client tracks, and sees each request on keys and its reply. Driven by its Node.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "daemon/node/time/expiry_clock.h"
#include "daemon/node/tracking/authors.h"
#include "daemon/node/tracking/cached_keys.h"
#include "daemon/node/tracking/feeds.h"
#include "daemon/node/tracking/tally.h"

namespace torc::node {

class Tracker final : public Part {
 public:
  // `is_busy`: requests on keys are running, which it has not seen.
  Tracker(Runtime& runtime, const ClusterState& cluster, const ExpiryClock& expiry, bool is_busy);
  ~Tracker() override;
  Tracker(const Tracker&) = delete;
  Tracker& operator=(const Tracker&) = delete;

  void on_track(RequestId id, const TrackRequest& request);
  // The connection tracks no more.
  void end(uint32_t connection);
  bool is_idle() const { return clients_.empty() && starting_.empty(); }

  // Before it runs. Its reply must come through Runtime::reply().
  void on_request(RequestId id, Request& request);
  void on_journal(const pb::Envelope& message);
  // This owner has answered reads.
  void on_records(NodeId owner);
  void on_view_changed();
  // At the cluster port, mode BCAST covers the keys that this daemon serves without MOVED. A client
  // may have cached one that is no longer covered, and may not listen at its master yet.
  void on_redirects_begun();
  void on_deadline(uint64_t cookie) override;

  size_t clients() const { return clients_.size(); }
  size_t keys() const { return cached_.size(); }

 private:
  static constexpr Duration kTick = std::chrono::milliseconds(100);
  static constexpr Duration kStartMax = 5 * kTick;
  static constexpr size_t kRecentSlots = 1 << 15;

  struct Client {
    TrackRequest options;
    pb::Invalidation unsent{};  // in mode BCAST
    size_t unsent_bytes = 0;
    bool is_broken = false;  // the target of its messages has gone, and it knows
  };
  struct Running {
    uint64_t since = 0;  // as `news_` counts
    std::string key{};   // unless its outcome lists the keys
    bool is_tracked = false;
    bool writes = false;
    Authors::Claims claims{};
  };
  // The last news of the keys that share a slot.
  struct Recent {
    uint64_t news = 0;
    uint64_t stamp = 0;  // the highest
  };

  void on_reply(RequestId id, Reply&& reply);
  void on_read(uint32_t connection, const pb::UsedKey& read, uint64_t since);
  void on_change(NodeId owner, const ChangeHead& change, std::string_view key);
  // An owner has answered a read of a record with a lifetime, for a client of any daemon.
  void on_listed_read(const ChangeHead& read, std::string_view key);
  void on_event(Feeds::Event event);
  // Keeps the table within its memory.
  void remember(std::string_view key, uint64_t stamp, uint64_t expires_at_ms, uint32_t reader);
  void answer_starting();

  // Calls `visit` with the connection of each client in mode BCAST that has a prefix of the key.
  template <typename Visit>
  void visit_listeners(std::string_view key, Visit visit) const;
  bool has_listeners(std::string_view key) const;
  void broadcast(std::string_view key, uint32_t author);
  void send_broadcasts();
  // Of a key that has left the table without a write.
  void invalidate(const CachedKeys::Entry& entry);
  void invalidate(uint32_t reader, std::string_view key);
  void invalidate_all();
  void send(uint32_t connection, const Client& client, pb::Invalidation invalidation);

  Runtime& runtime_;
  const ClusterState& cluster_;
  const ExpiryClock& expiry_;
  Feeds feeds_{runtime_, cluster_};
  CachedKeys cached_;
  Tally tally_;
  Authors authors_;
  std::map<uint32_t, Client> clients_;  // by connection
  // The clients in mode BCAST, by the length of a prefix and by the prefix.
  std::map<size_t, std::map<std::string, std::set<uint32_t>, std::less<>>> listeners_;
  std::vector<uint32_t> unsent_;  // those with keys to send
  absl::flat_hash_map<RequestId, Running> running_;
  std::vector<Recent> recent_;
  uint64_t news_ = 0;                // counts changes and doubts
  uint64_t doubted_until_ = 0;       // reads that began before are invalid
  bool is_in_doubt_ = false;         // everything is invalidated at the next tick
  Instant invalidated_at_;           // everything
  Instant ready_at_;                 // clients wait no longer for the owners to be heard
  Instant answers_at_;               // the same, or later for the first client in mode BCAST
  std::vector<RequestId> starting_;  // that wait for it
  std::pair<uint64_t, uint64_t> layout_and_flush_{};  // the epochs of the view
  Deadlines::Handle timer_ = 0;
};

}  // namespace torc::node
