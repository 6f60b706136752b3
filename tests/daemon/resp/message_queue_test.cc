#include "daemon/resp/message_queue.h"

#include <doctest/doctest.h>

#include <memory>
#include <string>

namespace torc::resp::message_queue_test {
namespace {

node::MessageReply message_of(const std::string& payload) {
  auto publication = std::make_shared<pb::Publication>();
  publication->set_channel("c");
  publication->set_payload(payload);
  return {publication};
}

TEST_CASE("message queue: messages keep their places among the answers, in slices of any size") {
  for (size_t bytes_max = 1; bytes_max < 200; ++bytes_max) {
    CAPTURE(bytes_max);
    MessageQueue queue;
    std::string answers = ":1\r\n";
    queue.add(message_of("0123456789"), node::Protocol::kResp2);
    queue.place(answers);
    answers += ":2\r\n";
    std::string sent = queue.take_slice(answers, bytes_max);
    answers += ":3\r\n";
    queue.add({message_of("").publication, "*"}, node::Protocol::kResp3);
    queue.place(answers);
    answers += ":4\r\n";
    while (queue.has_placed()) sent += queue.take_slice(answers, bytes_max);
    CHECK(sent ==
          ":1\r\n*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$10\r\n0123456789\r\n:2\r\n:3\r\n"
          ">4\r\n$8\r\npmessage\r\n$1\r\n*\r\n$1\r\nc\r\n$0\r\n\r\n");
    CHECK(answers == ":4\r\n");
    CHECK(queue.bytes() == 0);
  }
}

TEST_CASE("message queue: a message without a place waits for the end of an answer") {
  MessageQueue queue;
  std::string answers = "*2\r\n:1\r\n";
  queue.add(message_of("m"), node::Protocol::kResp3);
  CHECK_FALSE(queue.has_placed());
  answers = ":2\r\n";  // the beginning was sent
  queue.place(answers);
  CHECK(queue.take_slice(answers, 100) == ":2\r\n>3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$1\r\nm\r\n");
}

}  // namespace
}  // namespace torc::resp::message_queue_test
