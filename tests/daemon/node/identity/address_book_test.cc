#include "daemon/node/identity/address_book.h"

#include <doctest/doctest.h>

#include "tests/daemon/node/fake_env.h"

namespace torc::node::address_book_test {
namespace {

// n1 of three members starts at this address, with the address of n1 in the topology as a seed.
struct BookBench : Bench {
  BookBench(uint32_t address, const std::string& stored) {
    context.cluster.view = joined(*founded(), {2, 3});
    config.peer = peer_of(address);
    config.join = {peer_of(1), peer_of(2), peer_of(20)};
    book.start(stored);
  }
  std::string stored() {
    return std::get<storage::WriteMeta>(take_request().op).values.at(0).second;
  }
  Twin twin{context.runtime, context.cluster, context.disk};
  AddressBook book{context.runtime, context.cluster, context.disk, twin, config};
};

TEST_CASE("address book: an address is left once the daemon has served at another") {
  BookBench moved(9, "");
  moved.context.disk.is_doubtful = true;
  moved.advance(AddressBook::kInterval * 2);
  CHECK(moved.env.submitted.empty());
  CHECK(moved.config.join.size() == 3);
  moved.context.disk.is_doubtful = false;
  moved.advance(AddressBook::kInterval * 2);
  CHECK(moved.config.join == std::vector{peer_of(2), peer_of(20)});
  CHECK(moved.config.left == std::vector{peer_of(1)});
  const std::string stored = moved.stored();

  BookBench restarted(9, stored);
  CHECK(restarted.context.cluster.last_address_of(restarted.context.cluster.self) == peer_of(9));
  CHECK(restarted.config.join == moved.config.join);

  BookBench moved_again(10, stored);
  CHECK(moved_again.config.join == moved.config.join);
  moved_again.context.disk.is_doubtful = true;
  moved_again.advance(AddressBook::kLeftAfter);
  CHECK(moved_again.config.join.size() == 3);

  BookBench back(1, stored);
  CHECK(back.context.cluster.last_met.empty());
  CHECK(back.config.join.size() == 3);
}

}  // namespace
}  // namespace torc::node::address_book_test
