// Draft: a key while commands change it. It begins as the record that was read, and ends as the
// record that is to be stored. Whatever it lacks for that is noted in Run::need. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "daemon/node/base/shared/key_log.h"
#include "daemon/node/coordinator/run.h"
#include "daemon/node/values/keyspace.h"

namespace torc::node {

// What a run may use, and how much it has spent so far.
struct Effort {
  PageSet& pages;
  bool may_take_long;
  LongRun* waiter = nullptr;
  uint64_t work = 0;
  size_t answer_bytes = 0;
  Guess guess{};  // This guesses the state of a key that a transaction has not named.

  // Returns true if the remaining commands should wait for the next batch.
  bool has_done_enough() const {
    constexpr size_t kAnswerBytesMax = 256 << 10;
    return answer_bytes > kAnswerBytesMax || pages.has_used_enough() ||
           work > (may_take_long ? kWorkMax : kQuickWorkMax);
  }
};

class Draft {
 public:
  // A Draft must not be moved once it is used, since its record points into its own strings.
  Draft(KeyRun& key, Effort& effort, Run& run);

  Outcome run(const Command& command);
  // Returns true if the root of a large collection has a backlog of changes. A checkpoint pushes
  // only a limited amount down into pages, so such a root gets a checkpoint for each command.
  bool is_behind() const;
  // Sets KeyRun::record, if a record is to be stored.
  void finish();

  // ---- In a transaction

  // Makes a checkpoint of a large collection, if one is due and safe.
  void checkpoint();
  Key key();
  bool is_as_watched(const pb::StepList& command) const;
  // intend() and intend_nothing() make the key's intent. They take the place of finish().
  void intend(Key changed);
  void intend_nothing() { make_intent(nullptr); }
  size_t value_bytes() const { return record_.value.size(); }

 private:
  bool needs_checkpoint() const;
  void need_value();
  std::string encode(const storage::Proofs& proofs = {}) const;
  void make_intent(const storage::RecordView* before);
  void remove();
  void set(std::string_view value, uint64_t expiry_ms, ValueType type);
  void set(KeyState state);
  void expire();
  void end_fields();
  // Returns the key's causal value with its log applied. The caller passes it on to set_causal().
  storage::CausalValue take_causal();
  void set_causal(storage::CausalValue value);
  // Replaces all siblings of the key. `siblings` is an encoded CausalValue, of this key or another.
  void replace_siblings(std::string_view siblings);
  void apply_dead_log();
  void raise_horizon();
  void need_time_for(uint64_t expiry_ms);
  void note_write(bool has_changed, uint64_t made);
  void notify(std::string_view event);
  void notify_put(const PutRequest& request, bool existed);
  // Makes the pages and the new root of a checkpoint. Returns false if the run has become void, or
  // has failed.
  bool write_pages();
  Outcome get(const Command& command);
  Outcome get(const Command& command, const Copy& copy);
  Outcome put(const PutRequest& request);
  Outcome put(const CausalPutRequest& request);
  Outcome evict(const PutRequest& request);
  // Returns the error for a new value, if there is no room for it. A value that other members have
  // acknowledged already, and so `is_kept`, passes the limit of its database.
  std::optional<ErrorReply> refusal_of_value(bool is_kept) const;
  Outcome decide(const DecideRequest& request);
  Outcome apply_steps(const pb::StepList& command);

  KeyRun& key_;
  Effort& effort_;
  Run& run_;
  // This view points into the base, into a command, or into `value_` and `causal_`.
  storage::RecordView record_;
  KeyLog log_;
  std::string value_;
  std::string causal_;
  bool has_value_;  // This is false if only the head of the base was read.
  bool is_causal_;
  uint32_t dots_ = 0;  // So many causal values have got their version from this ballot.
  bool must_store_ = false;
  bool may_checkpoint_ = false;
};

// Applies the steps to the keys, and notes in `effort` and `run` what they have spent and lacked.
// `past_ms` and `knows_time` are as in KeyRun.
Keyspace run_steps(const pb::StepList& command, std::span<Key> keys, uint64_t past_ms,
                   bool knows_time, Effort& effort, Run& run, StepsReply& reply);
// Returns the outcome of a read that has found `copy`, and moves the record's bytes into it.
// REQUIRES: copy.is_whole(), unless the value has expired or is too large for the request.
Outcome read_outcome(const RecordRequest& request, Copy&& copy, const KeyRun& key, const Run& run);
ErrorReply too_many_pages();

}  // namespace torc::node
