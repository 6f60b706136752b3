#include "storage/upgrade/old_lock.h"

#include <doctest/doctest.h>

#include <string>
#include <utility>

#include "storage/records/reconcile.h"
#include "storage/upgrade/old_record.pb.h"

namespace torc::storage::old_lock_test {
namespace {

TEST_CASE("old lock: the resolved record survives its encoding, with the time of the locked one") {
  const Version version{7, NodeId{1}};
  const OldForm form{.expiry = {{9, NodeId{2}}, version, 100}, .ballot = {5, NodeId{3}}};
  const RecordView locked{
      .version = version, .value = "old", .expiry_ms = 100, .lock = "lock", .old = form};
  pb::OldDecision slot;
  slot.set_lock("lock");
  slot.set_state(pb::OldDecision::COMMITTED);
  slot.add_keys()->set_name("key");
  pb::OldDecision::Written& written = *slot.mutable_keys(0)->mutable_written();
  RecordView expected{.version = version};
  SUBCASE("deleted") {
    expected.tombstone = true;
  }
  SUBCASE("written without an expiry") {
    written.set_value("new");
    expected.value = "new";
  }
  SUBCASE("written with a type and an expiry") {
    written.set_value("list");
    written.set_type(std::to_underlying(ValueType::kList));
    written.set_expires_at_ms(200);
    expected = {.version = version, .value = "list", .expiry_ms = 200, .type = ValueType::kList};
  }
  SUBCASE("aborted") {
    slot.set_state(pb::OldDecision::ABORTED);
    expected = {.version = version, .value = "old", .expiry_ms = 100};
  }
  std::string bytes;
  const std::string encoded = encode(resolved_old("key", locked, slot.SerializeAsString(), bytes));
  auto record = RecordView::parse(encoded);
  REQUIRE(record);
  CHECK(record->old);
  CHECK(newest_hlc(*record) == 9);
  record->old.reset();
  CHECK(*record == expected);
}

}  // namespace
}  // namespace torc::storage::old_lock_test
