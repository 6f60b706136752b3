// How a Coordinator shares its memory: what it refuses, and the lines for large records.
#include <algorithm>
#include <utility>

#include "daemon/node/data/coordinator.h"

namespace torc::node {
namespace {

// For keys up to this size, the limit on the number of requests is enough.
constexpr size_t kShortKeyBytesMax = 256;
// For so long a read of a large record waits for room that answers to clients hold. Clients that
// read take theirs sooner; those that do not must not stop the line.
constexpr Duration kClientPatience = std::chrono::seconds(1);
// One read of so many bytes runs beyond the limit, so that larger ones cannot stop its line.
constexpr size_t kOverdraftBytes = 128 << 10;
// The round in a line for all whose clients have hung up.
constexpr uint64_t kHungUp = uint64_t{1} << 63;

}  // namespace

bool Coordinator::takes_key(RequestId id, const std::string& key) {
  NodeContext& context = services_.context;
  if (key.size() > kKeyBytesMax) {
    context.env.answer(id, long_key_error());
    return false;
  }
  if (key.size() <= kShortKeyBytesMax || key_bytes_ < context.config.operation_bytes_max)
    return true;
  context.env.answer(id, ErrorReply{ErrorReply::kUnavailable,
                                    "this daemon already holds " + std::to_string(key_bytes_) +
                                        " bytes of keys of running requests"});
  return false;
}

bool Coordinator::takes_value(RequestId id, size_t bytes, bool was_read) {
  if (bytes > kValueBytesMax) {
    services_.context.env.answer(
        id, ErrorReply{ErrorReply::kTooBig,
                       "a value has at most " + std::to_string(kValueBytesMax) + " bytes"});
    return false;
  }
  const size_t bytes_max = services_.context.config.operation_bytes_max * (was_read ? 2 : 1);
  // Else writes would take all the room that becomes free, and the line would stand still.
  size_t kept = 0;
  size_t with_turns = 0;
  for (const Line& line : lines_) {
    with_turns += line.turn_bytes;
    if (!is_large(bytes) || line.slots.empty()) continue;
    const size_t awaited = table_.at(line.next())->turn_bytes;
    kept = std::max(kept, awaited + services_.context.client_bytes);
  }
  kept = std::min(kept, services_.context.config.operation_bytes_max / 2);
  // The first of each line may exceed the half that the lines have. Writes keep a quarter even so.
  const bool has_reserve = held_bytes() + bytes <= with_turns + bytes_max / 4;
  if (!has_reserve && !held_.has_room(bytes, bytes_max - kept)) {
    services_.context.env.answer(
        id, ErrorReply{ErrorReply::kUnavailable, "this daemon already holds " +
                                                     std::to_string(held_bytes()) +
                                                     " bytes of running requests"});
    return false;
  }
  return true;
}

void Coordinator::hold(OperationEntry& entry, size_t bytes) {
  held_.remove(std::exchange(entry.bytes, bytes));
  held_.add(bytes);
}

void Coordinator::note_size(const OperationEntry& entry, const ReadOutcome& outcome) {
  const size_t bytes = outcome.record.size() + outcome.left_out;
  if (outcome.status != pb::OK || (bytes < LargeRecords::kNotedBytesMin && entry.turn_bytes == 0))
    return;
  const std::string* const key = entry.operation->key_to_read();
  if (key != nullptr) services_.context.large_records.note(*key, std::min(bytes, kRecordBytesMax));
}

bool Coordinator::takes_record(size_t slot, const ReadOutcome& outcome) {
  OperationEntry& entry = *table_.at(slot);
  const size_t bytes = std::max(outcome.record.size(),
                                outcome.status == pb::OK ? entry.operation->bytes_to_build() : 0);
  const bool is_first = !entry.has_record || bytes > outcome.record.size();
  const bool fits = has_room_for(entry, bytes);
  const bool needs_turn = bytes >= LargeRecords::kNotedBytesMin ||
                          ((!fits || entry.purpose == Purpose::kRewrite) && bytes > kSmallBytesMax);
  if (needs_turn && entry.place != 0) return false;
  if (needs_turn && is_first && bytes > 2 * entry.turn_bytes) {
    // It has had no turn, or one for a much smaller record.
    if (entry.turn_bytes != 0) hold(entry, 0);
    end_turn(entry);
    if (!take_turn(slot, bytes)) return false;
  } else if (bytes > entry.bytes) {
    if (!fits) return false;
    hold(entry, bytes);
  } else {
    return true;
  }
  entry.has_record |= outcome.left_out == 0;
  return true;
}

// An operation keeps one of the records it gets. Only the first record has to find room: if the
// later ones had to, operations that hold all the memory would wait for each other.
bool Coordinator::has_room_for(const OperationEntry& entry, size_t bytes) const {
  const bool has_begun = entry.has_record || entry.turn_bytes != 0;
  HeldBytes others = held_;
  others.remove(entry.bytes);
  return others.has_room(bytes, services_.context.config.operation_bytes_max * (has_begun ? 2 : 1));
}

bool Coordinator::take_turn(size_t slot, size_t record_bytes) {
  OperationEntry& entry = *table_.at(slot);
  writes_.end(std::exchange(entry.value_bytes, 0));  // other writes do not wait for this line
  entry.turn_bytes = record_bytes * entry.operation->copies_of_record();
  Line& line = line_of(entry);
  if (line.slots.empty() && reserve(entry)) return true;
  entry.place = ++last_place_;
  entry.round = line.rounds.enter(connection_of(entry.operation->request()));
  line.slots.emplace(std::pair(entry.round, entry.place), slot);
  line.by_place.emplace(entry.place, slot);
  if (entry.purpose == Purpose::kOrdinary) in_line_.emplace(entry.operation->request(), slot);
  entry.operation->wait_for_room();
  return false;
}

void Coordinator::on_hang_up(RequestId id) {
  auto at = in_line_.lower_bound({id >> 32 << 32, 0});
  for (; at != in_line_.end() && connection_of(at->first) == connection_of(id);
       at = in_line_.erase(at)) {
    OperationEntry& entry = *table_.at(at->second);
    Line& line = line_of(entry);
    line.slots.erase({entry.round, entry.place});
    line.rounds.leave(connection_of(id), std::exchange(entry.round, kHungUp));
    line.slots.emplace(std::pair(entry.round, entry.place), at->second);
  }
}

size_t Coordinator::Line::next() const {
  const auto hung_up = was_hung_up ? slots.end() : slots.lower_bound({kHungUp, 0});
  return (hung_up != slots.end() ? hung_up : slots.begin())->second;
}

void Coordinator::leave_line(OperationEntry& entry) {
  Line& line = line_of(entry);
  const auto left = line.slots.extract({entry.round, entry.place});
  if (!left) return;
  line.by_place.erase(entry.place);
  in_line_.erase({entry.operation->request(), left.mapped()});
  line.rounds.leave(connection_of(entry.operation->request()), entry.round);
}

size_t Coordinator::room_awaited() {
  size_t bytes = 0;
  for (const Line& line : lines_) {
    if (line.turn_bytes != 0 || line.slots.empty()) continue;
    bytes += table_.at(line.next())->turn_bytes;
  }
  return bytes;
}

bool Coordinator::reserve(OperationEntry& entry) {
  const NodeContext& context = services_.context;
  const size_t bytes_max = context.config.operation_bytes_max;
  const size_t more = entry.turn_bytes - std::min(entry.turn_bytes, entry.bytes);
  Line& line = line_of(entry);
  if (entry.purpose != Purpose::kOrdinary && !fits_beside(line.turn_bytes, entry.turn_bytes))
    return false;
  const size_t kept = line.turn_bytes == 0 ? 0 : room_awaited();
  const bool fits = held_bytes() + context.client_bytes + kept + more <= bytes_max;
  HeldBytes others = held_;
  others.remove(entry.bytes);
  const bool fits_without_clients = others.large() == 0 || held_bytes() + more <= bytes_max;
  // It can be next although others have waited longer.
  const OperationEntry& first =
      line.slots.empty() ? entry : *table_.at(line.by_place.begin()->second);
  const Duration waited = std::max(entry.operation->age(), first.operation->age());
  const bool has_waited = context.client_bytes == 0 || waited >= kClientPatience;
  const bool may_be_first = (fits_without_clients && has_waited) || more <= kOverdraftBytes;
  // The other half is for writes and small records.
  size_t with_turns = entry.turn_bytes;
  for (const Line& one : lines_) with_turns += one.turn_bytes;
  const bool may_begin =
      line.turn_bytes == 0 ? fits || may_be_first : fits && with_turns <= bytes_max / 2;
  if (!may_begin) return false;
  hold(entry, entry.bytes + more);
  line.turn_bytes += entry.turn_bytes;
  return true;
}

// The one whose first has waited longer goes first.
void Coordinator::move_lines() {
  if (std::ranges::all_of(lines_, [](const Line& line) { return line.slots.empty(); })) return;
  std::array<Line*, kLines> order{};
  std::ranges::transform(lines_, order.begin(), [](Line& line) { return &line; });
  std::ranges::sort(order, {}, [](const Line* line) {
    return line->slots.empty() ? UINT64_MAX : line->by_place.begin()->first;
  });
  for (Line* const line : order) move_line(*line);
}

void Coordinator::move_line(Line& line) {
  while (!line.slots.empty()) {
    const size_t slot = line.next();
    OperationEntry& entry = *table_.at(slot);
    // Else in a long line each would begin at its deadline, and none would end.
    const bool is_late = entry.operation->is_late();
    if (!is_late && !reserve(entry)) return;
    leave_line(entry);
    if (is_late) continue;
    entry.place = 0;
    line.was_hung_up = entry.round == kHungUp;
    if (!line.was_hung_up) line.rounds.reach(entry.round);
    entry.operation->on_room();
    settle(slot);
  }
}

void Coordinator::end_turn(OperationEntry& entry) {
  if (entry.place == 0) {
    line_of(entry).turn_bytes -= entry.turn_bytes;
  } else {
    leave_line(entry);
  }
  entry.turn_bytes = entry.place = 0;
}

}  // namespace torc::node
