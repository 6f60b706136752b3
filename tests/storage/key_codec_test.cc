#include "storage/keys/key_codec.h"

#include <doctest/doctest.h>
#include <rapidcheck.h>

namespace torc::storage::key_codec_test {
namespace {

bool is_in(const KeyRange& range, const std::string& key) {
  return range.begin <= key && key < range.end;
}

TEST_CASE("key codec: the layout on disk is fixed") {
  CHECK(data_key(0x010203, "k") == std::string("d\x00\x01\x02\x03\x4f\xda\x88\x1dk", 10));
  CHECK(meta_key("name") == "mname");
  CHECK(typed_key(0x01020304) == "t\x01\x02\x03\x04");
  CHECK(decode_typed_key(typed_key(0x01020304)) == 0x01020304);
}

TEST_CASE(
    "key codec: a data key decodes to what it was made of, and sorts by partition, then position") {
  CHECK(rc::check("round trip", [](const std::string& key, const std::string& other_key) {
    const auto partition = *rc::gen::inRange<uint32_t>(0, kPartitionsMax);
    const auto other = *rc::gen::inRange<uint32_t>(0, kPartitionsMax);
    const std::string encoded = data_key(partition, key);
    const auto decoded = decode_data_key(encoded);
    RC_ASSERT(decoded.has_value());
    RC_ASSERT(decoded->partition == partition);
    RC_ASSERT(decoded->position == position_of(key));
    RC_ASSERT(decoded->key == key);
    RC_ASSERT((encoded < data_key(other, other_key)) ==
              (std::tuple(partition, position_of(key), key) <
               std::tuple(other, position_of(other_key), other_key)));
  }));
}

TEST_CASE("key codec: a partition's range holds its keys and no others") {
  const std::string high(3, '\xff');
  for (const uint32_t partition : {0u, 1u, 0xffu, 0x100u, kPartitionsMax - 1}) {
    const KeyRange range = partition_range(partition);
    CHECK(is_in(range, data_key(partition, "")));
    CHECK(is_in(range, data_key(partition, high)));
    CHECK(is_in(data_range(), data_key(partition, high)));
    if (partition > 0) CHECK_FALSE(is_in(range, data_key(partition - 1, high)));
    if (partition + 1 < kPartitionsMax) CHECK_FALSE(is_in(range, data_key(partition + 1, "")));
  }
  CHECK_FALSE(is_in(data_range(), meta_key("")));
}

TEST_CASE("key codec: a partition from a position on holds what stands there and behind") {
  const uint32_t position = position_of("k");
  CHECK(is_in(partition_range(7, position), data_key(7, "k")));
  CHECK_FALSE(is_in(partition_range(7, position + 1), data_key(7, "k")));
  CHECK(partition_range(7, 0).begin == partition_range(7).begin);
}

TEST_CASE("key codec: what is not a data key does not decode") {
  CHECK_FALSE(decode_data_key(""));
  CHECK_FALSE(decode_data_key(std::string("d\0\0\0\x01\x02\x03\x04", 8)));
  CHECK_FALSE(decode_data_key("d\x01\x02\x03\x04\x05\x06\x07\x08"));  // no such partition
  CHECK_FALSE(decode_data_key(meta_key("12345678")));
}

}  // namespace
}  // namespace torc::storage::key_codec_test
