#include "storage/transactions/intent.h"

#include <doctest/doctest.h>

#include <string>

#include "storage/keys/placed_keys.h"
#include "storage/records/garbage.h"
#include "storage/records/reconcile.h"
#include "storage/upgrade/old_lock.h"
#include "storage/upgrade/old_record.pb.h"

namespace torc::storage::intent_test {
namespace {

constexpr Version kBallot{9, NodeId{1}};

TEST_CASE("intent: it resolves to either state, which then wins under the same ballot") {
  const RecordView states[] = {
      {.version = kBallot, .value = "string", .log = "one log"},
      {.version = kBallot, .value = ""},
      {.version = kBallot, .tombstone = true, .log = "another"},
      {.version = kBallot, .value = "list", .expiry_ms = 5, .type = ValueType::kList}};
  const std::string decision = decision_key(3, kBallot);
  Proofs proofs;
  for (const RecordView& before : states) {
    for (const RecordView& after : states) {
      const std::string encoded = encode_intent(&before, after, decision, proofs);
      const auto intent = RecordView::parse(encoded);
      REQUIRE(intent);
      CHECK(decision_key_of(*intent) == decision);
      CHECK(proofs_of(*intent) == proofs);
      CHECK_FALSE(changes_nothing(*intent));
      CHECK(intent->expires_at() == 0);
      CHECK_FALSE(is_garbage(*intent, {UINT64_MAX, UINT64_MAX}));
      for (const bool is_committed : {true, false}) {
        std::string bytes;
        RecordView record = resolved(
            "k", *intent, is_committed ? std::optional<std::string_view>("") : std::nullopt, bytes);
        record.version = kBallot;
        CHECK(record == (is_committed ? after : before));
        std::string joined = encode(record);
        REQUIRE(join_into(joined, encoded).ok());
        CHECK(joined == encode(record));
      }
    }
    proofs.push_back(decision_key(static_cast<uint32_t>(proofs.size()), kBallot));
  }
}

TEST_CASE("intent: one that changes nothing, or a record with proofs, resolves to itself") {
  const RecordView state{.version = {9, {}}, .value = "value", .expiry_ms = 5, .log = "log"};
  const std::string decision = decision_key(3, kBallot);
  const Proofs proofs{decision_key(4, kBallot)};
  for (const bool is_intent : {true, false}) {
    const std::string encoded = is_intent ? encode_intent(nullptr, state, decision, proofs)
                                          : encode_with_proofs(state, proofs);
    const RecordView locked = *RecordView::parse(encoded);
    CHECK(decision_key_of(locked) == (is_intent ? decision : ""));
    CHECK(proofs_of(locked) == proofs);
    CHECK(changes_nothing(locked));
    std::string bytes;
    CHECK(resolved("k", locked, std::nullopt, bytes) == state);
    CHECK(resolved("k", locked, "", bytes) == state);
  }
}

TEST_CASE("intent: a lock of format 3 takes a new state only from a slot that has committed it") {
  pb::OldLock lock;
  lock.set_slot(12);
  const std::string lock_bytes = lock.SerializeAsString();
  const RecordView locked{.version = kBallot, .value = "old", .lock = lock_bytes, .old = OldForm()};
  CHECK(decision_key_of(locked) == std::string(kReservedPrefix) + "slot12");
  CHECK(is_old_decision_key(decision_key_of(locked)));
  CHECK_FALSE(is_old_decision_key("slot12"));

  pb::OldDecision slot;
  slot.set_lock(lock_bytes);
  slot.set_state(pb::OldDecision::COMMITTED);
  for (const char* const name : {"written", "deleted", "read"}) slot.add_keys()->set_name(name);
  slot.mutable_keys(0)->mutable_written()->set_value("new");
  slot.mutable_keys(1)->mutable_written();
  const auto value_of = [&](std::string_view key) {
    std::string bytes;
    const RecordView record = resolved(key, locked, slot.SerializeAsString(), bytes);
    CHECK(record.lock.empty());
    return std::string(record.tombstone ? "(deleted)" : record.value);
  };
  CHECK(value_of("written") == "new");
  CHECK(value_of("deleted") == "(deleted)");
  CHECK(value_of("read") == "old");
  SUBCASE("pending") {
    slot.set_state(pb::OldDecision::PENDING);
  }
  SUBCASE("of another transaction") {
    slot.set_lock("another");
  }
  CHECK(value_of("written") == "old");
}

}  // namespace
}  // namespace torc::storage::intent_test
