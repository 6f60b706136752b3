// How commands with large records or answers wait for each other in an AtomicDesk.
#include <algorithm>
#include <utility>

#include "daemon/node/atomic/atomic_desk.h"

namespace torc::node {

size_t AtomicDesk::large_bytes_of(const Queue& queue, const Command& command) const {
  return std::max({context_.large_records.noted_bytes_of(queue.key), command.answer_bytes,
                   command.bytes >= storage::kLargeRecordBytes ? command.bytes : 0});
}

bool AtomicDesk::has_turn(Queues::Id id) {
  const Queue& queue = *queues_.find(id);
  const size_t bytes = large_bytes_of(queue, queue.waiting.front());
  const bool is_first = line_.empty() || line_.front() == id;
  return bytes == 0 || (is_first && may_write_beside(large_bytes_, bytes));
}

bool AtomicDesk::take_turn(Queues::Id id) {
  Queue& queue = *queues_.find(id);
  if (!has_turn(id)) {
    if (!std::exchange(queue.is_in_line, true)) line_.push_back(id);
    return false;
  }
  if (std::exchange(queue.is_in_line, false)) line_.erase(std::ranges::find(line_, id));
  queue.large_bytes = large_bytes_of(queue, queue.waiting.front());
  large_bytes_ += queue.large_bytes;
  return true;
}

// A transaction can return a small value a thousand times. Its leader refuses it if that is more
// than was counted for it here; then it comes again, with a turn.
void AtomicDesk::limit_answer(const Queue& queue, Command& command) {
  const auto values = std::ranges::count_if(command.command.steps(), [](const auto& step) {
    return step.wants_value() || (step.kind() == pb::AtomicStep::GET && !step.omits_value());
  });
  if (values < 2) return;
  size_t limit = command.returned_bytes_max;
  // It may have grown since. No answer has more than kValueBytesMax, whatever it asks for.
  if (const size_t counted = std::max({kSmallBytesMax, command.bytes, 2 * queue.large_bytes});
      counted < kValueBytesMax && (limit == 0 || counted < limit)) {
    limit = counted;
  }
  command.command.set_returned_bytes_max(limit);
}

bool AtomicDesk::needs_turn(Command& command, const pb::AtomicOutcome& outcome) {
  const size_t bytes = outcome.refused_bytes();
  const bool is_too_much = command.returned_bytes_max != 0 && bytes > command.returned_bytes_max;
  if (bytes == 0 || is_too_much) return false;
  command.answer_bytes = std::min(bytes, kValueBytesMax);
  return true;
}

}  // namespace torc::node
