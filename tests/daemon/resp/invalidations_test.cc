// What a session makes of the Node's invalidations.
#include <memory>
#include <string>
#include <vector>

#include "tests/daemon/resp/fixture.h"

namespace torc::resp::invalidations_test {
namespace {

void invalidate(Talk& talk, const std::vector<std::string>& keys) {
  auto message = std::make_shared<pb::Publication>();
  message->mutable_invalidation()->mutable_keys()->Add(keys.begin(), keys.end());
  talk.session.on_reply(node::first_request_of(5), node::MessageReply{std::move(message)});
}

std::string sent_by(Talk& talk) {
  std::string sent;
  while (talk.session.has_messages()) sent += talk.session.take_message_slice();
  return sent + talk.take();
}

std::string push_of(const std::string& key) {
  return ">2\r\n$10\r\ninvalidate\r\n*1\r\n$" + std::to_string(key.size()) + "\r\n" + key + "\r\n";
}

TEST_CASE("invalidations: one does not wait, and comes again behind an answer that has waited") {
  Talk talk;
  talk.say("HELLO 3\r\nCLIENT TRACKING ON\r\n");
  talk.session.on_bytes("GET slow\r\nGET k\r\n");
  talk.answer(1);
  invalidate(talk, {"k"});
  CHECK(sent_by(talk) == push_of("k"));
  talk.answer(0);
  CHECK(sent_by(talk) == "_\r\n_\r\n" + push_of("k"));
  CHECK(talk.say("GET k\r\n") == "_\r\n");
  invalidate(talk, {});
  CHECK(sent_by(talk) == ">2\r\n$10\r\ninvalidate\r\n_\r\n");
}

TEST_CASE("invalidations: they name only keys that the user may read") {
  Talk talk({}, true);
  User user{.name = "u", .password = "p", .may_read = true, .keys = {node::Glob("own:*")}};
  talk.node.users["u"] = std::make_shared<User>(user);
  talk.say("HELLO 3 AUTH u p\r\nCLIENT TRACKING ON BCAST\r\n");
  invalidate(talk, {"secret"});
  invalidate(talk, {"secret", "own:1"});
  CHECK(sent_by(talk) == push_of("own:1"));

  // It would not hear of what it has cached, so it is closed.
  user.may_read = false;
  CHECK(!talk.session.set_user(std::make_shared<User>(user)));
  invalidate(talk, {"own:1"});
  CHECK(sent_by(talk).empty());
}

}  // namespace
}  // namespace torc::resp::invalidations_test
