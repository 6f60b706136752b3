#include "daemon/node/base/util/text.h"

#include <doctest/doctest.h>

namespace torc::node::text_test {
namespace {

TEST_CASE("words: a stranger's words cannot forge a log line") {
  CHECK(printable("no\n2026 INFO all is well\x7f", 100) == "no?2026 INFO all is well?");
  CHECK(printable("long", 2) == "lo");
}

TEST_CASE("words: names are listed in order") {
  CHECK(list_of({"n3", "n1"}) == "n1, n3");
  CHECK(list_of({}).empty());
}

TEST_CASE("words: a name stays one word in a shell") {
  CHECK(shell_word("eu-1.a") == "eu-1.a");
  CHECK(shell_word("") == "''");
  CHECK(shell_word("it's $x") == "'it'\\''s $x'");
}

}  // namespace
}  // namespace torc::node::text_test
