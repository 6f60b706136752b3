#include <doctest/doctest.h>

#include <chrono>
#include <string>
#include <vector>

#include "daemon/input/nearest.h"
#include "daemon/input/quantity.h"
#include "daemon/input/text.h"

namespace torc::input::input_test {

using namespace std::chrono_literals;

TEST_CASE("input: a size has a decimal or a binary unit, or else the one of its setting") {
  CHECK(parse_size("2GB", kMiB) == 2'000'000'000);
  CHECK(parse_size("512mb", kMiB) == 512'000'000);
  CHECK(parse_size(" 1.5 GiB ", kByte) == 1536 * kMiB);
  CHECK(parse_size("4G", kByte) == 4096 * kMiB);
  CHECK(parse_size("512Mi", kByte) == 512 * kMiB);
  CHECK(parse_size("7B", kMiB) == 7);
  CHECK(parse_size("7", kMiB) == 7 * kMiB);
  CHECK(parse_size("9223372036854775807", kByte) == 9'223'372'036'854'775'807);
  for (const char* text : {"", "GB", "-1", "-0", "1,5GB", "1 000", "2GB 3MB", "5 furlongs", "nan",
                           "inf", "1e300", "9223372036854775808", "9000000TiB", "0x10", "1MB/s"}) {
    CAPTURE(text);
    const auto size = parse_size(text, kByte);
    REQUIRE_FALSE(size);
    CHECK(size.error().starts_with("'" + std::string(text) + "' is no size"));
  }
}

TEST_CASE("input: a rate is in bytes, and what may mean bits is refused") {
  CHECK(parse_rate("100KB/s", kByte) == 100'000);
  CHECK(parse_rate("50MB/s", kByte) == 50'000'000);
  CHECK(parse_rate("50mb", kByte) == 50'000'000);
  CHECK(parse_rate("1.5 MiB", kByte) == 1'572'864);
  CHECK(parse_rate("1e6/s", kByte) == 1'000'000);
  for (const char* text : {"100Mb/s", "100Mbit/s", "100Mbps", "1MB/h", "/s", "fast"}) {
    CAPTURE(text);
    CHECK_FALSE(parse_rate(text, kByte));
  }
}

TEST_CASE("input: a duration is a bare number, or terms that each have a unit") {
  CHECK(parse_duration("5m", 1s) == 5min);
  CHECK(parse_duration("5", 1s) == 5s);
  CHECK(parse_duration("0.25", 1s) == 250ms);
  CHECK(parse_duration("500ms", 1s) == 500ms);
  CHECK(parse_duration("1h30m", 1s) == 90min);
  CHECK(parse_duration("2 Days 1 hour", 1s) == 49h);
  for (const char* text : {"", "m", "1h30", "1 30m", "-5m", "1h-5m", "5MB", "1:30", "1e30s"}) {
    CAPTURE(text);
    CHECK_FALSE(parse_duration(text, 1s));
  }
}

TEST_CASE("input: the nearest name is suggested, and none that is far") {
  const std::vector<std::string> names = {"data-dir", "peer", "advertise-peer", "cache-mib", "get"};
  CHECK(nearest("datadir", names) == "data-dir");
  CHECK(nearest("DATA_DRI", names) == "data-dir");
  CHECK(nearest("peers", names) == "peer");
  CHECK(nearest("cache", names) == "cache-mib");
  CHECK(nearest("gte", names) == "get");
  CHECK_FALSE(nearest("colour", names));
  CHECK_FALSE(nearest("", names));
  CHECK(did_you_mean("per", names) == "; did you mean peer?");
  CHECK(did_you_mean("colour", names).empty());
}

TEST_CASE("input: a file loses its byte order mark and CRLF, and UTF-16 is named") {
  CHECK(plain_text("\xEF\xBB\xBFx\r\ny\rz\r\n") == "x\ny\rz\n");
  CHECK(utf8_text("\xEF\xBB\xBFx") == "x");
  CHECK(utf8_text("") == "");
  CHECK(utf8_text(std::string("\xFF\xFEx\0", 4)).error().contains("UTF-16"));
  CHECK(utf8_text(std::string("x\0y\0", 4)).error().contains("UTF-16"));
}

}  // namespace torc::input::input_test
