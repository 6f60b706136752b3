#include "daemon/ctl/roster.h"

#include <doctest/doctest.h>

namespace torc::ctl::roster_test {
namespace {

using Json = nlohmann::json;

Json member(const std::string& name, const Json& changes = Json::object()) {
  Json member = {{"name", name},          {"id", "id-" + name}, {"state", "active"},
                 {"liveness", "alive"},   {"peer", "p"},        {"client", "c"},
                 {"tags", Json::object()}};
  member.update(changes);
  return member;
}

Json status(uint64_t epoch, const std::vector<Json>& members, bool is_moving = false) {
  return {{"cluster_id", "ours"},
          {"epoch", epoch},
          {"members", members},
          {"transition", is_moving ? Json::object() : Json()}};
}

Json event(const char* name, uint64_t epoch, Json about = Json::object()) {
  about.update({{"event", name}, {"epoch", epoch}});
  return about;
}

std::string words(const std::vector<Roster::Event>& events) {
  std::string text;
  for (const Roster::Event& one : events) {
    text += text_field(one, "event") + (one.contains("name") ? " " : "") + text_field(one, "name") +
            ";";
  }
  return text;
}

const Json kDead = {{"liveness", "dead"}};
const Json kWeb = {{"tags", {{"role", "web"}}}};

TEST_CASE("roster: the first status gives the members, in the shape of events") {
  Roster roster;
  const auto events =
      roster.take_status(status(3, {member("n1", kWeb), member("n2", kDead)}, true));
  CHECK(words(events) == "member n1;member n2;");
  CHECK(events.at(0).dump() ==
        R"({"event":"member","epoch":3,"name":"n1","id":"id-n1","state":"active",)"
        R"("liveness":"alive","peer":"p","client":"c","tags":{"role":"web"}})");
}

TEST_CASE("roster: a later status gives what has changed, and nothing if nothing has") {
  Roster roster;
  roster.take_status(status(3, {member("n1"), member("n2"), member("n3")}));
  const Json later =
      status(5,
             {member("n1", kWeb), member("n2", {{"liveness", "dead"}, {"state", "out"}}),
              member("n4"), member("n5", kDead)},
             true);
  CHECK(words(roster.take_status(later)) ==
        "epoch;removed n3;tags n1;out n2;dead n2;joined n4;joined n5;move_begun;");
  CHECK(words(roster.take_status(later)).empty());
  CHECK(words(roster.take_status(status(6, {member("n2")}))) ==
        "epoch;removed n1;removed n4;removed n5;in n2;alive n2;move_ended;");
}

TEST_CASE("roster: a member that takes over a name is another member") {
  Roster roster;
  roster.take_status(status(3, {member("n1", kDead)}));
  CHECK(words(roster.take_status(status(4, {member("n1", {{"id", "heir"}})}))) ==
        "epoch;removed n1;joined n1;");
}

TEST_CASE("roster: an event that the status has shown is not told again") {
  Roster roster;
  roster.take_status(status(3, {member("n1", kWeb), member("n2", kDead)}, true));
  CHECK(roster.take_event(event("epoch", 3)).empty());
  CHECK(roster.take_event(event("move_begun", 3)).empty());
  CHECK(roster.take_event(event("joined", 3, member("n1", kWeb))).empty());
  CHECK(roster.take_event(event("tags", 3, member("n1", kWeb))).empty());
  CHECK(roster.take_event(event("dead", 3, member("n2", kDead))).empty());
  CHECK(roster.take_event(event("removed", 3, member("n0"))).empty());
}

TEST_CASE("roster: events that come together are all news, and the next status repeats none") {
  Roster roster;
  roster.take_status(
      status(3, {member("n1", {{"liveness", "dead"}, {"state", "out"}}), member("n2")}));
  std::string told;
  for (const Json& one :
       {event("epoch", 4), event("removed", 4, member("n2")), event("in", 4, member("n1", kWeb)),
        event("alive", 4, member("n1", kWeb)), event("tags", 4, member("n1", kWeb)),
        event("joined", 4, member("n3")), event("move_begun", 4)}) {
    told += words(roster.take_event(one));
  }
  CHECK(told == "epoch;removed n2;in n1;alive n1;tags n1;joined n3;move_begun;");
  CHECK(words(roster.take_status(status(4, {member("n1", kWeb), member("n3")}, true))).empty());
}

TEST_CASE("roster: a newcomer that the status showed as dead comes alive, also at a new address") {
  Roster roster;
  roster.take_status(status(3, {member("n1", kDead)}));
  CHECK(words(roster.take_event(event("joined", 3, member("n1", kWeb)))) == "alive n1;tags n1;");
  Json moved = member("n1", kWeb);
  moved["client"] = "elsewhere";
  CHECK(words(roster.take_event(event("alive", 3, moved))) == "alive n1;");
  CHECK(roster.members().at(0)["client"] == "elsewhere");
}

TEST_CASE("roster: a daemon that is behind, or of another cluster, is not followed") {
  Roster roster;
  roster.take_status(status(3, {member("n1")}));
  CHECK(roster.objection_to(status(3, {})).empty());
  roster.take_event(event("epoch", 4));
  CHECK(roster.objection_to(status(3, {})) == "it has yet to reach epoch 4");
  CHECK(roster.objection_to({{"cluster_id", "theirs"}, {"epoch", 9U}}) ==
        "it belongs to another cluster");
}

TEST_CASE("roster: events of a later release pass, and nonsense does not") {
  Roster roster;
  roster.take_status(status(3, {member("n1")}));
  CHECK(words(roster.take_event(event("renamed", 3, member("n1")))) == "renamed n1;");
  CHECK(words(roster.take_event(event("upgraded", 3))) == "upgraded;");
  CHECK(roster.take_event({{"event", 1}, {"epoch", "x"}}).empty());
}

}  // namespace
}  // namespace torc::ctl::roster_test
