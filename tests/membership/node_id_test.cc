#include "membership/node_id.h"

#include <doctest/doctest.h>

#include <string>

namespace torc::node_id_test {

TEST_CASE("node id: it is written as 16 lower-case hex digits") {
  CHECK(NodeId{}.to_string() == "0000000000000000");
  CHECK(NodeId{0xab}.to_string() == "00000000000000ab");
  CHECK(NodeId{UINT64_MAX}.to_string() == "ffffffffffffffff");
}

TEST_CASE("node id: zero is nobody") {
  CHECK_FALSE(NodeId{});
  CHECK(NodeId{1});
}

}  // namespace torc::node_id_test
