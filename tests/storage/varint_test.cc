#include "storage/common/varint.h"

#include <doctest/doctest.h>

#include <string>

namespace torc::storage::varint_test {
namespace {

using namespace std::string_view_literals;

TEST_CASE("varint: the bytes are those that stores hold") {
  const std::pair<uint64_t, std::string_view> cases[] = {
      {0, "\0"sv},
      {127, "\x7f"},
      {128, "\x80\x01"},
      {16384, "\x80\x80\x01"},
      {UINT64_MAX, "\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01"}};
  for (const auto& [number, bytes] : cases) {
    std::string written;
    append_varint(written, number);
    CHECK(written == bytes);
    written += "rest";
    std::string_view rest = written;
    CHECK(take_varint(rest) == number);
    CHECK(rest == "rest");
  }
}

TEST_CASE("varint: a piece that is cut off, or whose length has no end, is refused") {
  for (std::string_view bytes : {""sv, "\x80"sv, "\x02x"sv, "\x81\x80\x80\x80\x10x"sv,
                                 "\x80\x80\x80\x80\x80\x80\x80\x80\x80\x80\0"sv}) {
    CHECK_FALSE(take_piece(bytes).has_value());
  }
}

}  // namespace
}  // namespace torc::storage::varint_test
