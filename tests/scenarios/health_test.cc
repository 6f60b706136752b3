// What daemons say of their cluster's health is true.
#include <doctest/doctest.h>

#include "tests/scenarios/story.h"

namespace torc::sim {
namespace {

using std::chrono::seconds;

TEST_CASE("health: the status tells at once of a majority that is lost for the second time") {
  Story story(3);
  story.form();
  for (const size_t i : {1, 2}) story.node(i).pause();
  story.run_for(seconds(20));
  for (const size_t i : {1, 2}) story.node(i).resume();
  story.run_for(seconds(4));
  for (const size_t i : {1, 2}) story.node(i).pause();
  const auto status = std::get<node::TextReply>(story.call(0, node::StatusRequest{}).value());
  CHECK(status.text.contains("can be neither read nor written"));
}

}  // namespace
}  // namespace torc::sim
