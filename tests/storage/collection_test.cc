#include "storage/types/collection.h"

#include <doctest/doctest.h>

#include <string>

#include "storage/records/garbage.h"

namespace torc::storage::collection_test {
namespace {

using namespace std::string_literals;
using Arguments = std::vector<std::string>;

// These bytes are in stores and backups, so they never change.
TEST_CASE("collection: stored samples keep their meaning") {
  CHECK(arguments_for(ValueType::kHash, "\2\0\0\0\1f\2v1"s) == Arguments{"f", "v1"});
  CHECK(arguments_for(ValueType::kList, "\2\0\0\0\0\x81\1"s + std::string(129, 'x')) ==
        Arguments{"", std::string(129, 'x')});
  CHECK(arguments_for(ValueType::kSortedSet, "\1\0\0\0\x09\0\0\0\0\0\0\xf8\x3fm"s) ==
        Arguments{"1.5", "m"});

  const std::string stored =
      "\x21\x09\2\0\0\0\0\0\0\0\x11\1\0\0\0\0\0\0\0\x51\1\0\0\0\0\0\0\0\x80\1\3\x88\1\1L\1\0\0\0\1m"s;
  const auto record = RecordView::parse(stored);
  REQUIRE(record);
  CHECK(record->type == ValueType::kSet);
  CHECK(record->lock == "L");
  CHECK(arguments_for(record->type, record->value) == Arguments{"m"});
  CHECK(encode(*record) == stored);
}

TEST_CASE("collection: what no command leaves is not well formed") {
  CHECK(is_well_formed(ValueType::kSet, "\2\0\0\0\0019\00210"s));
  CHECK_FALSE(is_well_formed(ValueType::kSet, "\2\0\0\0\00210\0019"s));
  CHECK_FALSE(is_well_formed(ValueType::kSet, "\2\0\0\0\1m\1m"s));
  CHECK_FALSE(is_well_formed(ValueType::kHash, "\1\0\0\0\1m"s));
  CHECK_FALSE(is_well_formed(ValueType::kSortedSet, "\1\0\0\0\1m"s));
  for (const std::string& bytes :
       {""s, "\0\0\0\0"s, "\1\0\0\0\2m"s, "\1\0\0\0\1mm"s, "\xff\xff\xff\xff\1m"s})
    CHECK_FALSE(is_well_formed(ValueType::kList, bytes));
}

TEST_CASE("record: a locked one neither expires nor is garbage") {
  const Version version{2, {1}};
  RecordView record{.version = version, .value = "v", .expiry_ms = 5};
  const PurgeMark mark{10, 10};
  CHECK(is_garbage(record, mark));
  record.lock = "L";
  CHECK(record.is_live(10));
  CHECK_FALSE(can_shed(record, 10));
  CHECK_FALSE(is_garbage(record, mark));
  CHECK_FALSE(is_garbage({.version = version, .tombstone = true, .lock = "L"}, mark));
}

}  // namespace
}  // namespace torc::storage::collection_test
