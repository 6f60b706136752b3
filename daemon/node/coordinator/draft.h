// Draft: a key while commands change it, from the record that was read to the one that is to be
// stored. What it lacks is noted in the Run. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "daemon/node/base/key_log.h"
#include "daemon/node/coordinator/run.h"
#include "daemon/node/values/keyspace.h"

namespace torc::node {

class Draft {
 public:
  // It must not be moved once it is used. REQUIRES: the base is no intent.
  Draft(std::string_view key, const Copy& base, const RunFacts& facts, Run& run);

  Outcome run(const Command& command);
  bool has_done_enough() const;
  // The record; empty: nothing is to be stored.
  std::string finish();
  bool needs_checkpoint() const;

  // ---- In a transaction

  // Of a large collection, where that is due and safe.
  void checkpoint();
  Key key();
  bool is_as_watched(const pb::AtomicCommand& command) const;
  // The intent, in place of finish().
  std::string intend(Key changed, std::string_view decision);
  size_t value_bytes() const { return record_.value.size(); }

 private:
  std::string encode() const;
  void remove();
  void set(std::string_view value, uint64_t expiry_ms, ValueType type);
  void set(AtomicState state);
  void expire();
  // With its log applied; to be given to set_causal().
  storage::CausalValue take_causal();
  void set_causal(storage::CausalValue value);
  // Of all that the key holds. `siblings` is an encoded CausalValue, of this key or another.
  void replace_siblings(std::string_view siblings);
  void apply_dead_log();
  void raise_horizon();
  void need_time_for(uint64_t expiry_ms);
  void note_write(bool has_changed, uint64_t made);
  // False: the run is void.
  bool write_pages();
  Outcome get(const Command& command);
  Outcome get(const Command& command, const Copy& copy);
  Outcome put(const PutRequest& request);
  Outcome put(const CausalPutRequest& request);
  Outcome apply_steps(const pb::AtomicCommand& command);

  const std::string_view key_;
  const Copy& base_;
  const RunFacts& facts_;
  Run& run_;
  storage::RecordView record_;  // points into the base, a command, or the two strings
  KeyLog log_;
  std::string value_;
  std::string causal_;
  bool has_value_;  // else only the head of the base is here
  bool is_causal_;
  uint32_t dots_ = 0;  // that were made under the ballot
  bool must_store_ = false;
  bool is_fenced_ = false;
  bool may_checkpoint_ = false;
  uint64_t work_ = 0;
  size_t answer_bytes_ = 0;
};

Keyspace keyspace_for(std::span<Key> keys, const RunFacts& facts);
// After steps have run in it.
void note_needs(const Keyspace& keyspace, const RunFacts& facts, Run& run);

Outcome wrong_type(bool is_causal);
ErrorReply too_many_pages();

}  // namespace torc::node
