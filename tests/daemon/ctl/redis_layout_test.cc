#include "daemon/ctl/redis_layout.h"

#include <doctest/doctest.h>

namespace torc::ctl::redis_layout_test {
namespace {

TEST_CASE("redis layout: the databases that hold keys") {
  CHECK(read_keyspace("# Keyspace\r\ndbfilename:x\r\ndb0:keys=5,expires=1\r\ndb2:keys=0\r\n"
                      "db11:keys=7,expires=0\r\n") == KeysByDatabase{{0, 5}, {11, 7}});
}

TEST_CASE("redis layout: masters with slots count, also those that have failed") {
  const auto masters = read_masters(
      "a 10.0.0.1:6379@16379,db1,shard-id=1 myself,master - 0 0 1 connected 0-9 12\n"
      "b ::1:6380@16380 master,fail - 0 0 2 disconnected 16383\n"
      "c 10.0.0.3:6379@16379 slave a 0 0 1 connected\n"
      "d :0@0 master,noaddr - 0 0 0 disconnected\n");
  REQUIRE(masters.value().size() == 2);
  CHECK(masters->front().address.numeric == "10.0.0.1:6379");
  CHECK(masters->front().address.host == "db1");
  CHECK(masters->front().slots.count() == 11);
  CHECK(masters->front().has_answered);
  CHECK(masters->back().address.numeric == "[::1]:6380");
  CHECK(!masters->back().has_answered);
  CHECK(!read_masters("nonsense"));
  CHECK(!read_masters("a h:1@2 master - 0 0 1 connected 0-16384"));
}

TEST_CASE("redis layout: a master that has lost, got or begun to move a slot is noticed") {
  const auto told = [](const std::string& id, const std::string& slots) {
    return read_masters(id + " h:1@2 myself,master - 0 0 1 connected " + slots).value();
  };
  const RedisMaster master = told("a", "0-9").front();
  CHECK(has_kept_slots(master, told("a", "0-9")));
  CHECK(!has_kept_slots(master, told("a", "0-8")));
  CHECK(!has_kept_slots(master, told("a", "0-10")));
  CHECK(!has_kept_slots(master, told("a", "0-9 [9->-b]")));
  CHECK(!has_kept_slots(master, told("a", "")));
  CHECK(!has_kept_slots(master, told("b", "0-9")));
}

}  // namespace
}  // namespace torc::ctl::redis_layout_test
