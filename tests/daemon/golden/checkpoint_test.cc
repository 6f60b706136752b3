// Two batches on one root must write the same pages, also if their daemons run different releases.
// So each type gets a long random history, and all its roots and pages go into one digest.
#include <doctest/doctest.h>

#include <functional>
#include <random>
#include <string>

#include "tests/daemon/golden/golden.h"
#include "tests/sim/calls.h"
#include "tests/storage/tree/page_store.h"

namespace torc::golden::checkpoint_test {
namespace {

using sim::Words;

// The standard fixes the numbers of this generator, but not those of its distributions.
class Dice {
 public:
  uint64_t below(uint64_t limit) { return generator_() % limit; }
  std::string number(uint64_t limit) { return std::to_string(below(limit)); }
  std::string name() { return "name" + number(1500); }
  // Now and then it is longer than a page.
  std::string value() {
    const size_t size = below(200) == 0 ? 13'000 : below(150);
    return std::string(size, 'v') + number(1000);
  }

 private:
  std::mt19937_64 generator_{1};
};

using NextCommand = std::function<Words(Dice&, int turn)>;

uint64_t digest_of(const NextCommand& next, const storage::TreeLimits& limits, int turns) {
  Dice dice;
  Digest digest;
  storage::PageStore pages;
  node::Key key{.name = "k"};
  for (int turn = 1; turn <= turns; ++turn) {
    node::Keyspace keyspace{.keys = {&key, 1}, .now_ms = 1'700'000'000'000};
    keyspace.pages = &pages;
    keyspace.limits = limits;
    const pb::StepListOutcome outcome =
        node::apply(sim::command_from({next(dice, turn)}), keyspace);
    REQUIRE(outcome.steps(0).error() == "");
    if (!key.state.value || key.state.type == storage::ValueType::kString) continue;
    std::string& root = *key.state.value;
    digest.add(root);
    while (storage::needs_checkpoint(root)) {
      pages.run_checkpoint("k", root);
      // A root holds the numbers and checksums of its children, and so stands for all its pages.
      digest.add(root);
      digest.add(std::to_string(pages.written) + " " + std::to_string(pages.deleted));
    }
  }
  REQUIRE(pages.written > 20);
  for (const auto& [name, page] : pages.pages) digest.add(page.bytes);
  return digest.value;
}

// Tiny pages give deep trees, whose nodes split and merge all the time.
std::string digests_of(const NextCommand& next) {
  return std::format("{:016x} {:016x}", digest_of(next, {}, 4000),
                     digest_of(next, storage::TreeLimits::tiny(), 1500));
}

// A collection grows for a thousand turns, and then shrinks for five hundred.
bool adds(Dice& dice, int turn) {
  return dice.below(10) < (turn % 1500 < 1000 ? 8 : 1);
}

TEST_CASE("golden checkpoints: a hash") {
  CHECK(digests_of([](Dice& dice, int turn) {
          return adds(dice, turn) ? Words{"HSET", "k", dice.name(), dice.value()}
                                  : Words{"HDEL", "k", dice.name(), dice.name()};
        }) == "9629446d0faf8aa7 3fa6a3a4b1a0d80c");
}

TEST_CASE("golden checkpoints: a hash whose fields have lifetimes") {
  CHECK(digests_of([](Dice& dice, int turn) {
          if (!adds(dice, turn)) return Words{"HPERSIST", "k", "FIELDS", "1", dice.name()};
          return Words{
              "HSETEX", "k", "PXAT",      std::to_string(1'800'000'000'000 + dice.below(999)),
              "FIELDS", "1", dice.name(), dice.value()};
        }) == "0f236fb7e891964d 0f90a2c4def5df93");
}

TEST_CASE("golden checkpoints: a list") {
  CHECK(digests_of([](Dice& dice, int turn) {
          const bool is_left = dice.below(3) == 0;
          return adds(dice, turn) ? Words{is_left ? "LPUSH" : "RPUSH", "k", dice.value()}
                                  : Words{is_left ? "RPOP" : "LPOP", "k"};
        }) == "5011eff209dd1a52 3c6696d4836f9685");
}

TEST_CASE("golden checkpoints: a set") {
  CHECK(digests_of([](Dice& dice, int turn) {
          return Words{adds(dice, turn) ? "SADD" : "SREM", "k", std::string(60, 'm') + dice.name()};
        }) == "d9cdf94ba1765453 fbfa44b86663ecdb");
}

TEST_CASE("golden checkpoints: a sorted set") {
  CHECK(digests_of([](Dice& dice, int turn) {
          if (!adds(dice, turn)) return Words{"ZPOPMIN", "k"};
          const std::string score = dice.number(100) + ".5";
          return Words{"ZADD", "k", score, std::string(60, 'm') + dice.name()};
        }) == "bc33224fea574d76 e2326ff744bbe3d6");
}

TEST_CASE("golden checkpoints: a stream with a group") {
  CHECK(digests_of([](Dice& dice, int turn) {
          if (turn == 1) return Words{"XGROUP", "CREATE", "k", "g", "0", "MKSTREAM"};
          if (dice.below(5) == 0)
            return Words{"XREADGROUP", "GROUP", "g", "c" + dice.number(3), "COUNT", "2",
                         "STREAMS",    "k",     ">"};
          if (adds(dice, turn))
            return Words{"XADD", "k", std::to_string(turn) + "-1", "job", dice.value()};
          const std::string id = dice.number(turn) + "-1";
          return dice.below(2) == 0 ? Words{"XDEL", "k", id} : Words{"XACK", "k", "g", id};
        }) == "6ec2cfbf5164ff23 075f2a79974930b5");
}

TEST_CASE("golden checkpoints: a string in pages") {
  CHECK(digests_of([](Dice& dice, int turn) {
          if (dice.below(2) == 0) return Words{"SETBIT", "k", dice.number(turn * 800), "1"};
          return Words{"SETRANGE", "k", dice.number(turn * 100), dice.value()};
        }) == "1e1ac3249a059104 d68e3b004c8da8c3");
}

}  // namespace
}  // namespace torc::golden::checkpoint_test
