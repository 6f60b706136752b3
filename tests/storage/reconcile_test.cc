#include "storage/records/reconcile.h"

#include <doctest/doctest.h>
#include <rapidcheck.h>

#include <algorithm>
#include <vector>

#include "tests/storage/any_record.h"

namespace torc::storage::reconcile_test {
namespace {

constexpr Version kOld{1, NodeId{1}};
constexpr Version kNew{2, NodeId{1}};
constexpr Version kNewest{3, NodeId{1}};

std::vector<RecordView> any_records(RecordView (&any)()) {
  std::vector<RecordView> records;
  for (int i = *rc::gen::inRange(1, 7); i > 0; --i) records.push_back(any());
  return records;
}

RecordView join_all(const std::vector<RecordView>& records) {
  RecordView joined;
  for (const RecordView& record : records) joined = join(joined, record);
  return joined;
}

TEST_CASE("reconcile: the join is commutative, associative and idempotent, in any mix of formats") {
  CHECK(rc::check("laws of a semilattice", [] {
    for (int i = 0; i < 50; ++i) {
      const RecordView a = any_record();
      const RecordView b = any_record();
      const RecordView c = any_record();
      const RecordView ab = join(a, b);
      RC_ASSERT(ab == join(b, a));
      RC_ASSERT(join(ab, c) == join(a, join(b, c)));
      RC_ASSERT(join(ab, ab) == ab);
      RC_ASSERT(join(ab, a) == ab);
      RC_ASSERT(join(a, a) == join(a, RecordView{}));
    }
  }));
}

TEST_CASE(
    "reconcile: replicas that saw the same writes in any order, some twice, hold equal bytes") {
  CHECK(rc::check("any order", [] {
    const std::vector<RecordView> writes = any_records(any_record);
    std::vector<RecordView> elsewhere = writes;
    elsewhere.push_back(writes[*rc::gen::inRange<size_t>(0, writes.size())]);
    for (size_t i = elsewhere.size() - 1; i > 0; --i) {
      std::swap(elsewhere[i], elsewhere[*rc::gen::inRange<size_t>(0, i + 1)]);
    }
    RC_ASSERT(encode(join_all(writes)) == encode(join_all(elsewhere)));
  }));
}

// The newest expiry of the value that stands in the end is the one that counts, dropped ones or
// not.
TEST_CASE("reconcile: no reader can tell that dead expiries of old records are dropped") {
  CHECK(rc::check("nothing lost", [] {
    const std::vector<RecordView> writes = any_records(any_old_plain_record);
    const RecordView joined = join_all(writes);
    if (joined.tombstone || !joined.old) return;
    Expiry newest;
    for (const RecordView& write : writes) {
      const Expiry expiry = write.old.value_or(OldForm()).expiry;
      if (expiry.of == joined.version && std::tie(newest.version, newest.expires_at) <
                                             std::tie(expiry.version, expiry.expires_at)) {
        newest = expiry;
      }
    }
    RecordView expected = joined;
    expected.expiry_ms = newest.expires_at;
    for (uint64_t now = 0; now < 5; ++now) {
      const bool pending = joined.old->expiry.of > joined.version;
      RC_ASSERT(pending || joined.is_live(now) == expected.is_live(now));
    }
  }));
}

TEST_CASE("reconcile: the newer record wins whole") {
  const RecordView older{
      .version = kOld, .value = "a", .expiry_ms = 10, .log = "log", .lock = "lock"};
  const RecordView newer{.version = kNew, .value = "b"};
  CHECK(join(older, newer) == newer);
  CHECK(join(newer, older) == newer);
}

TEST_CASE("reconcile: a record of format 4 beats any old one, whatever the versions") {
  CHECK(rc::check("format 4", [] {
    const RecordView old = any_old_record();
    const RecordView record = any_new_record();
    RC_ASSERT(join(old, record) == record);
    RC_ASSERT(join(record, old) == record);
  }));
}

TEST_CASE("reconcile: among old records the newest ballot counts, whatever the versions") {
  const auto atomic = [](uint64_t hlc, const Version& ballot) {
    return in_old_form({.version = {hlc, NodeId{1}}, .value = "a"}, {.ballot = ballot});
  };
  const RecordView plain =
      in_old_form({.version = kNewest, .value = "plain"}, {.expiry = {kNewest, kNewest, 10}});
  CHECK(join(plain, atomic(2, kOld)) == atomic(2, kOld));
  CHECK(join(atomic(2, kOld), atomic(5, kOld)) == atomic(5, kOld));
  CHECK(join(atomic(5, kOld), atomic(4, kNew)) == atomic(4, kNew));
}

RecordView old_value(const Version& version, std::string_view value) {
  return in_old_form({.version = version, .value = value});
}
RecordView old_expiry(const Expiry& expiry) {
  return in_old_form({}, {.expiry = expiry});
}

TEST_CASE("reconcile: an old expiry that arrives before its value waits for it") {
  const RecordView early = old_expiry({.version = kNewest, .of = kNew, .expires_at = 10});
  const RecordView waiting = join(old_value(kOld, "old"), early);
  CHECK(waiting.is_live(10));
  const RecordView arrived = join(waiting, old_value(kNew, "new"));
  CHECK(arrived.value == "new");
  CHECK_FALSE(arrived.is_live(10));
}

TEST_CASE("reconcile: an old expiry of an overwritten value does not hide the present one's") {
  const RecordView present = join(old_value(kNew, "v"), old_expiry({kNew, kNew, 10}));
  CHECK(present.expiry_ms == 10);
  CHECK(join(present, old_expiry({.version = kNewest, .of = kOld, .expires_at = 99})) == present);
}

TEST_CASE("reconcile: an old expiry yields to a later one, and goes with its value") {
  const RecordView both = join(old_expiry({kNew, kOld, 10}), old_value(kOld, "v"));
  CHECK(both.value == "v");
  CHECK(both.expiry_ms == 10);
  CHECK(join(both, old_expiry({kNewest, kOld, 0})).expiry_ms == 0);  // PERSIST
  CHECK(join(both, old_value(kNewest, "w")) == old_value(kNewest, "w"));
}

}  // namespace
}  // namespace torc::storage::reconcile_test
