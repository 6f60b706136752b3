#include "daemon/node/base/fair_queue.h"

#include <doctest/doctest.h>

#include <string>

namespace torc::node::fair_queue_test {
namespace {

// Pieces are letters: "aab" is two of connection 'a' and one of 'b', in the places 1 to 3.
struct Letters : FairQueue<char> {
  explicit Letters(const std::string& pieces) { add(pieces); }
  void add(const std::string& pieces) {
    for (const char piece : pieces) push(++last, piece, piece);
  }
  std::string turns(size_t count = SIZE_MAX) {
    std::string order;
    while (order.size() < count && !empty()) order += pop();
    return order;
  }

  Place last = 0;
};

TEST_CASE("fair queue: each connection has one piece in a round") {
  CHECK(Letters("aaabbc").turns() == "abcaba");
}

TEST_CASE("fair queue: a connection that comes late does not make up for the rounds it missed") {
  Letters queue("aaaaaa");
  CHECK(queue.turns(3) == "aaa");
  queue.add("bbb");
  CHECK(queue.turns() == "ababab");
}

TEST_CASE("fair queue: all that have hung up share every other turn, in the order they came") {
  Letters queue("abcdezz");
  for (const char gone : {'e', 'd', 'c', 'b', 'a'}) CHECK(queue.hang_up(gone).size() == 1);
  CHECK(queue.hang_up('a').empty());
  CHECK(queue.turns() == "azbzcde");
}

TEST_CASE("fair queue: a shared piece has the earliest round of those that wait for it") {
  Letters queue("aaAa");
  queue.hang_up('A');
  queue.share(3, 'b');
  queue.share(1, 'b');
  queue.share(2, std::nullopt);
  CHECK(queue.turns() == "aAaa");
}

TEST_CASE("fair queue: a piece that leaves costs its connection no round") {
  Letters queue("aaabbb");
  CHECK(queue.remove(3) == 'a');
  CHECK(queue.remove(2) == 'a');
  CHECK_FALSE(queue.remove(2));
  queue.add("a");
  CHECK(queue.oldest() == 1);
  CHECK(queue.turns() == "abbab");
}

}  // namespace
}  // namespace torc::node::fair_queue_test
