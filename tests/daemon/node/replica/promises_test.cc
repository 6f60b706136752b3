#include "daemon/node/replica/promises.h"

#include <doctest/doctest.h>

#include <array>
#include <chrono>
#include <random>

#include "storage/common/hlc.h"

namespace torc::node::promises_test {
namespace {

using Passage = Promises::Passage;
using Verdict = Promises::Answer::Verdict;
using std::chrono::milliseconds;

constexpr Promises::KeyId kKey = 1;
constexpr Duration kLease = milliseconds(20);

uint64_t hlc_at(int64_t ms) {
  return storage::Hlc::from_ms(1'000'000 + ms);
}

storage::Version ballot_at(int64_t ms, uint64_t coordinator = 1) {
  return {hlc_at(ms), {coordinator}};
}

struct Owner : Promises {
  explicit Owner(size_t slots = 16) : Promises(slots, true) {}

  Answer answer(const storage::Version& ballot, KeyId key = kKey, bool reads = false) {
    return ask(key, ballot, reads, now, now + kLease);
  }
  Verdict verdict(const storage::Version& ballot, KeyId key = kKey) {
    return answer(ballot, key).verdict;
  }
  Verdict hold(const storage::Version& ballot) {
    return ask(kKey, ballot, false, now, now + kLease, true).verdict;
  }
  Verdict reading() const { return read(kKey, now).verdict; }
  void store(int64_t ms, KeyId key = kKey) {
    begin_store(key, hlc_at(ms));
    end_store(key, hlc_at(ms));
  }
  void release(const storage::Version& ballot, KeyId key = kKey) { Promises::release(key, ballot); }

  Instant now{std::chrono::hours(1)};
};

TEST_CASE("promises: a time is promised to one coordinator, which may ask again") {
  Owner owner;
  CHECK(owner.verdict(ballot_at(5)) == Verdict::kGranted);
  CHECK(owner.verdict(ballot_at(5)) == Verdict::kGranted);
  CHECK(owner.verdict(ballot_at(5, 2)) == Verdict::kRefused);
  CHECK(owner.verdict(ballot_at(4)) == Verdict::kRefused);
  CHECK(owner.verdict(ballot_at(4), kKey + 1) == Verdict::kGranted);
  CHECK(owner.judge_store(kKey, hlc_at(4)) == Passage::kPromised);
  CHECK(owner.judge_store(kKey, hlc_at(5)) == Passage::kFree);
  CHECK(owner.judge_store(kKey, hlc_at(6)) == Passage::kFree);
}

TEST_CASE("promises: a higher ballot waits until the lock ends, and has no promise meanwhile") {
  Owner owner;
  owner.answer(ballot_at(5));
  owner.renew(ballot_at(5), owner.now + 2 * kLease);
  owner.release(ballot_at(5, 2));
  const Promises::Answer waiting = owner.answer(ballot_at(6, 2));
  CHECK(waiting.verdict == Verdict::kWaits);
  CHECK(waiting.until == owner.now + 2 * kLease);
  CHECK(owner.judge_store(kKey, hlc_at(5)) == Passage::kFree);
  SUBCASE("it lapses") {
    owner.now = waiting.until;
  }
  SUBCASE("it is released, and a late renewal does not bring it back") {
    owner.release(ballot_at(5));
    owner.renew(ballot_at(5), owner.now + kLease);
  }
  CHECK(owner.verdict(ballot_at(6, 2)) == Verdict::kGranted);
  CHECK(owner.judge_store(kKey, hlc_at(5)) == Passage::kPromised);
}

TEST_CASE("promises: one renewal keeps all locks of a ballot, also far more than there are slots") {
  constexpr Promises::KeyId kKeys = 5000;
  Owner owner;
  for (Promises::KeyId key = 1; key <= kKeys; ++key) owner.verdict(ballot_at(5), key);
  owner.renew(ballot_at(5), owner.now + 3 * kLease);
  owner.now += 2 * kLease;
  owner.sweep(owner.now);
  for (Promises::KeyId key = 1; key <= kKeys; ++key)
    REQUIRE(owner.verdict(ballot_at(6), key) == Verdict::kWaits);
  owner.now += kLease;
  owner.sweep(owner.now);
  CHECK(owner.is_idle());
  CHECK(owner.verdict(ballot_at(5, 2), kKeys) == Verdict::kRefused);
  CHECK(owner.verdict(ballot_at(6), kKeys) == Verdict::kGranted);
}

TEST_CASE("promises: an ask waits for all writes that are on their way to the disk") {
  Owner owner;
  owner.answer(ballot_at(5));
  owner.begin_store(kKey, hlc_at(5));
  owner.begin_store(kKey, hlc_at(3));
  owner.end_store(kKey);
  const Promises::Answer waiting = owner.answer(ballot_at(6));
  CHECK(waiting.verdict == Verdict::kWaits);
  CHECK(waiting.until == kNever);
  owner.end_store(kKey);
  CHECK(owner.is_idle());
  CHECK(owner.verdict(ballot_at(6)) == Verdict::kGranted);
}

TEST_CASE("promises: a store counts as a promise, and an older one leaves the lock") {
  Owner owner;
  owner.begin_store(kKey, hlc_at(7));
  owner.end_store(kKey);
  CHECK(owner.verdict(ballot_at(7)) == Verdict::kRefused);
  owner.answer(ballot_at(9));
  owner.begin_store(kKey, hlc_at(8));
  owner.end_store(kKey);
  CHECK(owner.verdict(ballot_at(10)) == Verdict::kWaits);
}

TEST_CASE("promises: a key is contended for two seconds after a write has read it") {
  Owner owner;
  owner.answer(ballot_at(0), kKey, true);
  owner.release(ballot_at(0));
  CHECK(owner.answer(ballot_at(1999)).is_contended);
  owner.release(ballot_at(1999));
  CHECK_FALSE(owner.answer(ballot_at(2000)).is_contended);
}

TEST_CASE("promises: what is forgotten counts as promised") {
  Owner owner(1);
  SUBCASE("for another key") {
    for (const Promises::KeyId key : {kKey, kKey + 1}) owner.answer(ballot_at(5), key);
    owner.sweep(owner.now + kLease - milliseconds(1));
    CHECK_FALSE(owner.is_idle());
    owner.sweep(owner.now + kLease);
    CHECK(owner.is_idle());
  }
  SUBCASE("by a restart") {
    owner.raise_promise_floor(hlc_at(5));
    owner.raise_promise_floor(hlc_at(1));
  }
  CHECK(owner.judge_store(kKey, hlc_at(4)) == Passage::kForgotten);
  CHECK(owner.judge_store(kKey, hlc_at(5)) == Passage::kFree);
  CHECK(owner.verdict(ballot_at(5, 2)) == Verdict::kRefused);
  CHECK(owner.verdict(ballot_at(6, 2)) == Verdict::kGranted);
}

TEST_CASE("promises: with more keys than slots no promise ever falls") {
  Owner owner(2);
  std::array<storage::Version, 8> promised{};
  std::mt19937_64 random(1);
  int granted = 0;
  for (int64_t ms = 0; ms < 20'000; ++ms) {
    const Promises::KeyId key = 1 + random() % promised.size();
    storage::Version& promise = promised[key - 1];
    const auto ballot = ballot_at(ms + static_cast<int64_t>(random() % 30), 1 + random() % 3);
    owner.now += milliseconds(1);
    if (ms % 7 == 0) owner.sweep(owner.now);
    if (random() % 3 == 0) {
      if (owner.judge_store(key, ballot.hlc) != Passage::kFree) continue;
      REQUIRE(ballot.hlc >= promise.hlc);
      owner.begin_store(key, ballot.hlc);
      owner.end_store(key);
      promise = {ballot.hlc, {}};
    } else if (owner.verdict(ballot, key) == Verdict::kGranted) {
      REQUIRE((ballot.hlc > promise.hlc || ballot == promise));
      promise = ballot;
      ++granted;
    }
  }
  CHECK(granted > 1000);
}

TEST_CASE("promises: a hold stops reads until its record is on the disk, and a lock does not") {
  Owner owner;
  owner.answer(ballot_at(4));
  CHECK(owner.reading() == Verdict::kGranted);
  CHECK(owner.hold(ballot_at(5)) == Verdict::kBusy);  // it waits for no lock
  owner.release(ballot_at(4));
  REQUIRE(owner.hold(ballot_at(5)) == Verdict::kGranted);
  CHECK(owner.has_holds());
  CHECK(owner.reading() == Verdict::kWaits);
  CHECK(owner.read(kKey, owner.now).until == owner.now + kLease);
  owner.begin_store(kKey, hlc_at(5));
  CHECK(owner.read(kKey, owner.now).until == kNever);
  owner.end_store(kKey, hlc_at(5));
  CHECK(owner.reading() == Verdict::kGranted);
  CHECK_FALSE(owner.has_holds());
}

TEST_CASE("promises: a hold outlasts its lock") {
  Owner owner;
  owner.hold(ballot_at(5));
  owner.now += kLease;
  owner.sweep(owner.now);
  owner.end_hold(kKey, ballot_at(5, 2));
  owner.store(4);
  CHECK(owner.reading() == Verdict::kBusy);
  CHECK(owner.hold(ballot_at(6)) == Verdict::kBusy);
  SUBCASE("until a higher ballot has stored") {
    CHECK(owner.answer(ballot_at(6)).meets_hold);
    owner.store(6);
  }
  SUBCASE("until it is ended") {
    owner.end_hold(kKey, ballot_at(5));
  }
  SUBCASE("until no request can be that old") {
    owner.sweep(owner.now + std::chrono::minutes(1));
  }
  CHECK(owner.reading() == Verdict::kGranted);
  CHECK_FALSE(owner.has_holds());
  CHECK(owner.is_idle());
}

TEST_CASE("promises: a key is steady unless it was written since, or is about to be") {
  Owner owner;
  owner.store(1);
  const uint64_t count = owner.writes();
  owner.store(2, kKey + 1);
  CHECK(owner.is_steady(kKey, count));
  SUBCASE("written") {
    owner.store(3);
  }
  SUBCASE("written, and its slot has gone to another key") {
    owner.store(3);
    owner.store(4, kKey + 16);
  }
  SUBCASE("on its way to the disk") {
    owner.begin_store(kKey, hlc_at(3));
  }
  SUBCASE("held") {
    owner.hold(ballot_at(3));
  }
  SUBCASE("a restart has lost what was written") {
    owner.raise_promise_floor(hlc_at(3));
  }
  CHECK_FALSE(owner.is_steady(kKey, count));
}

TEST_CASE("promises: an intent keeps the lock, and its resolution ends it") {
  Owner owner;
  SUBCASE("where the ballot has asked") {
    owner.verdict(ballot_at(5));
  }
  SUBCASE("and where it has not") {}
  owner.begin_intent(kKey, ballot_at(5), owner.now + 3 * kLease);
  owner.end_store(kKey, hlc_at(5));
  owner.now += 2 * kLease;
  CHECK(owner.verdict(ballot_at(6)) == Verdict::kWaits);
  CHECK(owner.ask(kKey, ballot_at(6), false, owner.now, owner.now + kLease, false, true).verdict ==
        Verdict::kBusy);
  CHECK(owner.judge_store(kKey, hlc_at(5)) == Passage::kFree);
  owner.store(5);
  CHECK(owner.verdict(ballot_at(6)) == Verdict::kGranted);
}

TEST_CASE("promises: an intent that comes behind its resolution locks nothing") {
  Owner owner;
  owner.store(5);
  owner.begin_intent(kKey, ballot_at(5), owner.now + kLease);
  owner.end_store(kKey, hlc_at(5));
  CHECK(owner.is_idle());
  CHECK(owner.verdict(ballot_at(6)) == Verdict::kGranted);
}

}  // namespace
}  // namespace torc::node::promises_test
