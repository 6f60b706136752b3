// How commands with large records, large answers or many steps wait for each other in an
// AtomicDesk.
#include <algorithm>
#include <utility>

#include "daemon/node/atomic/atomic_desk.h"
#include "daemon/node/values/steps.h"

namespace torc::node {
namespace {

// More wait for the next bundle. One command is always taken, so a bundle fits a frame (frame.h).
constexpr size_t kBundleBytesMax = kValueBytesMax;
constexpr int kBundleStepsMax = 2048;  // the leader runs them all at once
// What a step counts for. The slowest one is INCRBYFLOAT near 1e308, with its 309 digits.
constexpr size_t kStepBytes = 4 << 10;
// Only its reply tells the limits of the clients that a plain GET, SET or DEL was atomic. For the
// first burst, each takes a turn of kPlainBytes while kCrowdedKeys keys or more have commands.
constexpr size_t kPlainBytes = kSmallBytesMax / 2;
constexpr size_t kPlainBytesMin = 512;  // what it counts for once the records prove to be tiny
constexpr size_t kCrowdedKeys = 1024;
constexpr size_t kHungUpMax = 4096;

}  // namespace

size_t AtomicDesk::work_bytes_of(const Command& command) const {
  const size_t steps = static_cast<size_t>(command.command.steps_size());
  const size_t bytes = std::max(command.bytes, steps * kStepBytes);
  if (bytes > kSmallBytesMax) return bytes;
  const bool was_plain = command.as == AtomicTurn::As::kGet || command.as == AtomicTurn::As::kPut;
  return was_plain && by_key_.size() >= kCrowdedKeys ? kPlainBytes : 0;
}

size_t AtomicDesk::large_bytes_of(const Queue& queue, const Command& command) const {
  return std::max(context_.large_records.noted_bytes_of(queue.key), command.work_bytes);
}

bool AtomicDesk::take_turn(Queues::Id id, bool is_called) {
  Queue& queue = *queues_.find(id);
  const size_t bytes = large_bytes_of(queue, queue.waiting.front());
  if (turns_.line_for(bytes) != turns_.line_for(queue.line_bytes)) leave_line(queue);
  if (queue.line_bytes != 0) return false;
  if (!(is_called ? turns_.has_room(bytes) : turns_.is_free(bytes))) {
    queue.line_bytes = bytes;
    queue.place = turns_.wait(bytes, id, first_client_of(queue));
    return false;
  }
  if (by_key_.size() < kCrowdedKeys) recent_record_bytes_ = kSmallBytesMax;  // unknown again
  const size_t guess = std::max(recent_record_bytes_, queue.waiting.front().bytes);
  queue.large_bytes = bytes == kPlainBytes ? std::clamp(guess, kPlainBytesMin, bytes) : bytes;
  turns_.begin(queue.large_bytes);
  return true;
}

void AtomicDesk::note_record(size_t bytes) {
  recent_record_bytes_ = std::max(std::min(bytes, kSmallBytesMax), recent_record_bytes_ * 63 / 64);
}

void AtomicDesk::leave_line(Queue& queue) {
  const size_t bytes = std::exchange(queue.line_bytes, 0);
  if (bytes != 0) turns_.leave(bytes, queue.place);
}

Client AtomicDesk::client_of(const Command& command) const {
  const uint32_t connection = connection_of(command.request);
  return hung_up_.contains(connection) ? Client() : connection;
}

Client AtomicDesk::first_client_of(const Queue& queue) const {
  return client_of(*std::ranges::min_element(queue.waiting, {}, [&](const Command& command) {
    return turns_.round_for(queue.line_bytes, client_of(command));
  }));
}

void AtomicDesk::on_hang_up(uint32_t connection) {
  if (running_ == 0 || hung_up_.size() >= kHungUpMax) hung_up_.clear();
  hung_up_.insert(connection);
  turns_.hang_up(connection, [&](Queues::Id id) {
    const Queue& queue = *queues_.find(id);
    turns_.share(queue.line_bytes, queue.place, first_client_of(queue));
  });
}

void AtomicDesk::fill_bundle(Queue& queue) const {
  auto end = queue.waiting.begin();
  const auto last =
      end + static_cast<std::ptrdiff_t>(std::min(queue.waiting.size(), queue.commands_max));
  queue.bytes = 0;
  int steps = 0;
  const auto fits = [&](const Command& command) {
    return queue.bytes + command.bytes <= kBundleBytesMax &&
           steps + command.command.steps_size() <= kBundleStepsMax &&
           turns_.line_for(command.work_bytes) <= turns_.line_for(queue.large_bytes);
  };
  do {
    queue.bytes += end->bytes;
    steps += end->command.steps_size();
  } while (++end != last && fits(*end));
  queue.sent.assign(std::make_move_iterator(queue.waiting.begin()), std::make_move_iterator(end));
  queue.waiting.erase(queue.waiting.begin(), end);
}

// A transaction can return a small value a thousand times. Its leader refuses it if that is more
// than was counted for it here; then it comes again, with a turn.
void AtomicDesk::limit_answer(const Queue& queue, Command& command) {
  const auto values = std::ranges::count_if(command.command.steps(), returns_value);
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
  command.work_bytes = std::max(command.work_bytes, std::min(bytes, kValueBytesMax));
  return true;
}

}  // namespace torc::node
