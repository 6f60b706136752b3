#include "daemon/input/number.h"

#include <doctest/doctest.h>

#include <cstdint>

namespace torc::input::number_test {
namespace {

TEST_CASE("numbers: the whole text is digits, and fits the type") {
  CHECK(to_number<uint16_t>("65535") == 65535);
  CHECK(to_number<int>("-7") == -7);
  CHECK(to_number<uint8_t>("fF", 16) == 255);
  for (const char* text : {"", "65536", "-1", "+1", " 1", "1 ", "0x1", "1.0"})
    CHECK_FALSE(to_number<uint16_t>(text).has_value());
}

TEST_CASE("numbers: one is taken with its prefix, or nothing is") {
  std::string_view text = "a=12,b=x";
  CHECK(take_number<int>(text, "a=") == 12);
  CHECK_FALSE(take_number<int>(text, ",b=").has_value());
  CHECK(text == ",b=x");
}

}  // namespace
}  // namespace torc::input::number_test
