#include "storage/transactions/intent.h"

#include <algorithm>
#include <cassert>

#include "storage/common/fixed_bytes.h"
#include "storage/keys/placed_keys.h"
#include "storage/records/causal.h"
#include "storage/upgrade/old_lock.h"

namespace torc::storage {
namespace {

// Of the record before. With kWasCausal its value stands behind its CausalValue, and that behind
// its length (4). The log of updates is the intent's own, so that it is joined like any other.
constexpr uint8_t kWasTombstone = 1;
constexpr uint8_t kWasCausal = 2;
constexpr uint8_t kChangesNothing = 4;
constexpr uint8_t kHasProofs = 8;

std::string begin_lock(std::string_view decision_key, uint8_t flags, const Proofs& proofs,
                       size_t more_bytes = 0) {
  assert(decision_key.size() <= UINT8_MAX && proofs.size() <= UINT16_MAX);
  std::string lock;
  lock.reserve(4 + (1 + decision_key.size()) * (1 + proofs.size()) + more_bytes);
  append_fixed(lock, static_cast<uint8_t>(decision_key.size()));
  lock.append(decision_key);
  append_fixed(lock, static_cast<uint8_t>(flags | (proofs.empty() ? 0 : kHasProofs)));
  if (!proofs.empty()) append_fixed(lock, static_cast<uint16_t>(proofs.size()));
  for (const std::string& proof : proofs) {
    append_fixed(lock, static_cast<uint8_t>(proof.size()));
    lock.append(proof);
  }
  return lock;
}

// Reads up to the old state, and returns the flags.
uint8_t read_lock(FixedReader& reader, Proofs* proofs = nullptr) {
  reader.take(reader.take<uint8_t>());
  const auto flags = reader.take<uint8_t>();
  for (size_t left = (flags & kHasProofs) != 0 ? reader.take<uint16_t>() : 0; left > 0; --left) {
    const std::string_view proof = reader.take(reader.take<uint8_t>());
    if (proofs != nullptr && is_decision_key(proof)) proofs->emplace_back(proof);
  }
  return flags;
}

}  // namespace

std::string encode_intent(const RecordView* before, const RecordView& after,
                          std::string_view decision_key, const Proofs& proofs) {
  RecordView intent = after;
  intent.version.node = {};
  std::string lock;
  if (before == nullptr) {
    intent.lock = lock = begin_lock(decision_key, kChangesNothing, proofs);
    return encode(intent);
  }
  assert(!before->is_shed);
  constexpr size_t kFixedBytes = 13;
  std::string causal;
  if (!before->causal.empty()) {
    const std::string siblings = with_log(before->causal, {});
    append_fixed(causal, static_cast<uint32_t>(siblings.size()));
    causal.append(siblings);
  }
  const auto flags = static_cast<uint8_t>((before->tombstone ? kWasTombstone : 0) |
                                          (causal.empty() ? 0 : kWasCausal));
  lock = begin_lock(decision_key, flags, proofs, kFixedBytes + before->log.size());
  append_fixed(lock, before->type);
  append_fixed(lock, before->expiry_ms);
  append_fixed(lock, static_cast<uint32_t>(causal.size() + before->value.size()));
  intent.lock = lock.append(before->log);
  std::string encoded = encode(intent, causal.size() + before->value.size());
  encoded.append(causal).append(before->value);
  return encoded;
}

std::string encode_with_proofs(const RecordView& record, const Proofs& proofs) {
  if (proofs.empty()) return encode(record);
  const std::string lock = begin_lock({}, kChangesNothing, proofs);
  RecordView locked = record;
  locked.lock = lock;
  return encode(locked);
}

Proofs proofs_of(const RecordView& intent) {
  Proofs proofs;
  if (FixedReader reader(intent.lock); !intent.old) read_lock(reader, &proofs);
  return proofs;
}

bool changes_nothing(const RecordView& intent) {
  FixedReader reader(intent.lock);
  return !intent.old && (read_lock(reader) & kChangesNothing) != 0;
}

std::string decision_key_of(const RecordView& intent) {
  assert(!intent.lock.empty());
  if (intent.old) return old_decision_key_of(intent);
  FixedReader reader(intent.lock);
  return std::string(reader.take(reader.take<uint8_t>()));
}

RecordView resolved(std::string_view key, const RecordView& intent,
                    std::optional<std::string_view> decision, std::string& bytes) {
  if (intent.old) return resolved_old(key, intent, decision.value_or(""), bytes);
  FixedReader reader(intent.lock);
  const uint8_t flags = read_lock(reader);
  RecordView after = intent;
  after.lock = {};
  if ((flags & kChangesNothing) != 0) return after;
  RecordView before{.version = intent.version, .tombstone = (flags & kWasTombstone) != 0};
  before.flush = intent.flush;
  before.type = reader.take<ValueType>();
  before.expiry_ms = reader.take<uint64_t>();
  const size_t border =
      intent.value.size() - std::min<size_t>(reader.take<uint32_t>(), intent.value.size());
  before.value = intent.value.substr(border);
  before.log = reader.rest();
  if (!decision) {
    FixedReader kept(before.value);
    if ((flags & kWasCausal) != 0) before.causal = kept.take(kept.take<uint32_t>());
    before.value = kept.rest();
    if (!intent.causal.empty() && CausalValue::parse(before.causal))
      before.causal = bytes = with_log(before.causal, log_of(intent.causal));
    return before;
  }
  after.value = intent.value.substr(0, border);
  return after;
}

}  // namespace torc::storage
