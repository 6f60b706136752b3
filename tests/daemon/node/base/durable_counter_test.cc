#include "daemon/node/base/util/durable_counter.h"

#include <doctest/doctest.h>

namespace torc::node::durable_counter_test {
namespace {

TEST_CASE("durable counter: eight bytes, the lowest first, and nothing else is one") {
  const std::string bytes("\x01\0\0\0\0\0\0\x02", 8);
  CHECK(encode_counter(0x0200000000000001) == bytes);
  CHECK(decode_counter(bytes) == 0x0200000000000001);
  CHECK(decode_counter(encode_counter(UINT64_MAX)) == UINT64_MAX);
  CHECK_FALSE(decode_counter("").has_value());
  CHECK_FALSE(decode_counter("1234567").has_value());
  CHECK_FALSE(decode_counter("123456789").has_value());
}

}  // namespace
}  // namespace torc::node::durable_counter_test
