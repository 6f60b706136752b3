#include "storage/recovery/loose_tables.h"

#include <doctest/doctest.h>

#include <filesystem>
#include <map>

#include "storage/keys/key_codec.h"
#include "storage/records/record.h"
#include "tests/storage/plain_db.h"

namespace torc::storage::loose_tables_test {
namespace {

TEST_CASE("loose tables: each key comes once, with its newest record from whichever table") {
  using Versions = std::map<std::string, uint64_t>;
  const TempDir dir;
  const auto db = open_plain_db(dir);
  for (const Versions& table : {Versions{{"a", 1}, {"b", 4}}, {{"a", 3}, {"b", 2}, {"c", 5}}}) {
    for (const auto& [key, hlc] : table)
      REQUIRE(db->Put({}, data_key(0, key), encode({.version = {hlc, NodeId{1}}})).ok());
    REQUIRE(db->Put({}, meta_key("name"), "no record").ok());
    REQUIRE(db->Flush({}).ok());
  }
  Versions found;
  const auto add = [&](std::string_view key, std::string_view record) {
    found[std::string(decode_data_key(key)->key)] += RecordView::parse(record)->version.hlc;
    return true;
  };
  CHECK(LooseTables::open(dir.data())->scan(data_range().begin, data_range().end, add).ok());
  CHECK((found == Versions{{"a", 3}, {"b", 4}, {"c", 5}}));
  std::filesystem::resize_file(files_of(dir.data(), ".sst").at(0), 100);
  CHECK(LooseTables::open(dir.data()).error().code() == StatusCode::kCorruption);
}

}  // namespace
}  // namespace torc::storage::loose_tables_test
