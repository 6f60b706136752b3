#include "daemon/ctl/backup/stored_keys.h"

#include <doctest/doctest.h>

#include <map>
#include <string>

#include "storage/decision_slots.h"

namespace torc::ctl::stored_keys_test {
namespace {

TEST_CASE("stored keys: a locked key has its new value only if the transaction has committed") {
  using Found = std::map<std::string, std::string>;
  for (const auto state : {pb::Decision::PENDING, pb::Decision::COMMITTED}) {
    pb::Decision decision;
    decision.set_lock("L");
    decision.set_state(state);
    for (const std::string name : {"made", "deleted"}) {
      pb::Decision::Key& key = *decision.add_keys();
      key.set_name(name);
      key.mutable_written();
      if (name == "made") key.mutable_written()->set_value("new");
    }
    Found found;
    const BackupReader::Visitor visitor = [&](const BackupKey& key) -> StoredKeys::Outcome {
      found.emplace(key.key, key.values.front());
      return {};
    };
    StoredKeys keys(0, visitor);
    const storage::Version version{2, {1}};
    CHECK(keys.add("made", {.version = version, .tombstone = true, .lock = "L"}));
    CHECK(keys.add(storage::slot_key(3),
                   {.version = version, .value = decision.SerializeAsString()}));
    CHECK(keys.add("deleted", {.version = version, .value = "old", .lock = "L"}));
    CHECK(keys.finish());
    CHECK(found ==
          (state == pb::Decision::COMMITTED ? Found{{"made", "new"}} : Found{{"deleted", "old"}}));
  }
}

}  // namespace
}  // namespace torc::ctl::stored_keys_test
