#include "daemon/ctl/wording.h"

#include <doctest/doctest.h>

namespace torc::ctl::wording_test {
namespace {

using Json = nlohmann::json;

TEST_CASE("wording: an alarm names the problem, then who reports it") {
  CHECK(alarm_text(Json("n1, n2, n3: n4 is down")) == "n4 is down (reported by n1, n2, n3)");
  CHECK(alarm_text(Json("n1: damaged: 7.sst")) == "damaged: 7.sst (reported by n1)");
  CHECK(alarm_text(Json("no reporter")) == "no reporter");
  CHECK(alarm_text(Json(7)) == "7");
}

TEST_CASE("wording: a member's state gives way to its liveness when it is down") {
  const auto text = [](const char* state, const char* liveness) {
    return state_text({{"state", state}, {"liveness", liveness}, {"since_s", 65}});
  };
  CHECK(text("active", "alive") == "active");
  CHECK(text("active", "dead") == "dead 1 min 5 s");
  CHECK(text("out", "dead") == "out");
  CHECK(text("dataless", "alive") == "dataless");
  CHECK(text("dataless", "left") == "left 1 min 5 s (dataless)");
  CHECK(state_text(Json::object()) == "-");
}

TEST_CASE("wording: tags stay text, and a value cannot pose as another tag") {
  CHECK(tags_text({{"tags", {{"role", "web"}, {"note", "a\" admin=yes"}, {"x", "\x1b[2J"}}}}) ==
        R"(note="a\" admin=yes" role=web x=\x1b[2J)");
  CHECK(tags_text(Json::object()).empty());
}

TEST_CASE("wording: copies that need another member are named only if there are some") {
  CHECK(shortfall_text(0).empty());
  CHECK(shortfall_text(1) == "; 1 copy needs another member");
  CHECK(shortfall_text(16) == "; 16 copies need another member");
}

}  // namespace
}  // namespace torc::ctl::wording_test
