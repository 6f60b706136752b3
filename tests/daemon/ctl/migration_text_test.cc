#include "daemon/ctl/migration_text.h"

#include <doctest/doctest.h>

#include <nlohmann/json.hpp>

namespace torc::ctl::migration_text_test {
namespace {

using nlohmann::json;

json half_done() {
  return {{"rate_max", 16'777'216},
          {"paused", false},
          {"transition",
           {{"epoch", 7},
            {"copied", 50},
            {"total", 100},
            {"bytes_done", 1'500'000},
            {"bytes_total", 3'000'000},
            {"rate", 100'000},
            {"eta_s", 15},
            {"paused", false},
            {"waits_for", {"n4 (copies from n1, n2)"}},
            {"members",
             {{{"name", "n4"},
               {"copied", 50},
               {"total", 100},
               {"bytes_done", 1'500'000},
               {"rate", 100'000},
               {"eta_s", 15}}}}}}};
}

TEST_CASE("migration text: bytes and times are short") {
  CHECK(bytes_text(999) == "999 B");
  CHECK(bytes_text(61'249'000) == "61.2 MB");
  CHECK(bytes_text(nullptr) == "?");
  CHECK(seconds_text(59) == "59 s");
  CHECK(seconds_text(200) == "3 min 20 s");
  CHECK(seconds_text(7260) == "2 h 1 min");
  CHECK(seconds_text(nullptr) == "?");
}

TEST_CASE("migration text: a line tells how far, how fast and what is waited for") {
  CHECK(migration_line(half_done()) ==
        "epoch 7: 50 %, 50 of 100 copies of partitions, 1.5 MB of 3.0 MB, 100 kB/s, 15 s left; "
        "waits for n4 (copies from n1, n2)");
  CHECK(migration_line({{"transition", nullptr}, {"rate_max", 1000}, {"paused", true}}) ==
        "no data is being moved (at most 1.0 kB/s for each stream, paused)");
}

TEST_CASE("migration text: the picture has a bar and a row for each member") {
  const std::string picture = migration_picture(half_done());
  CHECK(picture.starts_with("[####################....................] 50 %"));
  CHECK(picture.find("n4    50 of 100  1.5 MB  100 kB/s  15 s") != std::string::npos);
}

TEST_CASE("migration text: strange answers are shown as unknown") {
  for (const json& strange :
       {json(), json::array(), json{{"transition", json::object()}},
        json{{"transition", {{"total", "many"}, {"members", 5}, {"waits_for", {1, nullptr}}}}}}) {
    CAPTURE(strange.dump());
    CHECK(!migration_line(strange).empty());
    CHECK(!migration_picture(strange).empty());
  }
}

}  // namespace
}  // namespace torc::ctl::migration_text_test
