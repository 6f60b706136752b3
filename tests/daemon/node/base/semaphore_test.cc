#include "daemon/node/base/util/semaphore.h"

#include <doctest/doctest.h>
#include <rapidcheck.h>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

namespace torc::node::semaphore_test {
namespace {

// Permits by name, and the order in which those that waited have got theirs.
struct Line {
  bool ask(char name, size_t bytes) { return ask(name, bytes, static_cast<uint32_t>(name)); }
  bool ask(char name, size_t bytes, uint32_t connection) {
    return semaphore.acquire(permits[name], bytes, connection, [=, this] { granted += name; });
  }
  void end(char name) {
    permits.erase(name);
    semaphore.grant();
  }

  Semaphore semaphore{100};
  std::map<char, Permit> permits;
  std::string granted;
};

TEST_CASE("semaphore: what does not fit waits, and a smaller one does not overtake it") {
  Line line;
  CHECK(line.ask('a', 60));
  CHECK_FALSE(line.ask('b', 60));
  CHECK_FALSE(line.ask('c', 10));
  CHECK(line.permits['a'].is_contended());
  line.end('a');
  CHECK(line.granted == "bc");
  CHECK(line.semaphore.held() == 70);
}

TEST_CASE("semaphore: one item runs however large it is") {
  Line line;
  CHECK(line.ask('a', 1000));
  CHECK_FALSE(line.ask('b', 1000));
  line.end('a');
  CHECK(line.granted == "b");
}

TEST_CASE("semaphore: connections take turns") {
  Line line;
  line.ask('x', 100);
  for (const char name : {'a', 'b', 'c'}) line.ask(name, 100, 1);
  for (const char name : {'A', 'B'}) line.ask(name, 100, 2);
  line.end('x');
  for (int i = 0; i < 4; ++i) line.end(line.granted.back());
  CHECK(line.granted == "aAbBc");
}

TEST_CASE("semaphore: a connection gets half, and what it wants beyond that holds up nobody") {
  Line line;
  CHECK(line.ask('a', 40, 1));
  CHECK_FALSE(line.ask('b', 40, 1));
  CHECK_FALSE(line.ask('c', 5, 1));
  CHECK_FALSE(line.permits['a'].is_contended());
  CHECK(line.ask('A', 60, 2));
  line.end('A');
  CHECK(line.granted.empty());
  line.end('a');
  CHECK(line.granted == "bc");
}

TEST_CASE("semaphore: a permit that ends while it waits leaves the line") {
  Line line;
  line.ask('a', 60);
  line.ask('b', 60);
  line.ask('c', 10);
  line.end('b');
  CHECK(line.granted == "c");
}

TEST_CASE("semaphore: holders that all want more do not wait for each other") {
  Line line;
  line.ask('a', 50);
  line.ask('b', 50);
  line.ask('c', 10);
  CHECK_FALSE(line.ask('a', 80));
  CHECK(line.ask('b', 80));
  line.end('b');
  CHECK(line.granted == "ac");
}

TEST_CASE("semaphore: whatever is asked, all get their turn and nothing stays held") {
  CHECK(rc::check([](const std::vector<uint16_t>& steps) {
    Line line;
    for (const uint16_t step : steps) {
      const auto name = static_cast<char>('a' + step % 8);
      if (step / 8 % 3 == 0) {
        line.end(name);
      } else if (!line.permits[name].is_waiting()) {
        line.ask(name, 1 + step / 24 % 150, step % 3);
      }
    }
    while (!line.permits.empty()) {
      line.semaphore.grant();
      const auto runs = std::ranges::find_if(
          line.permits, [](const auto& one) { return !one.second.is_waiting(); });
      RC_ASSERT(runs != line.permits.end());
      line.end(runs->first);
    }
    RC_ASSERT(line.semaphore.held() == 0u);
  }));
}

}  // namespace
}  // namespace torc::node::semaphore_test
