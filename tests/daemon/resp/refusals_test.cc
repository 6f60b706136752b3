#include "daemon/resp/refusals.h"

#include <doctest/doctest.h>

#include "daemon/resp/commands.h"

namespace torc::resp::refusals_test {
namespace {

TEST_CASE("refusals: what Redis has and torc has not is refused by name, with the reason") {
  CHECK(refusal_of("Module") ==
        "ERR 'MODULE' is for modules, and torc loads none: put the logic into a script, and use "
        "EVAL");
  for (const char* name : {"DEBUG", "REPLICAOF", "SLAVEOF", "PSYNC", "FAILOVER", "BGSAVE"})
    CHECK(refusal_of(name).value_or("").contains("`torc"));
}

TEST_CASE("refusals: anything else is none") {
  for (const char* name : {"", " ", "NOSUCH", "PUSH", "LPUSH RPUSH", "GET"}) {
    CHECK_FALSE(refusal_of(name));
  }
  for (const Command& command : commands()) CHECK_FALSE(refusal_of(command.name));
}

}  // namespace
}  // namespace torc::resp::refusals_test
