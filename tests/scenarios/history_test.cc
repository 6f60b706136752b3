// The checker on histories written by hand: it must let pass what is promised, and see what is not.
#include "tests/sim/history.h"

#include <doctest/doctest.h>

namespace torc::sim::history_test {
namespace {

using storage::Version;

constexpr NodeId kA{0xa};
constexpr NodeId kB{0xb};

Version at(uint64_t time, NodeId node = kA) {
  return {time, node};
}

// Of records that were last changed by the write of their version.
struct Reads : History {
  void found(OperationId id, Version version, std::string_view value) {
    read(id, version, version.hlc, value);
  }
  void absent(OperationId id, Version version) { read(id, version, version.hlc, std::nullopt); }
};

TEST_CASE("history: a read that returns the newest acknowledged write is right") {
  Reads history;
  const auto put = history.begin_put("k", "v1");
  history.acknowledge(put, at(10));
  const auto get = history.begin_get("k");
  history.found(get, at(10), "v1");
  CHECK(history.ok());
  CHECK(history.keys() == std::vector<std::string>{"k"});
}

TEST_CASE("history: a read that misses a write acknowledged before it began is wrong") {
  Reads history;
  history.acknowledge(history.begin_put("k", "v1"), at(10));
  history.acknowledge(history.begin_put("k", "v2"), at(20));
  const auto get = history.begin_get("k");
  SUBCASE("an older value") {
    history.found(get, at(10), "v1");
  }
  SUBCASE("nothing at all") {
    history.absent(get, Version{});
  }
  SUBCASE("an older tombstone") {
    history.absent(get, at(15));
  }
  CHECK_FALSE(history.ok());
  CHECK(history.violation().find("get #2 of 'k'") != std::string::npos);
}

TEST_CASE("history: a read that overlaps a write may miss it") {
  Reads history;
  history.acknowledge(history.begin_put("k", "v1"), at(10));
  const auto put = history.begin_put("k", "v2");
  const auto get = history.begin_get("k");
  history.acknowledge(put, at(20));
  history.found(get, at(10), "v1");
  CHECK(history.ok());
}

TEST_CASE(
    "history: a read may find a write of unknown outcome, but then nobody may lose it again") {
  Reads history;
  history.begin_put("k", "v1");
  history.found(history.begin_get("k"), at(10), "v1");
  CHECK(history.ok());
  history.absent(history.begin_get("k"), Version{});
  CHECK_FALSE(history.ok());
}

TEST_CASE("history: of two reads that overlap, either may see the older version") {
  Reads history;
  history.acknowledge(history.begin_put("k", "v1"), at(10));
  history.begin_put("k", "v2");
  const auto early = history.begin_get("k");
  const auto late = history.begin_get("k");
  history.found(late, at(20), "v2");
  history.found(early, at(10), "v1");
  CHECK(history.ok());
}

TEST_CASE(
    "history: a write acknowledged after another must be newer than it, whatever the clocks say") {
  Reads history;
  history.acknowledge(history.begin_put("k", "v1"), at(20));
  history.acknowledge(history.begin_put("k", "v2"), at(10, kB));
  CHECK_FALSE(history.ok());
}

TEST_CASE("history: a write cannot be acknowledged under a version that was there before it") {
  Reads history;
  history.acknowledge(history.begin_put("k", "v1"), at(20));
  history.acknowledge(history.begin_put("k", "v2"), at(20));
  CHECK_FALSE(history.ok());
}

TEST_CASE("history: writes that overlap may be acknowledged in any order of versions") {
  Reads history;
  const auto first = history.begin_put("k", "v1");
  const auto second = history.begin_put("k", "v2");
  history.acknowledge(first, at(20));
  history.acknowledge(second, at(10, kB));
  CHECK(history.ok());
  history.found(history.begin_get("k"), at(10, kB), "v2");
  CHECK_FALSE(history.ok());
}

TEST_CASE("history: a deletion is a version like any other") {
  Reads history;
  history.acknowledge(history.begin_put("k", "v1"), at(10));
  history.acknowledge(history.begin_delete("k"), at(20));
  SUBCASE("the tombstone is seen") {
    history.absent(history.begin_get("k"), at(20));
    CHECK(history.ok());
  }
  SUBCASE("the deleted value comes back") {
    history.found(history.begin_get("k"), at(10), "v1");
    CHECK_FALSE(history.ok());
  }
}

TEST_CASE("history: a value must have been put, and under this key") {
  Reads history;
  history.acknowledge(history.begin_put("k", "v1"), at(10));
  SUBCASE("a value from nowhere") {
    history.found(history.begin_get("k"), at(11), "v9");
  }
  SUBCASE("another key's value") {
    history.found(history.begin_get("other"), at(11), "v1");
  }
  CHECK_FALSE(history.ok());
}

TEST_CASE("history: one version is one value for ever") {
  Reads history;
  history.begin_put("k", "v1");
  history.begin_put("k", "v2");
  history.found(history.begin_get("k"), at(10), "v1");
  SUBCASE("not another value") {
    history.found(history.begin_get("k"), at(10), "v2");
  }
  SUBCASE("not a tombstone") {
    history.absent(history.begin_get("k"), at(10));
  }
  CHECK_FALSE(history.ok());
}

TEST_CASE("history: a retried write may be seen under its old version, then under its new one") {
  Reads history;
  const auto put = history.begin_put("k", "v1");
  history.found(history.begin_get("k"), at(10), "v1");
  history.acknowledge(put, at(30));
  history.found(history.begin_get("k"), at(30), "v1");
  CHECK(history.ok());
}

TEST_CASE("history: what was refused in words never shows") {
  Reads history;
  const auto put = history.begin_put("k", "v1");
  SUBCASE("refused, then read") {
    history.refuse(put);
    CHECK(history.ok());
    history.found(history.begin_get("k"), at(10), "v1");
  }
  SUBCASE("read, then refused") {
    history.found(history.begin_get("k"), at(10), "v1");
    CHECK(history.ok());
    history.refuse(put);
  }
  CHECK_FALSE(history.ok());
}

TEST_CASE("history: keys do not mix") {
  Reads history;
  history.acknowledge(history.begin_put("a", "v1"), at(20));
  history.acknowledge(history.begin_put("b", "v2"), at(10));
  history.found(history.begin_get("b"), at(10), "v2");
  history.absent(history.begin_get("c"), Version{});
  CHECK(history.ok());
}

TEST_CASE("history: only the first violation is told") {
  Reads history;
  history.found(history.begin_get("k"), at(1), "nobody put this");
  const std::string first = history.violation();
  history.found(history.begin_get("k"), at(2), "nor this");
  CHECK(history.violation() == first);
}

TEST_CASE("history: what was read as expired is not read alive again, only something newer") {
  Reads history;
  history.acknowledge(history.begin_put("k", "v", true), at(1));
  const auto overlapping = history.begin_get("k");
  history.absent(history.begin_get("k"), at(1));
  history.found(overlapping, at(1), "v");  // it began before
  CHECK(history.ok());
  SUBCASE("the same value") {
    history.found(history.begin_get("k"), at(1), "v");
    CHECK_FALSE(history.ok());
  }
  SUBCASE("the same value, stored again") {
    history.read(history.begin_get("k"), at(2), 1, "v");
    CHECK_FALSE(history.ok());
  }
  SUBCASE("a newer value") {
    history.acknowledge(history.begin_put("k", "w"), at(2));
    history.found(history.begin_get("k"), at(2), "w");
    CHECK(history.ok());
  }
}

TEST_CASE("history: a value that was put to stay ends only once an EXPIRE has begun") {
  Reads history;
  history.acknowledge(history.begin_put("k", "v"), at(1));
  bool may_end = false;
  SUBCASE("none has") {}
  SUBCASE("it was refused") {
    history.refuse(history.begin_expire("k"));
  }
  SUBCASE("it has") {
    history.begin_expire("k");
    may_end = true;
  }
  history.absent(history.begin_get("k"), at(2));
  CHECK(history.ok() == may_end);
}

TEST_CASE("history: a value may be stored again under a new version, unless it was overwritten") {
  for (const bool is_overwritten : {true, false}) {
    Reads history;
    history.acknowledge(history.begin_put("k", "v"), at(1));
    if (is_overwritten) history.acknowledge(history.begin_put("k", "w"), at(2));
    history.read(history.begin_get("k"), at(3), 1, "v");
    CHECK(history.ok() != is_overwritten);
  }
}

TEST_CASE("history: a long read finds nothing if a value between two that stay has expired") {
  for (const bool expires : {true, false}) {
    Reads history;
    history.acknowledge(history.begin_put("k", "v"), at(1));
    const auto get = history.begin_get("k");
    history.acknowledge(history.begin_put("k", "w", expires), at(2));
    history.acknowledge(history.begin_put("k", "x"), at(3));
    history.absent(get, {});
    CHECK(history.ok() == expires);
  }
}

}  // namespace
}  // namespace torc::sim::history_test
