#include "daemon/ctl/plan_words.h"

#include <doctest/doctest.h>

namespace torc::ctl::plan_words_test {
namespace {

using Words = std::vector<std::string>;

TEST_CASE("plan words: NAME=VALUE stands for NAME VALUE") {
  CHECK(plan_words({"reweight", "n2=5", "leave", "n3"}) ==
        Words{"reweight", "n2", "5", "leave", "n3"});
  CHECK(plan_words({"reweight", "n2", "5"}) == Words{"reweight", "n2", "5"});
  CHECK(plan_words({"rack", "n2="}) == Words{"rack", "n2", ""});
  CHECK(plan_words({"replication", "2", "remove", "n4"}) ==
        Words{"replication", "2", "remove", "n4"});
}

TEST_CASE("plan words: names and racks with a '=' can be said") {
  CHECK(plan_words({"reweight", "a=b=5"}) == Words{"reweight", "a=b", "5"});
  CHECK(plan_words({"rack", "n2", "a=b"}) == Words{"rack", "n2", "a=b"});
  CHECK(plan_words({"leave", "a=b"}) == Words{"leave", "a=b"});
}

TEST_CASE("plan words: what is not understood is named") {
  CHECK(plan_words({}).error() == "a plan has at least one change");
  CHECK(plan_words({"explode", "n1"}).error().starts_with("'explode' is not a change"));
  CHECK(plan_words({"leave"}).error() == "'leave' needs an argument");
  CHECK(plan_words({"reweight", "n1"}).error() == "'reweight' needs NAME=VALUE, not 'n1'");
}

}  // namespace
}  // namespace torc::ctl::plan_words_test
