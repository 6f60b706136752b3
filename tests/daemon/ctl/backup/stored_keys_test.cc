#include "daemon/ctl/backup/stored_keys.h"

#include <doctest/doctest.h>

#include <map>
#include <string>

#include "storage/keys/placed_keys.h"
#include "storage/transactions/decision.h"
#include "storage/transactions/intent.h"
#include "storage/types/stored_scripts.h"
#include "storage/upgrade/old_record.pb.h"

namespace torc::ctl::stored_keys_test {
namespace {

using Records = std::map<std::string, std::string>;

constexpr storage::Version kVersion{2, {1}};
constexpr storage::RecordView kAbsent{.version = kVersion, .tombstone = true};

Records keys_in(const Records& records, std::span<const RecordLookup> stores = {}) {
  Records found;
  const BackupReader::Visitor visitor = [&](const BackupKey& key) -> StoredKeys::Outcome {
    found.emplace(key.key, key.values.front());
    return {};
  };
  StoredKeys keys(0, visitor, stores);
  for (const auto& [key, record] : records)
    CHECK(keys.add(key, storage::RecordView::parse(record).value()));
  CHECK(keys.finish());
  return found;
}

// A transaction has made one key, and deleted another.
void check_outcome(const Records& records, bool is_committed,
                   std::span<const RecordLookup> stores = {}) {
  CHECK(keys_in(records, stores) ==
        (is_committed ? Records{{"made", "new"}} : Records{{"deleted", "old"}}));
}

TEST_CASE("stored keys: an intent has its new value only if the transaction has committed") {
  const std::string decision = storage::decision_key(3, kVersion);
  const storage::RecordView old{.version = kVersion, .value = "old"};
  Records records{
      {"made", storage::encode_intent(&kAbsent, {.version = kVersion, .value = "new"}, decision)},
      {"deleted", storage::encode_intent(&old, kAbsent, decision)}};
  check_outcome(records, false);
  records[decision] = storage::encode(kAbsent);
  check_outcome(records, false);
  records[decision] = storage::encode({.version = kVersion, .value = "keys"});
  check_outcome(records, true);
}

TEST_CASE("stored keys: the scripts can hold an intent, too") {
  const std::string decision = storage::decision_key(3, kVersion);
  storage::CollectionWriter scripts;
  scripts.add("Lreturn 1");
  const std::string loaded = scripts.take();
  Records records{
      {storage::scripts_key(),
       storage::encode_intent(&kAbsent, {.version = kVersion, .value = loaded}, decision)}};
  CHECK(keys_in(records).empty());
  records[decision] = storage::encode({.version = kVersion, .value = "keys"});
  CHECK(keys_in(records) == Records{{"", "return 1"}});
}

TEST_CASE("stored keys: an undecided transaction has committed if all its keys show it") {
  const std::string decision = storage::decision_key(3, kVersion);
  const storage::RecordView old{.version = kVersion, .value = "old"};
  storage::CollectionWriter list;
  for (const char* const key : {"deleted", "made", "read"}) list.add(key);
  const std::string undecided = std::string(storage::kUndecidedMark) + list.take();
  Records records{
      {decision, storage::encode({.version = kVersion, .value = undecided})},
      {"made", storage::encode_intent(&kAbsent, {.version = kVersion, .value = "new"}, decision)},
      {"deleted", storage::encode_intent(&old, kAbsent, decision)}};
  check_outcome(records, false);
  records["read"] = storage::encode_intent(nullptr, kAbsent, storage::decision_key(4, kVersion));
  check_outcome(records, false);
  records["read"] = storage::encode_intent(nullptr, kAbsent, decision);
  check_outcome(records, true);
  records["read"] = storage::encode_with_proofs(kAbsent, {decision});
  check_outcome(records, true);

  SUBCASE("also under a weak write") {
    const std::string intent = storage::encode_intent(nullptr, kAbsent, decision);
    const std::vector<RecordLookup> stores{[&](const std::string& key) {
      return key == storage::data_key(0, "read") ? intent : std::string();
    }};
    records["read"] =
        storage::encode({.version = {99, {1}}, .tombstone = true, .log = storage::kWeakLog});
    check_outcome(records, false);
    check_outcome(records, true, stores);
  }
}

TEST_CASE("stored keys: so has a locked key of format 3") {
  pb::OldLock lock;
  lock.set_slot(3);
  pb::OldDecision slot;
  slot.set_lock(lock.SerializeAsString());
  for (const char* const name : {"made", "deleted"}) slot.add_keys()->set_name(name);
  slot.mutable_keys(0)->mutable_written()->set_value("new");
  slot.mutable_keys(1)->mutable_written();
  const auto old = [](storage::RecordView record) {
    record.old = storage::OldForm{.ballot = {1, {1}}};
    return storage::encode(record);
  };
  for (const auto state : {pb::OldDecision::PENDING, pb::OldDecision::COMMITTED}) {
    slot.set_state(state);
    check_outcome({{"made", old({.version = kVersion, .tombstone = true, .lock = slot.lock()})},
                   {"deleted", old({.version = kVersion, .value = "old", .lock = slot.lock()})},
                   {std::string(storage::kReservedPrefix) + "slot3",
                    old({.version = kVersion, .value = slot.SerializeAsString()})}},
                  state == pb::OldDecision::COMMITTED);
  }
}

}  // namespace
}  // namespace torc::ctl::stored_keys_test
