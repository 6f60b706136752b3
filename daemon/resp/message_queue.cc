#include "daemon/resp/message_queue.h"

#include <algorithm>
#include <string_view>

#include "daemon/resp/wire.h"

namespace torc::resp {

size_t MessageQueue::Message::own_bytes() const {
  constexpr size_t kLinkBytes = 2 * sizeof(void*);
  if (publication->has_invalidation())
    return sizeof(Message) + kLinkBytes + sizeof(pb::Publication) + sizeof(pb::Invalidation) +
           publication->payload().size();
  return sizeof(Message) + kLinkBytes + (pattern ? sizeof(std::string) + pattern->size() : 0);
}

size_t MessageQueue::Message::shared_bytes() const {
  if (publication->has_invalidation()) return 0;
  return publication->channel().size() + publication->payload().size();
}

void MessageQueue::Message::write_head(std::string& out) const {
  if (publication->is_for_monitors()) return;
  if (publication->has_invalidation()) return;  // its payload is RESP already (invalidations.h)
  ReplyWriter writer(out, protocol);
  writer.push(pattern ? 4 : 3);
  writer.bulk(pattern ? "pmessage" : publication->is_sharded() ? "smessage" : "message");
  if (pattern) writer.bulk(*pattern);
  writer.bulk(publication->channel());
  writer.raw("$" + std::to_string(publication->payload().size()) + "\r\n");
}

void MessageQueue::add(const node::MessageReply& message, node::Protocol protocol) {
  Message& added = messages_.emplace_back();
  added.publication = message.publication;
  added.protocol = protocol;
  if (message.pattern) added.pattern = std::make_unique<const std::string>(*message.pattern);
  ++unplaced_;
  own_bytes_ += added.own_bytes();
  shared_bytes_ += added.shared_bytes();
}

void MessageQueue::place(const std::string& answers) {
  for (auto message = messages_.rbegin(); unplaced_ > 0; ++message, --unplaced_)
    message->place = taken_answer_bytes_ + answers.size();
}

std::string MessageQueue::take_slice(std::string& answers, size_t bytes_max) {
  std::string slice;
  size_t answer_bytes = 0;
  while (has_placed() && slice.size() < bytes_max) {
    const Message& first = messages_.front();
    const size_t before = first.place - taken_answer_bytes_;
    slice.append(answers, answer_bytes, before - answer_bytes);
    answer_bytes = before;
    if (taken_payload_bytes_ == 0) first.write_head(slice);
    // At least one byte, which marks the head as written.
    const size_t room = bytes_max - std::min(slice.size(), bytes_max - 1);
    const std::string_view payload = first.publication->payload();
    const std::string_view part = payload.substr(taken_payload_bytes_, room);
    slice.append(part);
    taken_payload_bytes_ += part.size();
    if (taken_payload_bytes_ < payload.size()) break;
    slice.append("\r\n");
    taken_payload_bytes_ = 0;
    own_bytes_ -= first.own_bytes();
    shared_bytes_ -= first.shared_bytes();
    messages_.pop_front();
  }
  answers.erase(0, answer_bytes);
  taken_answer_bytes_ += answer_bytes;
  return slice;
}

}  // namespace torc::resp
