// Stories of daemons that have no users, or other users than the rest of their cluster.
#include <optional>
#include <string>
#include <utility>

#include "daemon/node/health/login_guard.h"
#include "tests/scenarios/story.h"

namespace torc::sim::login_test {
namespace {

using std::chrono::seconds;

// The digests of users. A daemon without any digest stands for one of an older release.
using Users = std::optional<uint64_t>;
constexpr Users kNoUsers = 0;
constexpr Users kUsers = 1;
constexpr Users kOtherUsers = 3;
constexpr Users kOlderRelease = std::nullopt;

constexpr Duration kGrace = node::LoginGuard::kGrace;
constexpr size_t kDataless = 3;

// Three members with data, and one without.
struct LoginStory : Story {
  LoginStory(Users with_data, Users dataless) : Story({.nodes = 4, .dataless = 1}) {
    for (size_t i = 0; i < size(); ++i) node(i).set_users(i == kDataless ? dataless : with_data);
  }

  void restart(size_t i, Users users) {
    node(i).stop();
    node(i).set_users(users);
    start(i);
  }
  void restart_and_wait(size_t i, Users users) {
    restart(i, users);
    run_for(seconds(10));
  }
  // For each daemon "+" if it serves a write, "-" if it denies clients, and else "?".
  std::string service() {
    std::string signs;
    for (size_t i = 0; i < size(); ++i) {
      const bool serves = set(i, "k", "v") == "OK";
      const bool denies = node(i).running() && node(i).denies_clients();
      signs += serves == denies ? "?" : serves ? "+" : "-";
    }
    return signs;
  }
  bool has_alarm(size_t i) {
    return node(i).metrics().conditions.test(std::to_underlying(node::Condition::kUsersDiffer));
  }
  // Asks in every millisecond from now on, so also while the daemon starts.
  bool gets_any_write_through(size_t i, Duration time) {
    const Instant end = now() + time;
    for (; now() < end; run_for(std::chrono::milliseconds(1)))
      submit(i, put_request("intruder", "v"), [](const node::Reply*) {});
    run_for(seconds(10));
    return read(0, "intruder") != "(nothing)";
  }
};

TEST_CASE("logins: a member that joins without users serves nothing, from its first moment on") {
  LoginStory story(kUsers, kNoUsers);
  story.start_all();
  CHECK_FALSE(story.gets_any_write_through(kDataless, seconds(15)));
  CHECK(story.service() == "+++-");
  CHECK(story.node(kDataless).metrics().unready == node::kLacksUsersWords);
  CHECK(story.has_alarm(kDataless));
  story.restart_and_wait(kDataless, kUsers);
  CHECK(story.service() == "++++");
}

TEST_CASE("logins: a daemon that restarts without users remembers those of the others") {
  for (const size_t i : {size_t{2}, kDataless}) {
    CAPTURE(i);
    LoginStory story(kUsers, kUsers);
    story.form();
    story.isolate(i);
    story.restart_and_wait(i, kNoUsers);
    CHECK(story.node(i).denies_clients());
    CHECK(heard(story.call(i, node::StatusRequest{})) == "UNAVAILABLE");
  }
}

TEST_CASE("logins: a daemon that was down while they were turned on serves no key") {
  LoginStory story(kNoUsers, kNoUsers);
  story.form();
  story.node(kDataless).stop();
  for (size_t i = 0; i < 3; ++i) story.restart_and_wait(i, kUsers);
  story.isolate(kDataless);
  story.start(kDataless);
  story.queue().after(seconds(2), [&] { story.heal_network(); });
  CHECK_FALSE(story.gets_any_write_through(kDataless, seconds(5)));
  CHECK(story.service() == "+++-");
}

TEST_CASE("logins: they are turned on and off one daemon at a time") {
  LoginStory story(kNoUsers, kNoUsers);
  story.form();
  for (size_t i = 0; i < 3; ++i) {
    CHECK(story.service() == "++++");
    story.restart_and_wait(i, kUsers);
  }
  CHECK(story.service() == "+++-");
  story.restart_and_wait(0, kNoUsers);
  story.restart_and_wait(1, kNoUsers);
  CHECK(story.service() == "--+-");
  story.node(2).stop();
  story.run_for(seconds(30));
  CHECK(story.service() == "--?-");
  story.restart_and_wait(2, kNoUsers);
  CHECK(story.service() == "++++");
  for (size_t i = 0; i < story.size(); ++i) CHECK_FALSE(story.has_alarm(i));
}

TEST_CASE("logins: a daemon whose turn never comes stops serving") {
  LoginStory story(kNoUsers, kNoUsers);
  story.form();
  story.restart_and_wait(0, kUsers);
  story.restart_and_wait(1, kNoUsers);
  story.run_for(kGrace / 2);
  CHECK(story.service() == "+-++");
  CHECK(story.has_alarm(2));
  story.run_for(kGrace / 2);
  CHECK(story.service() == "+---");
  CHECK(story.has_alarm(0));
}

TEST_CASE("logins: the users of a member without data close no other daemon") {
  LoginStory story(kNoUsers, kUsers);
  story.form();
  story.run_for(kGrace + seconds(10));
  CHECK(story.service() == "++++");
  CHECK(story.has_alarm(kDataless));
}

TEST_CASE("logins: users that differ for long raise an alarm, until they are the same") {
  LoginStory story(kUsers, kUsers);
  story.form();
  story.node(1).set_users(kOtherUsers);
  story.run_for(kGrace - seconds(10));
  for (size_t i = 0; i < story.size(); ++i) CHECK_FALSE(story.has_alarm(i));
  story.run_for(seconds(20));
  for (size_t i = 0; i < story.size(); ++i) CHECK(story.has_alarm(i));
  story.node(1).set_users(kUsers);
  story.run_for(seconds(10));
  for (size_t i = 0; i < story.size(); ++i) CHECK_FALSE(story.has_alarm(i));
}

TEST_CASE("logins: members of an older release cause no alarm and no refusal") {
  for (const Users users : {kNoUsers, kUsers}) {
    LoginStory story(users, users);
    story.form();
    story.restart_and_wait(0, kOlderRelease);
    story.restart_and_wait(1, kOlderRelease);
    story.restart_and_wait(2, users);
    story.run_for(kGrace + seconds(10));
    CHECK(story.service() == "++++");
    for (size_t i = 0; i < story.size(); ++i) CHECK_FALSE(story.has_alarm(i));
  }
}

TEST_CASE("logins: the silence of an older release earns a daemon without users no grace") {
  LoginStory story(kOlderRelease, kNoUsers);
  story.form();
  CHECK(story.service() == "++++");
  story.restart_and_wait(1, kUsers);
  CHECK(story.service() == "+++-");
}

}  // namespace
}  // namespace torc::sim::login_test
