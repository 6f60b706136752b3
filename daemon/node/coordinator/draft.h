// Draft: a key while commands change it, from the record that was read to the one that is to be
// stored. What it lacks is noted in the Run. Pure.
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

// What a run may spend, and has.
struct Effort {
  PageSet& pages;
  bool may_take_long;
  LongRun* waiter = nullptr;
  uint64_t work = 0;
  size_t answer_bytes = 0;
  Guess guess{};  // at the keys that a transaction has not named

  // The commands that follow wait for the next batch.
  bool has_done_enough() const {
    constexpr size_t kAnswerBytesMax = 256 << 10;
    return answer_bytes > kAnswerBytesMax || pages.has_used_enough() ||
           work > (may_take_long ? kWorkMax : kQuickWorkMax);
  }
};

class Draft {
 public:
  // It must not be moved once it is used.
  Draft(KeyRun& key, Effort& effort, Run& run);

  Outcome run(const Command& command);
  // A checkpoint pushes only so much down, so a root that is behind gets one for each command.
  bool is_behind() const;
  // Makes the record, if one is to be stored.
  void finish();

  // ---- In a transaction

  // Of a large collection, where that is due and safe.
  void checkpoint();
  Key key();
  bool is_as_watched(const pb::StepList& command) const;
  // Both make the intent, in place of finish().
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
  // With its log applied; to be given to set_causal().
  storage::CausalValue take_causal();
  void set_causal(storage::CausalValue value);
  // Of all that the key holds. `siblings` is an encoded CausalValue, of this key or another.
  void replace_siblings(std::string_view siblings);
  void apply_dead_log();
  void raise_horizon();
  void need_time_for(uint64_t expiry_ms);
  void note_write(bool has_changed, uint64_t made);
  void notify(std::string_view event);
  void notify_put(const PutRequest& request, bool existed);
  // False: the run is void.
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
  storage::RecordView record_;  // points into the base, a command, or the two strings
  KeyLog log_;
  std::string value_;
  std::string causal_;
  bool has_value_;  // else only the head of the base is here
  bool is_causal_;
  uint32_t dots_ = 0;  // that were made under the ballot
  bool must_store_ = false;
  bool may_checkpoint_ = false;
};

// Applies the steps, and notes what they have spent and lacked. The times are as in KeyRun.
Keyspace run_steps(const pb::StepList& command, std::span<Key> keys, uint64_t past_ms,
                   bool knows_time, Effort& effort, Run& run, StepsReply& reply);
// What a read of `copy` comes to; it takes the record's bytes. REQUIRES: copy.is_whole(), unless
// the value is over or too large for the request.
Outcome read_outcome(const RecordRequest& request, Copy&& copy, const KeyRun& key, const Run& run);
ErrorReply too_many_pages();

}  // namespace torc::node
