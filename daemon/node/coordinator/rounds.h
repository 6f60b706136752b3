// Rounds: the two rounds of the protocol, ask and store, for many keys at once: with one ballot,
// one timer, and a row for each key. It repeats what is lost, turns to other owners, and follows
// the epochs. Its caller is a Task, which hears what has come of each row, and decides.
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

// What has come of a row. It stays open until its caller closes it.
enum class News : uint8_t {
  kNone,
  kEnough,   // owners have answered, or what it was parked for has ended
  kBusy,     // another has the key; a read or a weak write needs a ballot
  kRefused,  // a store, or its epoch is over. It may count all the same
  kLacking,  // a sloppy store has too few owners, and enough stand-ins
  kLarge,    // the record needs more room, and the row may take no permit
  kFailed,   // see `Row::error`
};

struct Row {
  enum class Stage : uint8_t { kClosed, kWaiting, kAsking, kStoring, kParked };
  // Who has a permit for a large record.
  enum class Payer : uint8_t { kRow, kClient, kNobody };

  Row(Links& links, std::string_view name) : key(name), round(links) {}
  bool is_open() const { return stage != Stage::kClosed; }

  // ---- Set by the caller
  std::string key;
  storage::Wanted wanted = storage::Wanted::kWhole;
  bool may_retry = false;  // for Remark::kMayRetry
  Payer payer = Payer::kRow;
  size_t room = 0;  // for its record

  // ---- The round
  Round round;
  Quorum quorum{};
  RoundId id = 0;
  Stage stage = Stage::kClosed;  // it waits for owners or the clock; is parked for another command
  News news = News::kNone;
  bool is_asked = false;  // its answers stand, or are coming
  bool is_touched = false;
  bool is_late = false;             // the owners have had their usual time
  bool has_awaited_stores = false;  // see Rounds::awaits_others()
  uint32_t tries = 0;
  uint32_t awaited_replies = 0;  // while it is parked
  uint32_t doubts = 0;           // as in the context
  Instant sent_at{};
  Instant wake_at{};
  Duration retry_delay{};
  std::unique_ptr<ErrorReply> error{};

  // ---- Ask
  storage::Version ballot{};
  ReplicaSet locked = 0;       // were asked under it, and sent no store
  ReplicaSet were_absent = 0;  // had no record in an earlier round of it
  Copies copies{};
  // Of the owners that have answered.
  struct Heard {
    uint64_t closed_lowest = UINT64_MAX;
    uint64_t closed_highest = 0;
    uint64_t floor_lowest = UINT64_MAX;
    uint64_t time_lowest = UINT64_MAX;  // none knows the time
    uint64_t noticed = 0;               // the newest intent of which one has a notice
    ReplicaSet unsteady = 0;            // as their ReplyHead says
    ReplicaSet restarted = 0;           // as their BatchReply says
  } heard{};
  struct Fetch {
    ReplicaSet whole = 0;    // are asked for the value, and the others for the head
    ReplicaSet awaited = 0;  // of those
    ReplicaSet asked = 0;    // ever, with enough room
    Instant since{};
  } fetch{};
  Permit permit{};
  size_t lacked_bytes = 0;  // see News::kLarge

  // ---- Store
  RequestHead store{};  // its verb is kRead until then
  std::string record{};
  ReplicaSet promised = 0;  // had answered the ask
  ReplicaSet holders = 0;   // have the record already
  // Not 0: the epoch of a pipeline's store is over. It goes on until these owners have answered,
  // which have its hold and are still owners.
  ReplicaSet last_holders = 0;
  bool is_for_all = true;  // else for the fastest majority
  bool had_value = false;  // as an owner has answered a weak deletion

  // ---- What a Batch notes
  Copy* granted = nullptr;  // among the copies; the run has its bytes
  size_t needed_room = 0;   // for the record that the run has made
  bool is_steady = false;   // its value stood already when the reads began
  bool is_needed = false;   // a transaction looks at its value
  storage::Version seen{};  // in the last look of a transaction
  size_t counted_bytes = 0;
  // Of the record that an earlier run has made, if too few owners had told their room for it.
  std::optional<size_t> bytes_to_admit{};
  bool is_in_doubt = false;  // the newest record may be that of a write which has failed
  std::optional<uint64_t> written_back{};  // KeyLog::changed of the record that was written back
};

class Rounds final : public Part {
 public:
  // So many rows are open at most, so that many take neither all memory nor a whole turn.
  static constexpr size_t kOpenMax = 1024;

  // For all rows. They may change between two rounds.
  struct Terms {
    enum class Ballot : uint8_t { kNone, kPromised, kWeak } ballot = Ballot::kNone;
    Level level{};
    bool needs_majority = true;         // at any level
    const HealRequest* heal = nullptr;  // it waits for all that live
    bool holds = false;                 // its locks stop reads, and it waits for none
    bool gives_way = false;             // it waits for no lock
    bool is_shared = false;             // no row may wait for a permit
    bool has_sent = false;              // an owner may have a record: to wait beats to fail
    bool is_ordered = false;            // a retry of its store may well end in a timeout
    bool runs_long = false;             // so those that wait for its locks get more time
    bool may_use_reserve = true;        // of the disks, if too few owners have other room
    Duration lease{};                   // zero: by the usual time of a round
    uint32_t tries = 0;                 // before this one
    std::vector<uint64_t> writes{};     // as in Links: reads tell whether they are steady since
    uint32_t connection = 0;
  };

  explicit Rounds(CoordinatorContext& context)
      : began(context.runtime.now.at), context_(context), runtime_(context.runtime) {}
  ~Rounds() override;

  Terms terms;
  Instant began;
  std::vector<Row> rows;  // none may move while it is open
  // Called when the timer fires, before the rows are looked at.
  std::function<void()> on_wake;

  // Has `begin` open each row from `next` on, or leave it, and tells `judge` their news until all
  // are closed.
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

  // For a promise if the terms have a ballot, and for the record.
  void ask(Row& row);
  // Under the ballot of its ask, if it had one. `holders` have the record already.
  void store(Row& row, RequestHead head, std::string record = {}, ReplicaSet holders = 0);
  // Of a record that another will replace: the other owners get it only if these are late.
  void store_at_majority(Row& row, RequestHead head, std::string record);
  // Its ask goes on, with the answers that it had.
  void reopen(Row& row);
  // Until the result was called with so many replies, or an error. `then` gets the others.
  InnerRequests::Then park(Row& row, size_t replies = 1, InnerRequests::Then then = {});

  // ---- While it asks; more news follows

  void ask_again(Row& row);  // under the same ballot
  void retry(Row& row);      // under a higher one
  // False: nobody is left who is worth the wait.
  bool hears_others(Row& row);
  // Like hears_others(), but it also gives them the time to sync a store that is on its way.
  bool awaits_others(Row& row);
  // Like awaits_others(), but it waits for as long as the room for such a record is not known.
  bool awaits_room(Row& row, size_t record_bytes);
  // Of a record of which it has only the head.
  void fetch(Row& row, const Copy& copy);
  bool has_room_for(Row& row, size_t bytes);
  void fail(Row& row, ErrorReply error);

  void close(Row& row);
  // Also ends its lock. It can be asked anew.
  void release(Row& row);
  // Tells the owners of its lock that its intent has committed, which ends that.
  void notice(Row& row);
  // Releases and removes the rows from this one on.
  void truncate(size_t size);
  // From now on the locks are renewed.
  void keep_locks();
  void wake_at(Instant time);

  bool is_enough(const Row& row, ReplicaSet owners) const;
  // Which writes of such a size enough owners have room for; none if they take not even that.
  // REQUIRES: the row was asked.
  std::optional<Admission> admission(const Row& row, size_t record_bytes) const {
    return admission_among(row, row.round.answered | row.round.reachable(), record_bytes);
  }
  // False: the admission depends on an owner that has not told its room in this round.
  bool is_room_known(const Row& row, size_t record_bytes) const;
  // Its promises are of other owners, or from before a flush.
  bool is_outdated(const Row& row) const;
  size_t index_of(const Row& row) const { return static_cast<size_t>(&row - rows.data()); }
  // While a large record crosses the network, or many rows get on, the deadline begins anew.
  Instant extended_until() const { return extended_until_; }
  // So it does while a row waits for a command that runs long.
  Instant kept_waiting_until() const { return kept_waiting_until_; }
  // Returns when an owner last told that another command had the key of an ask.
  Instant met_lock_at() const { return met_lock_at_; }
  // For a row that is open at its deadline.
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
  void begin_store(Row& row, RequestHead head, std::string&& record, ReplicaSet holders);
  bool has_enough_owners(Row& row);
  bool take_ballot(Row& row);
  // Late replies to the round before count no more.
  void next_round(Row& row, Stage stage);
  void enter(Row& row, Stage stage);
  void begin_asking(Row& row);
  void begin_storing(Row& row);
  ReplicaSet first_to_ask(const Row& row) const;
  void send_ask(Row& row, ReplicaSet owners);
  void send_store(Row& row, ReplicaSet owners);
  // The owners that had room for the row's record as new data, as far as this daemon knows.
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
  // False: the row's holds are too few to count in the new epoch.
  bool finish_at_holders(Row& row);
  bool is_store_hopeful(const Row& row) const;
  void note_missed(const Row& row);

  void wake(Row& row);
  void wake_after(Row& row, Duration delay) { wake_at(row.wake_at = now() + delay); }
  // The owners to or from which a large message of its round passes, and when one last did.
  std::pair<ReplicaSet, Instant> moving(const Row& row, ReplicaSet owners) const;
  Instant now() const { return runtime_.now.at; }

  CoordinatorContext& context_;
  Runtime& runtime_;
  Signal signal_{context_.scheduler};
  Instant extended_until_{};
  Instant kept_waiting_until_{};
  Instant met_lock_at_{};
  std::optional<uint64_t> shared_ballot_;  // while rows begin together; 0: none has taken one yet
  size_t open_ = 0;
  size_t open_bytes_ = 0;  // of the records that were sent since none was open
  size_t open_from_ = 0;   // all open rows stand between these
  size_t open_until_ = 0;
  std::vector<uint32_t> touched_;
  size_t looked_at_ = 0;  // of these
  Instant renew_at_ = kNever;
  Instant paused_until_{};
  bool awaits_other_store_ = false;
  Instant timer_at_ = kNever;
  Deadlines::Handle timer_ = 0;
};

constexpr std::string_view kWriteBackWords =
    "the key's last write is on too few replicas, and they do not store it again: ";

// How long to wait for owners that usually take so long.
constexpr Duration patience_for(Duration usual) {
  return std::clamp<Duration>(usual, std::chrono::milliseconds(2), kResendAfter);
}

}  // namespace torc::node
