// Waiters: the blocked commands of this daemon's clients. Each is an ordinary command that is tried
// again when one of its keys may have something for it, in the order of their arrival. None sleeps
// beside an element for more than a second while the key can be read. Driven by its Node.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/blocking/wakeups.h"

namespace torc::node {

class Waiters final : public Part {
 public:
  // Of all waiters and watched keys, about.
  static constexpr size_t kBytesMax = 64 << 20;

  Waiters(Runtime& runtime, const ClusterState& cluster, Broker& broker);

  // REQUIRES: the view is set, and the connection has no other waiter.
  void on_request(RequestId id, BlockingRequest request);
  void on_unblock(RequestId id, const UnblockRequest& request);
  // The daemon stops: all waiters, also later ones, are answered as at their timeout.
  void drain();
  // To be called after every input. False: there was nothing to do.
  bool follow_up();
  void on_deadline(uint64_t cookie) override;

  // Without those that are still in their first try.
  size_t blocked() const { return blocked_; }

 private:
  static constexpr Duration kPollEvery = std::chrono::milliseconds(850);
  static constexpr Duration kPollPace = std::chrono::milliseconds(100);  // so they share batches
  // A worker that comes back within this finds its key watched.
  static constexpr Duration kLinger = std::chrono::seconds(5);

  // Orders arrivals, tries and wake-ups. A waiter is known by that of its arrival.
  using Tick = uint64_t;

  // The waiters that compete for the elements of one key.
  struct Line {
    size_t waiters = 0;
    std::set<Tick> asleep{};
    std::set<Tick> awake{};  // trying again; those behind them wait for the outcome
    uint64_t tries_left = 0;
    Tick woken = 0;
    Tick found_empty = 0;  // by a try that began then
  };
  struct Watch {
    std::map<std::string, Line> lines{};  // by BlockingRequest::line
    bool is_told = false;                 // to the other members
    bool is_polling = false;
    bool is_unread = false;                    // its last poll has failed, or is under way
    bool is_due = false;                       // in due_
    std::optional<storage::Version> polled{};  // none: the next poll wakes in any case
    Instant poll_at{};
    Instant left_at{};  // by the last waiter
  };
  using Watches = std::map<std::string, Watch, std::less<>>;
  struct Place {
    Watches::iterator watch;
    Line* line;
    bool has_used_try = false;  // one of tries_left
  };
  struct Waiter {
    RequestId id;
    BlockingRequest request;
    size_t bytes;
    std::vector<Place> places{};
    Deadlines::Handle timer = 0;
    Deadlines::Handle aside = 0;  // when it stands aside, or, if it does, tries again
    Tick tried = 0;               // when its last try began
    bool is_trying = false;
    bool is_blocked = false;
    bool is_overdue = false;
    bool has_read = false;           // its keys, in some try
    std::optional<Reply> release{};  // its answer, unless the try under way finds something
  };

  void enter_lines(Waiter& waiter);
  void mark_blocked(Waiter& waiter);
  void suspend(Tick number, Waiter& waiter);
  // Its keys cannot be had, which need not hold for the others in its lines. It holds up none.
  void stand_aside(Tick number, Waiter& waiter);
  void begin_try(Tick number, Waiter& waiter);
  void on_tried(Tick number, Reply& reply);
  void on_fruitless(Tick number, Waiter& waiter, const pb::StepListOutcome* empty);
  void recall_those_behind(Tick number, const Waiter& waiter);
  void on_timeout(Tick number);
  // Then a waiter whose keys cannot be had is refused, so that its client looks for another daemon.
  bool is_cut_off() const { return runtime_.metrics.is_cut_off(); }
  void refuse_sleepers(const Watch& watch);
  void release(Tick number, Reply reply);
  // Its session asks again, with a permit for so many bytes, or without the one that it has.
  void hand_back(Tick number, size_t reply_bytes);
  Waiter remove(Tick number);

  void wake(std::string_view name, uint64_t supply);
  void wake(Watches::iterator watch, uint64_t supply);
  void dispatch_later(Watches::iterator watch);
  void dispatch(Line& line);
  void poll_due();
  void poll(const std::string& key, Watch& watch);

  Runtime& runtime_;
  Wakeups wakeups_;
  std::map<Tick, Waiter> waiters_;
  std::map<uint32_t, Tick> by_connection_;
  Watches watches_;
  std::deque<Watches::iterator> polls_;  // all watches, by poll_at
  std::vector<Watches::iterator> due_;   // to be dispatched once all replies of an input are in
  Tick tick_ = 0;
  size_t blocked_ = 0;
  size_t bytes_ = 0;
  bool is_draining_ = false;
};

}  // namespace torc::node
