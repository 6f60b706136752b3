// Coordinator: runs clients' gets and puts, each as an Operation over the owners of its key. Every
// request is answered exactly once, within the topology's request timeout; replies to finished
// operations and to earlier attempts are ignored. Driven by its Node, which sets the view before
// the first request and limits the number of requests.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "daemon/node/base/turns.h"
#include "daemon/node/data/held_bytes.h"
#include "daemon/node/data/operation.h"
#include "daemon/node/data/page_operation.h"

namespace torc::node {

class Coordinator final : public ReplicaSink, public Part {
 public:
  // Attaches itself to `replica`.
  Coordinator(Runtime& runtime, const ClusterState& cluster, const TimeState& time,
              const HealthState& health, const DiskState& disk, ClockKeeper& clock,
              const ExpiryClock& expiry, Replica& replica, TopologyHooks& hooks,
              MissedWrites& missed, Redialer& redialer);
  ~Coordinator() override;

  // REQUIRES: the view is set; fewer than 2^19 requests are running.
  void on_get(RequestId id, GetRequest request);
  void on_put(RequestId id, PutRequest request);
  void on_causal_put(RequestId id, CausalPutRequest request);
  // Those of its reads that wait for room go on waiting apart from the others.
  void on_hang_up(uint32_t connection);

  // Reads a page of a partition's keys; what comes of it is among the next take_pages().
  void read_page(RequestId id, uint32_t partition, PageQuery query);
  std::vector<std::pair<RequestId, Reply>> take_pages() {
    return std::exchange(services_.pages, {});
  }

  // Makes the owners of a key equal; what comes of it is among the next take_healed().
  void heal(RequestId id, HealRequest request);
  // Gives its owners a write that other members have kept; likewise.
  void hand_off(RequestId id, PutRequest request);
  // Has other members keep a write in place of this daemon; likewise.
  void relay(RequestId id, pb::MergeRequest write);
  std::vector<std::pair<RequestId, Reply>> take_healed() {
    return std::exchange(services_.healed, {});
  }

  void add_healed(RequestId id, Reply reply) {
    services_.healed.emplace_back(id, std::move(reply));
  }
  // Requests that go on as atomic commands.
  std::vector<AtomicTurn> take_atomic() { return std::exchange(services_.atomic, {}); }
  // Runs an operation for atomic commands that holds so many bytes; `make` gets the services.
  template <typename Make>
  void run(Make make, size_t bytes, bool is_paced = false) {
    const Purpose purpose = is_paced ? Purpose::kPacedAtomic : Purpose::kAtomic;
    start({.operation = make(services_), .bytes = bytes, .purpose = purpose});
  }

  void on_merge_reply(pb::Envelope& message);
  void on_read_reply(pb::Envelope& message);
  void on_page_reply(pb::Envelope& message);
  void on_deadline(uint64_t cookie) override;
  void on_view_changed();
  void on_clock_ready();
  void on_doubt_changed();
  void on_peer_lost(const Address& peer);
  void on_liveness_changed();

  // Starts large writes that wait for others, and operations that wait for room.
  void follow_up();

  // Requests that a client waits for. Background repairs are not counted; they have a limit of
  // their own.
  size_t running() const { return running_ + writes_.waiting(); }
  // Bytes held for them: the values of writes, and the records that replicas sent for reads.
  size_t held_bytes() const { return held_.all(); }
  // Those of them that new writes must fit beside.
  const HeldBytes& held() const { return held_; }

  void on_local_merge(uint64_t operation, const MergeOutcome& outcome) override;
  void on_local_read(uint64_t operation, ReadOutcome outcome) override;
  void on_local_page(uint64_t operation, PageOutcome outcome) override;

 private:
  using Purpose = OperationEntry::Purpose;
  using Write = std::variant<PutRequest, CausalPutRequest>;
  struct Waiting {
    RequestId id;
    Write request;
    OperationEntry entry;  // without its operation
  };

  // Of operations that read large records. Rewrites and causal writes have lines of their own, in
  // which the write has a turn as well. So have heals, which can take minutes on a slow link, and
  // atomic commands, which must not wait for the clients of the daemon that happens to lead their
  // key, strict reads, which one silent owner holds up, and remote ones, which go at the pace of
  // the link.
  static constexpr size_t kLines = (std::to_underlying(Purpose::kHeal) + 1) * kSizeClasses;
  struct Line {
    size_t turn_bytes = 0;      // of the held bytes, those of operations whose turn has come
    size_t fetching_bytes = 0;  // of these, those whose record is being read or sent
    size_t prompt_bytes = 0;    // of turn_bytes, those of prompt operations
    Instant moves_until{};      // one that had waited has found room shortly before
    FairQueue<size_t> slots{};  // of those that wait for their turn
    std::set<Place> prompt{};   // of these

    // The slot of one that waits no longer, without a turn in `slots`.
    size_t take_out(Place place) {
      prompt.erase(place);
      return slots.remove(place).value_or(0);
    }
  };

  void on_write(RequestId id, Write request, size_t bytes);
  void run_write(RequestId id, Write request, OperationEntry entry);
  bool is_large(size_t bytes) const { return bytes > runtime_.config.summary_bytes_min; }
  // From now on the operation holds so many bytes.
  void hold(OperationEntry& entry, size_t bytes);
  void end_wait(const Waiting& write);
  // The writes that wait for one of so many bytes.
  void refuse_waiting(size_t bytes);
  // False when a value of so many bytes is too large, or there is no memory left for it; the client
  // has its answer then. `was_read`: the first half of its command has had room for it.
  bool takes_value(RequestId id, size_t bytes, bool was_read);
  bool takes_key(RequestId id, const std::string& key);  // likewise
  template <typename Kind, typename Request>
  void run(RequestId request_id, Request request, OperationEntry entry);
  void start(OperationEntry entry);
  void on_page_outcome(NodeId from, OperationId id, PageOutcome outcome);
  // For the rates at which members send large records.
  void note_arrival(NodeId from, const pb::ReadReply& reply);
  // The next read of this key knows whether it needs a turn, also where this daemon is no owner.
  void note_size(const OperationEntry& entry, const ReadOutcome& outcome);
  // Counts the record for the operation in this slot; false when there is no room for it.
  bool takes_record(size_t slot, const ReadOutcome& outcome);
  // Whether this operation may keep a record of `bytes`, in place of what it holds.
  bool has_room_for(const OperationEntry& entry, size_t bytes) const;
  // Operations that read large records get their room in turn for each connection, and before
  // they read, if the size is known. False: this one waits in the line.
  bool take_turn(size_t slot, size_t record_bytes);
  void take_turn_if_large(size_t slot);  // by the noted size, unless it has one
  // What the first of a line waits for, where nobody has a turn. Others leave that much free.
  size_t room_awaited();
  // Whether the operation is prompt, and such ones have room of their own for it.
  bool has_prompt_room(const OperationEntry& entry) const;
  // How much of the answers that clients have not taken counts against this operation.
  size_t client_bytes_before(const OperationEntry& entry) const;
  bool reserve(OperationEntry& entry);
  // Operations that write the record, too, run only as many bytes at once as Turns allows; remote
  // reads as many as the link carries.
  bool keeps_pace(const OperationEntry& entry);
  bool is_late(const OperationEntry& entry);
  Line& line_of(const OperationEntry& entry) {
    return lines_[size_class(entry.record_bytes()) +
                  kSizeClasses * std::to_underlying(entry.purpose)];
  }
  OperationEntry& next_in(const Line& line) { return *table_.at(line.slots.at(line.slots.next())); }
  void move_lines();
  void move_line(Line& line);
  bool may_pass(const OperationEntry& entry, const OperationEntry& next) const;
  // Gives its room to the oldest prompt one of the line if that may pass, or else to the next.
  // Returns its slot.
  std::optional<size_t> admit_one(Line& line);
  void set_fetching(OperationEntry& entry, bool is_fetching);
  void end_turn(OperationEntry& entry);
  void on_merge_outcome(NodeId from, OperationId id, const MergeOutcome& outcome);
  // Passes a replica's reply to its operation; when too many bytes are held already, drops the
  // record and passes BUSY.
  void on_read_outcome(NodeId from, OperationId id, ReadOutcome outcome);
  // Updates the counts after an operation has handled an event, and erases a finished one.
  void settle(size_t slot);
  // Calls `event` on every operation, in the order of their slots.
  template <typename Event>
  void for_each(Event event);

  Runtime& runtime_;
  const ClusterState& cluster_;
  OperationServices services_;  // outlives the operations
  OperationTable table_;
  size_t running_ = 0;
  size_t key_bytes_ = 0;  // of clients' operations, those in the background included
  HeldBytes held_;
  Turns<Waiting> writes_;  // of large values; the bytes of those that wait are held, too
  std::array<Line, kLines> lines_{};
  // Connections whose reads have just waited in vain for other clients. A cache, by connection.
  struct Stuck {
    uint32_t connection = 0;
    Instant until{};
  };
  std::array<Stuck, 16> stuck_{};
  bool are_lines_empty_ = true;  // false: not known. Saves a look at each line after each input
  Place last_place_ = 0;
};

}  // namespace torc::node
