#include "daemon/node/base/shared/key_log.h"

#include <doctest/doctest.h>

#include <string>

#include "storage/common/hlc.h"

namespace torc::node::key_log_test {
namespace {

using storage::Hlc;

// A key that coordinator 1 has written blindly, at 1 ms.
struct History {
  KeyLog log() const { return KeyLog::of({.version = version, .log = encoded}); }
  void store(int64_t ms, uint64_t coordinator, bool has_effect = true) {
    const storage::Version ballot{Hlc::from_ms(ms), {coordinator}};
    encoded = log().encode(ballot, has_effect);
    version = ballot;
  }

  storage::Version version{Hlc::from_ms(1), {1}};
  std::string encoded;
};

TEST_CASE("key log: an absent key may have had any write up to the purge") {
  const KeyLog log = KeyLog::of({}, 70);
  CHECK(log.forgotten == 70);
  CHECK(log.base == 0);
  CHECK(log.changed == 0);
  CHECK(log.made == 0);
}

TEST_CASE("key log: a blind write is the base, and lists nobody") {
  const KeyLog log = KeyLog::of({.version = {90, {1}}}, 70);
  CHECK(log.base == 90);
  CHECK(log.changed == 90);
  CHECK(log.made == 90);
  CHECK(log.forgotten == 0);
  CHECK(log.last_of({1}) == 0);
}

TEST_CASE("key log: its times come back from the record") {
  const std::string encoded = KeyLog{1, 2, 3, 4}.encode({90, {1}}, true);
  const KeyLog log = KeyLog::of({.version = {90, {1}}, .log = encoded});
  CHECK(log.base == 1);
  CHECK(log.forgotten == 2);
  CHECK(log.changed == 3);
  CHECK(log.made == 4);
}

TEST_CASE("key log: it lists the last write of each coordinator that had an effect") {
  History key;
  key.store(2, 1);
  key.store(3, 2);
  const size_t bytes = key.encoded.size();
  key.store(4, 1);
  key.store(5, 2, false);
  key.store(6, 3, false);
  CHECK(key.log().last_of({1}) == Hlc::from_ms(4));
  CHECK(key.log().last_of({2}) == Hlc::from_ms(3));
  CHECK(key.log().last_of({3}) == 0);
  CHECK(key.log().base == Hlc::from_ms(1));
  CHECK(key.log().forgotten == 0);
  CHECK(key.encoded.size() == bytes);
}

TEST_CASE("key log: a write is forgotten after half a minute") {
  History key;
  key.store(2, 1);
  key.store(30'001, 2);
  CHECK(key.log().last_of({1}) == Hlc::from_ms(2));
  key.store(30'002, 2);
  CHECK(key.log().last_of({1}) == 0);
  CHECK(key.log().forgotten == Hlc::from_ms(2));
}

TEST_CASE("key log: of too many writes the oldest are forgotten, and none is just missing") {
  History key;
  for (int64_t i = 2; i < 200; ++i) key.store(i, i);
  CHECK(key.encoded.size() <= 1024);
  const KeyLog log = key.log();
  CHECK(log.forgotten < Hlc::from_ms(150));
  for (int64_t i = 2; i < 200; ++i) {
    const uint64_t written = Hlc::from_ms(i);
    CHECK(log.last_of({static_cast<uint64_t>(i)}) == (written > log.forgotten ? written : 0));
  }
}

}  // namespace
}  // namespace torc::node::key_log_test
