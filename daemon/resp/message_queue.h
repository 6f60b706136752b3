// MessageQueue: the messages that wait for one subscriber. They share their payloads with all other
// subscribers, and become bytes only a slice at a time, in their places among the connection's
// answers. Owned by a Pipeline.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <string>

#include "daemon/node/base/interface/request.h"

namespace torc::resp {

class MessageQueue {
 public:
  // It waits until place() is called.
  void add(const node::MessageReply& message, node::Protocol protocol);
  // The messages that have no place yet go behind all that `answers` holds now.
  void place(const std::string& answers);
  bool has_placed() const { return messages_.size() > unplaced_; }
  // The next bytes to send: messages, up to about `bytes_max`, and the answers before them, which
  // leave `answers`. REQUIRES: while has_placed(), nothing else takes bytes from `answers`.
  std::string take_slice(std::string& answers, size_t bytes_max);

  size_t size() const { return messages_.size(); }
  // The memory that the messages keep in use, and the part of it that is not shared.
  size_t bytes() const { return shared_bytes_ + own_bytes_; }
  size_t own_bytes() const { return own_bytes_; }

 private:
  struct Message {
    std::shared_ptr<const pb::Publication> publication;
    std::unique_ptr<const std::string> pattern;  // that it has matched; most have none
    uint64_t place = 0;                          // behind so many bytes of answers
    node::Protocol protocol = node::Protocol::kResp2;

    size_t own_bytes() const;
    size_t shared_bytes() const;
    // All that comes before the payload.
    void write_head(std::string& out) const;
  };

  std::list<Message> messages_;  // unlike a deque, an empty list takes no memory
  size_t unplaced_ = 0;          // the last ones
  uint64_t taken_answer_bytes_ = 0;
  size_t taken_payload_bytes_ = 0;  // of the first message
  size_t shared_bytes_ = 0;
  size_t own_bytes_ = 0;
};

}  // namespace torc::resp
