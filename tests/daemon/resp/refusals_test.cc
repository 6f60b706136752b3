#include "daemon/resp/refusals.h"

#include <doctest/doctest.h>

#include "daemon/resp/commands.h"

namespace torc::resp::refusals_test {
namespace {

TEST_CASE("refusals: what Redis has and torc has not is refused by name, with the reason") {
  CHECK(refusal_of("lpush") == "ERR 'LPUSH' is for lists, and torc stores strings only");
  CHECK(refusal_of("HSET") == "ERR 'HSET' is for hashes, and torc stores strings only");
  CHECK(refusal_of("XTRIM") == "ERR 'XTRIM' is for streams, and torc stores strings only");
  CHECK(refusal_of("EVAL") == "ERR 'EVAL' is a script or function, and torc runs none");
  CHECK(refusal_of("Subscribe") ==
        "ERR 'SUBSCRIBE' is for messages between clients, and torc passes none on");
}

TEST_CASE("refusals: anything else is none") {
  for (const char* name : {"", " ", "NOSUCH", "PUSH", "LPUSH RPUSH", "GET"}) {
    CHECK_FALSE(refusal_of(name));
  }
  for (const Command& command : commands()) CHECK_FALSE(refusal_of(command.name));
}

}  // namespace
}  // namespace torc::resp::refusals_test
