// The output side of a Pipeline: it writes the answers in the order of their commands, and counts
// them.
#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "daemon/node/base/interface/node_config.h"
#include "daemon/resp/command_timer.h"
#include "daemon/resp/pipeline.h"

namespace torc::resp {

void Pipeline::flush() {
  if (burst_.refusal()) return;
  // The limit on output is checked after each answer, since a short command can have a long reply.
  for (; count_ > 0 && entry(head_).state == State::kDone; check_output()) {
    Entry& front = entry(head_);
    const size_t before = output_.size();
    if (!is_broken()) write(front);
    if (is_part(front.rendering)) {
      part_bytes_ += output_.size() - before;
    } else {
      written_ = head_ + 1;
    }
    if (front.is_silent) output_.resize(before);
    front.content = std::monostate();
    if (const size_t bytes = front.permit.bytes(); bytes != 0) {
      done_permit_bytes_ -= bytes;
      if (output_.size() - before > node::kSmallBytesMax) {
        output_permit_bytes_ += bytes;
        output_permits_.push_back(std::move(front.permit));
      }
    }
    front.permit = {};
    front.command_permit = {};
    ++head_;
    --count_;
  }
  if (!gather_.is_streaming()) messages_.place(output_);
  check_output();
}

void Pipeline::add_message(const node::MessageReply& message, Protocol protocol) {
  const size_t before = messages_.own_bytes();
  messages_.add(message, protocol);
  // The message is charged at once, without waiting for the next count, since one message can go to
  // thousands of subscribers.
  budget_.buffer_bytes += messages_.own_bytes() - before;
  if (!gather_.is_streaming()) messages_.place(output_);
  // Publishers never wait for a subscriber, so a subscriber that is too far behind is disconnected.
  const size_t bytes_max =
      budget_.is_exhausted() ? Budget::kMediumBytesMax : limits_.output_bytes_max;
  if (messages_.bytes() > bytes_max) overflow();
}

// Messages are sent in slices, so a subscriber whose socket is full has a copy of only one slice.
std::string Pipeline::take_message_slice() {
  return messages_.take_slice(output_, node::kSmallBytesMax);
}

void Pipeline::on_output_taken(bool is_sending) {
  const size_t sent = is_sending ? sending_permits_ : output_permits_.size();
  for (size_t i = 0; i < sent; ++i) output_permit_bytes_ -= output_permits_[i].bytes();
  output_permits_.erase(output_permits_.begin(),
                        output_permits_.begin() + static_cast<std::ptrdiff_t>(sent));
  sending_permits_ = output_permits_.size();
  start();
}

void Pipeline::on_output_freed(size_t held_bytes) {
  for (size_t i = sending_permits_; i-- > 0;) {
    node::Permit& permit = output_permits_[i];
    const size_t kept = std::min(permit.bytes(), held_bytes);
    held_bytes -= kept;
    output_permit_bytes_ -= permit.bytes() - kept;
    if (kept < permit.bytes()) permit.resize(kept);
  }
}

void Pipeline::check_output() {
  // Answers with a permit do not count, since the reply of a whole collection can exceed the limit.
  if (answer_bytes() > limits_.output_bytes_max + permitted_answer_bytes()) overflow();
}

void Pipeline::overflow() {
  overflowed_ = true;
  std::string().swap(output_);
  std::vector<Entry>().swap(ring_);
  gather_ = {};
  transactions_.clear();
  calls_.clear();
  messages_ = {};
  count_ = 0;
  waiting_bytes_ = 0;
}

void Pipeline::write(Entry& front) {
  if (const auto* text = std::get_if<std::string>(&front.content)) {
    waiting_bytes_ -= text->size();
    if (!text->empty()) count(front.command, *text);
    output_.append(*text);
    return;
  }
  if (is_end(front.rendering)) {
    --ends_;
    const std::string error(gather_.error());
    const size_t before = output_.size();
    gather_.finish(front.rendering, output_, front.protocol);
    part_bytes_ += output_.size() - before;
    return count(front.command, error);
  }
  auto& reply = std::get<node::Reply>(front.content);
  waiting_bytes_ -= bytes_of(reply);
  count_key(front.command, reply);
  if (is_part(front.rendering)) return write_part(front, reply);
  if (front.rendering == Rendering::kQuestion) return write_question(front, reply);
  const size_t begin = output_.size();
  if (front.rendering == Rendering::kTransaction) {
    render_transaction(transactions_.front(), reply, ReplyWriter(output_, front.protocol));
    for (const QueuedAnswer& answer : transactions_.front()) waiting_bytes_ -= answer.text.size();
    transactions_.pop_front();
  } else if (front.rendering == Rendering::kCall) {
    waiting_bytes_ -= calls_.front().words.size();
    render_call(std::move(calls_.front()), reply, ReplyWriter(output_, front.protocol));
    calls_.pop_front();
  } else {
    render(front.rendering, reply, ReplyWriter(output_, front.protocol));
  }
  // The written text is counted, since errors such as WRONGTYPE arise only when a reply is
  // rendered.
  count(front.command, std::string_view(output_).substr(begin));
}

void Pipeline::write_question(const Entry& front, node::Reply& reply) {
  QueuedAnswer& answer = *std::ranges::find_if(transactions_.front(), &QueuedAnswer::is_question);
  render(answer.rendering, reply, ReplyWriter(answer.text, front.protocol));
  answer.rendering = Rendering::kText;
  answer.is_question = false;
  waiting_bytes_ += answer.text.size();
}

void Pipeline::write_part(const Entry& front, node::Reply& reply) {
  const size_t more = front.rendering == Rendering::kPartValue ? bytes_of(reply) : 0;
  const size_t gathered = gather_.bytes() + more;
  if (more > 0 && gathered > pause_bytes() && !is_failure(reply))
    gather_.stream(front.arguments, output_, front.protocol);
  gather_.take(front.rendering, reply, output_, front.protocol);
  if (is_broken()) count(front.command, gather_.error());
}

void Pipeline::count(CommandNumber command, std::string_view answer) {
  const std::optional<uint64_t> duration_us =
      timer_.on_answer(std::max(answer.size(), std::exchange(part_bytes_, 0)));
  if (counts_ != nullptr) (*counts_)[command].add(answer, duration_us);
}

void Pipeline::count_key(CommandNumber command, const node::Reply& reply) {
  const auto* read = std::get_if<node::RecordReply>(&reply);
  if (counts_ == nullptr || read == nullptr) return;
  ++(read->found ? (*counts_)[command].hits : (*counts_)[command].misses);
}

}  // namespace torc::resp
