#include "storage/records/record.h"

#include <doctest/doctest.h>
#include <rapidcheck.h>

#include <array>

#include "tests/storage/any_record.h"

namespace torc::storage::record_test {
namespace {

StatusCode parse_code(std::string_view encoded) {
  const auto record = RecordView::parse(encoded);
  return record ? StatusCode::kOk : record.error().code();
}

TEST_CASE("record: values are equal by their bytes, wherever these are") {
  const std::string_view bytes = "abab";
  const auto with = [&](size_t at, size_t size) {
    return RecordView{.value = bytes.substr(at, size)};
  };
  CHECK(with(0, 2) == with(2, 2));
  CHECK(with(0, 2) != with(1, 2));
  CHECK(with(0, 2) != with(0, 3));
}

TEST_CASE("record: what was encoded is parsed again, and the value is not copied") {
  const RecordView record{.version = {7, NodeId{1}},
                          .tombstone = false,
                          .value = "a value",
                          .expiry_ms = 100,
                          .log = "log",
                          .type = ValueType::kList,
                          .lock = "lock"};
  const std::string encoded = encode(record);
  const auto parsed = RecordView::parse(encoded);
  REQUIRE(parsed);
  CHECK(*parsed == record);
  CHECK(parsed->value.data() == encoded.data() + encoded.size() - record.value.size());
}

TEST_CASE("record: a round trip keeps every record, and equal records give equal bytes") {
  CHECK(rc::check("round trip", [] {
    const RecordView record = any_record();
    const std::string encoded = encode(record);
    const auto parsed = RecordView::parse(encoded);
    RC_ASSERT(parsed.has_value());
    RC_ASSERT(*parsed == record);
    RC_ASSERT(encode(*parsed) == encoded);
  }));
}

TEST_CASE("record: the empty string is the empty record") {
  CHECK(encode(RecordView{}).empty());
  CHECK(RecordView::parse("").value() == RecordView{});
}

TEST_CASE("record: any bytes at all are parsed or refused") {
  CHECK(rc::check("garbage", [](const std::string& bytes) {
    const auto record = RecordView::parse(bytes);
    if (record) RC_ASSERT(RecordView::parse(encode(*record)).value() == *record);
  }));
  CHECK(rc::check("a damaged record", [] {
    std::string bytes = encode(any_record());
    if (bytes.empty()) return;
    bytes[*rc::gen::inRange<size_t>(0, bytes.size())] = *rc::gen::arbitrary<char>();
    const auto record = RecordView::parse(bytes);
    if (record) RC_ASSERT(RecordView::parse(encode(*record)).value() == *record);
  }));
}

TEST_CASE("record: the bytes of format 4 are fixed") {
  using namespace std::string_literals;
  CHECK(encode({.version = {7, NodeId{1}}, .value = "v"}) ==
        "\0\0\7\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0v"s);
  CHECK(encode({.version = {7, NodeId{1}},
                .value = "v",
                .expiry_ms = 5,
                .log = "log",
                .type = ValueType::kList,
                .lock = "L"}) ==
        "\0\x3c\7\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0\2\5\0\0\0\0\0\0\0\3\0log\1\0Lv"s);
}

TEST_CASE("record: its head can be parsed, and nothing shorter") {
  RecordView record{
      .version = {7, NodeId{1}}, .value = "v", .expiry_ms = 5, .log = "log", .lock = "lock"};
  std::string encoded = encode(record);
  encoded.pop_back();
  record.value = {};
  CHECK(RecordView::parse(encoded) == record);
  for (size_t kept = 1; kept < encoded.size(); ++kept)
    CHECK(parse_code(std::string_view(encoded).substr(0, kept)) == StatusCode::kCorruption);
}

TEST_CASE("record: what no writer can have meant is refused") {
  struct Case {
    const char* what;
    size_t at;
    char byte;
    std::string_view value;
  };
  const std::array cases{Case{"a flush that is cut off", 1, '\x80', "v"},
                         Case{"a tombstone with a value", 1, 1, "v"},
                         Case{"shed, but with its bytes", 1, 2, "v"},
                         Case{"an unknown type", 1, 4, "\7v"},
                         Case{"a tombstone with a type", 1, 1 | 4, "\1"},
                         Case{"malformed siblings", 1, 1 | 64, {"\1\0\0\0\xff", 5}},
                         Case{"no version", 2, 0, "v"}};
  for (const Case& c : cases) {
    CAPTURE(c.what);
    std::string bytes = encode({.version = {7, NodeId{1}}, .value = c.value});
    bytes[c.at] = c.byte;
    CHECK(parse_code(bytes) == StatusCode::kCorruption);
  }
}

TEST_CASE("record: is live from its writing until it is deleted or its expiry has come") {
  RecordView record{.version = {7, NodeId{1}}, .value = "v"};
  CHECK(record.is_live(100));
  record.expiry_ms = 100;
  CHECK(record.is_live(99));
  CHECK_FALSE(record.is_live(100));
  CHECK_FALSE(RecordView{}.is_live(0));
  CHECK_FALSE(RecordView{.version = {7, NodeId{1}}, .tombstone = true}.is_live(0));
}

TEST_CASE("record: what is taken for a bare value can neither expire nor be garbage") {
  CHECK(rc::check("bare", [] {
    const RecordView record = any_record();
    if (is_bare_value(encode(record)))
      RC_ASSERT(is_key(record) && record.expiry_ms == 0 && record.lock.empty());
  }));
}

}  // namespace
}  // namespace torc::storage::record_test
