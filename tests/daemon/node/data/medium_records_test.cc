// Records of 16 to 64 KiB: commands that write them back take turns, and reads do not.
#include <doctest/doctest.h>

#include "tests/daemon/node/data/data_env.h"

namespace torc::node::medium_records_test {
namespace {

TEST_CASE("medium records: causal writes are paced, and reads do not wait for them") {
  constexpr size_t kBytes = 60'000;
  DataEnv env;
  env.context.runtime.large_records.note("k", kBytes);
  for (RequestId id = 100; id < 300; ++id) env.coordinator->on_causal_put(id, {"k", {"v"}, ""});
  CHECK(env.sent_to(2) == (4 << 20) / kBytes);
  env.sent.clear();
  env.context.runtime.large_records.note("read", 4 * kBytes);
  env.get("read");
  CHECK(env.sent_to(2) == 1);
}

TEST_CASE("medium records: the size of a large record stays known beside many smaller ones") {
  LargeRecords records;
  records.note("k", 100'000);
  for (int i = 0; i < 2'000'000; ++i) records.note(std::to_string(i), 20'000);
  CHECK(records.noted_bytes_of("k") == 100'000);
  records.note("k", 20'000);
  CHECK(records.noted_bytes_of("k") == 20'000);
}

}  // namespace
}  // namespace torc::node::medium_records_test
