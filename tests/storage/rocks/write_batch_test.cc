#include "storage/rocks/write_batch.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace torc::storage::write_batch_test {
namespace {

TEST_CASE("write batch: it has the bytes that RocksDB itself would give it") {
  rocksdb::WriteBatch first;
  REQUIRE(first.PutLogData("stamp").ok());
  REQUIRE(first.Put("logged", "key").ok());
  rocksdb::WriteBatch expected = first;
  std::vector<Mutation> mutations;
  CHECK(with_mutations(first, mutations).Data() == expected.Data());
  // Around each length of a varint.
  for (const size_t bytes : {0, 1, 127, 128, 16'383, 16'384, (1 << 21) - 1, 1 << 21}) {
    const std::string text(bytes, 'x');
    mutations.insert(mutations.end(), {{"k", text}, {text, "v"}, {text, std::nullopt}});
    REQUIRE(expected.Put("k", text).ok());
    REQUIRE(expected.Put(text, "v").ok());
    REQUIRE(expected.Delete(text).ok());
    const bool is_same = with_mutations(first, mutations).Data() == expected.Data();
    CHECK_MESSAGE(is_same, bytes);
  }
}

}  // namespace
}  // namespace torc::storage::write_batch_test
