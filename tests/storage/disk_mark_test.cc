// The disk mark in the results of a BatchExecutor.
#include <doctest/doctest.h>

#include "storage/engine/memory_engine.h"
#include "storage/executor/batch_executor.h"
#include "tests/storage/faulty_engine.h"

namespace torc::storage::disk_mark_test {
namespace {

uint64_t mark_after(BatchExecutor& executor, StorageRequest request, bool sync = true) {
  std::vector<StorageRequest> requests;
  requests.push_back(std::move(request));
  return executor.execute_writes(requests, sync).at(0).disk_mark;
}

TEST_CASE("disk mark: it grows with every durable batch, and a store keeps it") {
  MemoryEngine engine;
  const StorageRequest write{1, WriteMeta{{{"name", "value"}}}};
  const StorageRequest read{1, ReadMeta{{"name"}}};
  const StorageRequest lazy{1, StoreBlock{.values = {{"name", "later"}}}};
  BatchExecutor executor(engine);
  CHECK(mark_after(executor, read) == 0);
  CHECK(mark_after(executor, write) == 1);
  CHECK(mark_after(executor, write) == 2);
  CHECK(mark_after(executor, read) == 2);
  // What is not durable does not count until the next sync.
  mark_after(executor, lazy, false);
  CHECK(mark_after(executor, read) == 2);
  CHECK(executor.sync().ok());
  CHECK(mark_after(executor, read) == 3);

  mark_after(executor, lazy, false);
  engine.crash();
  BatchExecutor later(engine);
  CHECK(mark_after(later, read) == 3);
}

TEST_CASE("disk mark: a leap whose write has failed is made by the next write") {
  FaultyEngine engine;
  BatchExecutor executor(engine);
  engine.write_status = Status(StatusCode::kDiskFull, "full");
  CHECK(mark_after(executor, {1, WriteMeta{{{"name", "value"}}, {}, 1000}}) == 0);
  engine.write_status = {};
  CHECK(mark_after(executor, {1, WriteMeta{{{"other", "value"}}}}) == 1001);
}

}  // namespace
}  // namespace torc::storage::disk_mark_test
