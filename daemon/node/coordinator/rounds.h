// Rounds: carries out the two rounds of the protocol, ask and store (prepare and accept in Paxos),
// for many keys at once. It has a row for each key, and one timer for all. It repeats lost
// messages, turns to other owners, and follows changes of the epoch. Its caller is a Task, which is
// told the news of each row, and decides what to do next.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "daemon/node/coordinator/context.h"
#include "daemon/node/coordinator/copies.h"
#include "daemon/node/owners/request_rules.h"

namespace torc::node {

// News tells the caller how a row's round has gone. The row stays open until the caller closes it.
enum class News : uint8_t {
  kNone,
  kEnough,  // Enough owners have answered, or the commands for which the row was parked have ended.
  kBusy,    // Another batch has locked the key, or a read or a weak write needs a ballot.
  kRefused,  // The store was refused, or its epoch is over. It may still take effect.
  kLacking,  // A sloppy store has too few owners, but there are enough fallbacks.
  kLarge,    // The record needs a memory permit, and the row may not take one.
  kFailed,   // Row::error has the reason.
};

struct Row {
  enum class Stage : uint8_t { kClosed, kWaiting, kAsking, kStoring, kParked };
  // The payer is the one that has the memory permit for a large record.
  enum class Payer : uint8_t { kRow, kClient, kNobody };

  Row(Links& links, std::string_view name) : key(name), round(links) {}
  bool is_open() const { return stage != Stage::kClosed; }

  // ---- Set by the caller
  std::string key;
  storage::Wanted wanted = storage::Wanted::kWhole;
  bool may_retry = false;  // The row's asks carry Remark::kMayRetry.
  Payer payer = Payer::kRow;
  size_t room = 0;  // The row may receive a record of so many bytes.

  // ---- The round
  Round round;
  Quorum quorum{};
  RoundId id = 0;
  // kWaiting waits for reachable owners or for the clock, and kParked for other commands.
  Stage stage = Stage::kClosed;
  News news = News::kNone;
  bool is_asked = false;  // The row's ask is under way, or its answers are still valid.
  bool is_touched = false;
  bool is_late = false;             // The owners have had their usual time to answer.
  bool has_awaited_stores = false;  // Rounds::awaits_others() has been called in this round.
  uint32_t tries = 0;
  uint32_t awaited_replies = 0;  // A parked row waits for so many more replies.
  uint32_t doubts = 0;  // CoordinatorContext::doubts had this value when the row was addressed.
  Instant sent_at{};
  Instant wake_at{};
  Duration retry_delay{};
  std::unique_ptr<ErrorReply> error{};

  // ---- Ask
  storage::Version ballot{};
  // These owners may have a lock for the ballot: they were asked under it, and no store has ended
  // it.
  ReplicaSet locked = 0;
  ReplicaSet were_absent = 0;  // These owners had no record in an earlier round of this ballot.
  Copies copies{};
  // Heard sums up the replies of the owners that have answered.
  struct Heard {
    uint64_t purge_fence_lowest = UINT64_MAX;
    uint64_t purge_fence_highest = 0;
    uint64_t expiry_floor_lowest = UINT64_MAX;
    uint64_t time_lowest = UINT64_MAX;  // This stays UINT64_MAX if no owner knows the time.
    uint64_t noticed = 0;      // This is the newest intent for which some owner has a notice.
    ReplicaSet unsteady = 0;   // These owners have set ReplyHead::is_unsteady.
    ReplicaSet restarted = 0;  // These owners have restarted lately, and may have lost holds.
  } heard{};
  struct Fetch {
    ReplicaSet whole = 0;    // These owners are asked for the value, and the others for the head.
    ReplicaSet awaited = 0;  // These owners have yet to send the value.
    ReplicaSet asked = 0;    // These owners have been asked for it with enough room.
    Instant since{};
  } fetch{};
  Permit permit{};
  size_t lacked_bytes = 0;  // With News::kLarge, the record has this size.

  // ---- Store
  RequestHead store{};  // The verb is kRead until a store begins.
  std::string record{};
  ReplicaSet promised = 0;   // These owners had answered the ask.
  ReplicaSet stored_by = 0;  // These owners had the record before the store.
  // This is set when the epoch ends during a pipeline's store. The store then goes on until these
  // owners have answered, which have granted its hold and are still owners.
  ReplicaSet last_holders = 0;
  bool is_for_all = true;  // If this is false, the record goes only to the fastest majority.
  bool had_value = false;  // An owner has reported that a weak deletion has removed a value.

  // ---- Notes of the Batch
  // This points to the copy whose bytes were moved into the run as its base.
  Copy* granted = nullptr;
  size_t needed_room = 0;   // The record that the run has made needs a permit of this size.
  bool is_steady = false;   // The key had this value already when the batch's reads began.
  bool is_needed = false;   // A transaction uses the key's value.
  storage::Version seen{};  // The last optimistic read of a transaction has found this version.
  size_t counted_bytes = 0;
  // This is the size of the record that an earlier run has made, if too few owners had reported
  // their disk space to admit it.
  std::optional<size_t> bytes_to_admit{};
  bool is_in_doubt = false;  // The newest record may be that of a write which has failed.
  // This is KeyLog::changed of the record that was written back.
  std::optional<uint64_t> written_back{};
};

class Rounds final : public Part {
 public:
  // At most so many rows are open at a time, so that a batch with many keys takes neither all
  // memory nor a whole turn of the event loop.
  static constexpr size_t kOpenMax = 1024;

  // The terms apply to all rows. They may change between two rounds.
  struct Terms {
    enum class Ballot : uint8_t { kNone, kPromised, kWeak } ballot = Ballot::kNone;
    Level level{};
    bool needs_majority = true;         // A round needs a majority even at a lower level.
    const HealRequest* heal = nullptr;  // A heal waits for all living owners.
    // The locks are holds, which stop reads too. Such an ask waits for no other lock.
    bool holds = false;
    bool gives_way = false;  // An ask waits for no lock, and reports the key as busy.
    bool is_shared = false;  // The batch has several keys, so no row may wait for a permit.
    // An owner may have stored a record already, so waiting for owners is better than failing.
    bool has_sent = false;
    // The store belongs to a pipeline, whose retry may well end in a timeout.
    bool is_ordered = false;
    // The batch runs long, so the batches that wait for its locks get more time.
    bool runs_long = false;
    // A store may use the disks' reserve if too few owners have other room.
    bool may_use_reserve = true;
    Duration lease{};    // Zero derives the lease from the usual time of a round.
    uint32_t tries = 0;  // The commands have had so many tries before this batch.
    // If this copy of Links::writes() is set, reads report whether their key was written since.
    std::vector<uint64_t> writes{};
    uint32_t connection = 0;
  };

  explicit Rounds(CoordinatorContext& context)
      : began(context.runtime.now.at), context_(context), runtime_(context.runtime) {}
  ~Rounds() override;

  Terms terms;
  Instant began;
  std::vector<Row> rows;  // A row must not move in memory while it is open.
  // This is called when the timer fires, before the rows are handled.
  std::function<void()> on_wake;

  // Calls `begin` for each row from `next` on, which opens the row or skips it. Then it calls
  // `judge` with each row's news, until all rows are closed.
  template <typename Begin, typename Judge>
  Task<> each(Begin begin, Judge judge, size_t next = 0) {
    for (;;) {
      shared_ballot_ = 0;
      while (next < rows.size() && has_room()) begin(rows[next++]);
      shared_ballot_.reset();
      while (Row* const row = next_with_news()) judge(*row, std::exchange(row->news, News::kNone));
      if (open_ == 0 && next >= rows.size()) co_return;
      if (next >= rows.size() || !has_room()) co_await signal_;
    }
  }
  // Like each(), for the rows that are open already.
  template <typename Judge>
  Task<> await_open(Judge judge) {
    return each([](Row&) {}, judge, rows.size());
  }
  Task<> pause(Duration duration);
  // Pauses until another batch stores, so that this batch's next store piggybacks on its message
  // and its sync.
  Task<> await_other_store(Duration longest);
  // Wakes the batches that wait for another store. A batch calls this just before it stores.
  void send_piggybacked();

  // ---- These open a row

  // Asks the owners for the row's record, and for a promise if the terms have a ballot.
  void ask(Row& row);
  // Sends a store, under the ballot of the row's ask if it had one. The owners in `stored_by` have
  // the record already.
  void store(Row& row, RequestHead head, std::string record = {}, ReplicaSet stored_by = 0);
  // Like store(), for a record that another one will soon replace. It goes to the fastest majority,
  // and to the other owners only if that is late.
  void store_at_majority(Row& row, RequestHead head, std::string record);
  // Continues the row's ask, with the answers that it already had.
  void reopen(Row& row);
  // Parks the row until the returned function has been called with so many replies, or with an
  // error. `then` gets each reply that is not an error.
  InnerRequests::Then park(Row& row, size_t replies = 1, InnerRequests::Then then = {});

  // ---- For a row that is asking. More news follows each of these.

  void ask_again(Row& row);  // This asks under the same ballot.
  void retry(Row& row);      // This asks under a higher ballot.
  // Asks the owners that were not asked yet. Returns false if no owner is left that is worth the
  // wait.
  bool hears_others(Row& row);
  // Like hears_others(), but it also gives the owners the time to sync a store that is on its way.
  bool awaits_others(Row& row);
  // Like awaits_others(), but it goes on waiting while it is unknown whether the owners' disks have
  // room for such a record.
  bool awaits_room(Row& row, size_t record_bytes);
  // Fetches the value of a copy of which the row has only the head.
  void fetch(Row& row, const Copy& copy);
  bool has_room_for(Row& row, size_t bytes);
  void fail(Row& row, ErrorReply error);

  void close(Row& row);
  // Closes the row and releases its locks. The row can then be asked anew.
  void release(Row& row);
  // Tells the owners that have the row's lock that its intent has committed, which ends the lock.
  void notice(Row& row);
  // Releases and removes the rows from this one on.
  void truncate(size_t size);
  // Renews the locks of all rows periodically from now on.
  void keep_locks();
  void wake_at(Instant time);

  bool is_enough(const Row& row, ReplicaSet owners) const;
  // Returns the kinds of writes of this size for which enough owners have disk space, or nullopt if
  // they take no such write at all. REQUIRES: the row was asked.
  std::optional<Admission> admission(const Row& row, size_t record_bytes) const {
    return admission_among(row, row.round.answered | row.round.reachable(), record_bytes);
  }
  // Returns false if the admission depends on an owner that has not reported its disk space in this
  // round.
  bool is_room_known(const Row& row, size_t record_bytes) const;
  // Returns true if the row's promises count no more: its owners have changed, there was a flush,
  // or the doubt about this daemon's disk has begun or ended.
  bool is_outdated(const Row& row) const;
  size_t index_of(const Row& row) const { return static_cast<size_t>(&row - rows.data()); }
  // Returns the extended deadline. It begins anew while a large record crosses the network, and
  // while a batch with many rows makes progress.
  Instant extended_until() const { return extended_until_; }
  // Returns the deadline that applies because a row waits for the lock of a command that runs long.
  Instant kept_waiting_until() const { return kept_waiting_until_; }
  // Returns when an owner last told that another command had the key of an ask.
  Instant met_lock_at() const { return met_lock_at_; }
  // Returns the error for a row that is still open at its deadline.
  ErrorReply overdue_error(const Row& row) const;

  // ---- Events of open rows. They only note what has happened.
  void on_answer(Row& row, NodeId from, const ReplyHead& head, std::string_view record,
                 const pb::BatchReply& reply);
  void on_view_changed(Row& row);
  void on_clock_ready(Row& row);
  void on_liveness_changed(Row& row);
  void on_peer_lost(Row& row, const Address& peer);
  void on_deadline(uint64_t cookie) override;

 private:
  using Stage = Row::Stage;

  bool has_room() const { return open_ < kOpenMax && open_bytes_ < (32 << 20); }
  void begin(Row& row);
  void begin_store(Row& row, RequestHead head, std::string&& record, ReplicaSet stored_by);
  bool has_enough_owners(Row& row);
  bool take_ballot(Row& row);
  // Begins a new round for the row, so that late replies to its previous round are ignored.
  void next_round(Row& row, Stage stage);
  void enter(Row& row, Stage stage);
  void begin_asking(Row& row);
  void begin_storing(Row& row);
  ReplicaSet first_to_ask(const Row& row) const;
  void send_ask(Row& row, ReplicaSet owners);
  void send_store(Row& row, ReplicaSet owners);
  // Returns the owners that have disk space for such a record as new data, as far as this daemon
  // knows.
  ReplicaSet with_room_for_data(const Round& round, size_t record_bytes) const;
  std::optional<Admission> admission_among(const Row& row, ReplicaSet owners,
                                           size_t record_bytes) const;
  void unlock(const Row& row, Verb verb);
  void renew();
  void take_record(Row& row, uint32_t owner, const ReplyHead& head, std::string_view record,
                   const pb::BatchReply& reply);
  bool is_value_coming(const Row& row, const Copy& copy) const;
  bool is_small_value_lost(const Row& row, ReplicaSet sources) const;
  void fetch_from(Row& row, uint32_t owner);

  void touch(Row& row, News news = News::kNone);
  Row* next_with_news();
  void advance_asking(Row& row);
  void advance_storing(Row& row);
  // Returns false if too few owners of the new epoch have the row's hold.
  bool finish_at_holders(Row& row);
  bool is_store_hopeful(const Row& row) const;
  void note_missed(const Row& row);

  void wake(Row& row);
  void wake_after(Row& row, Duration delay) { wake_at(row.wake_at = now() + delay); }
  // Returns those of `owners` to or from which a large message of the row's round is in transit,
  // and when any of these messages last made progress.
  std::pair<ReplicaSet, Instant> moving(const Row& row, ReplicaSet owners) const;
  Instant now() const { return runtime_.now.at; }

  CoordinatorContext& context_;
  Runtime& runtime_;
  Signal signal_{context_.scheduler};
  Instant extended_until_{};
  Instant kept_waiting_until_{};
  Instant met_lock_at_{};
  // Rows that begin together share this ballot. It is 0 until the first of them takes one.
  std::optional<uint64_t> shared_ballot_;
  size_t open_ = 0;
  size_t open_bytes_ = 0;  // Records of so many bytes were sent since no row was last open.
  size_t open_from_ = 0;   // All open rows lie between this index and `open_until_`.
  size_t open_until_ = 0;
  std::vector<uint32_t> touched_;
  size_t looked_at_ = 0;  // So many rows of `touched_` have been handled.
  Instant renew_at_ = kNever;
  Instant paused_until_{};
  bool awaits_other_store_ = false;
  Instant timer_at_ = kNever;
  Deadlines::Handle timer_ = 0;
};

constexpr std::string_view kWriteBackWords =
    "the key's last write is on too few replicas, and they do not store it again: ";

// Returns how long to wait for owners whose answers usually take `usual`.
constexpr Duration patience_for(Duration usual) {
  return std::clamp<Duration>(usual, std::chrono::milliseconds(2), kResendAfter);
}

}  // namespace torc::node
