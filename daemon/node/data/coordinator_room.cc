// How a Coordinator shares its memory: what it refuses, and the lines for large records.
#include <algorithm>
#include <cassert>
#include <span>
#include <utility>

#include "daemon/node/data/coordinator.h"

namespace torc::node {
namespace {

// For keys up to this size, the limit on the number of requests is enough.
constexpr size_t kShortKeyBytesMax = 256;
// For so long a read of a large record waits for room that answers to clients hold. Clients that
// read take theirs sooner; those that do not must not stop the line.
constexpr Duration kClientPatience = std::chrono::seconds(1);
// Longer while its line finds room at least so often: the clients do read then, and to exceed the
// limit would cost them their connections.
constexpr Duration kMovingPatience = std::chrono::seconds(3);
constexpr Duration kMovingGapMax = std::chrono::milliseconds(500);
// After a read has waited in vain, those of its connection do not while they follow each other so
// closely: else each portion of an MGET would. The largest class does, since it takes much memory.
constexpr Duration kStuckGapMax = std::chrono::milliseconds(200);
// One read of so many bytes runs beyond the limit, so that larger ones cannot stop its line.
constexpr size_t kOverdraftBytes = 128 << 10;
// In one line: what the streams of two replicas take at once. With more, they would read records
// only to drop them (OutgoingLimits::large_bytes_max).
constexpr size_t kFetchingBytesMax = 96 << 20;

bool writes_back(const OperationEntry& entry) {
  using enum OperationEntry::Purpose;
  return entry.purpose == kRewrite || entry.purpose == kStrictRewrite || entry.purpose == kCausal;
}

// For a record of so many bytes or more, the operation takes a turn even if there is room.
size_t turn_bytes_min(const OperationEntry& entry) {
  return writes_back(entry) ? LargeRecords::kNotedBytesMin : LargeRecords::kReadTurnBytesMin;
}

}  // namespace

bool Coordinator::takes_key(RequestId id, const std::string& key) {
  NodeContext& context = services_.context;
  if (key.size() > kKeyBytesMax) {
    context.answer(id, long_key_error());
    return false;
  }
  if (key.size() <= kShortKeyBytesMax || key_bytes_ < context.config.operation_bytes_max)
    return true;
  context.answer(id, ErrorReply{ErrorReply::kUnavailable,
                                "this daemon already holds " + std::to_string(key_bytes_) +
                                    " bytes of keys of running requests"});
  return false;
}

bool Coordinator::takes_value(RequestId id, size_t bytes, bool was_read) {
  if (bytes > kValueBytesMax) {
    services_.context.answer(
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
    const size_t awaited = next_in(line).turn_bytes;
    kept = std::max(kept, awaited + services_.context.client_bytes.all);
  }
  kept = std::min(kept, services_.context.config.operation_bytes_max / 2);
  // The first of each line may exceed the half that the lines have. Writes keep a quarter even so.
  const bool has_reserve = held_bytes() + bytes <= with_turns + bytes_max / 4;
  if (!has_reserve && !held_.has_room(bytes, bytes_max - kept)) {
    services_.context.answer(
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
  const bool needs_turn = bytes >= turn_bytes_min(entry) || (!fits && bytes > kSmallBytesMax);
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
  entry.copies = entry.operation->copies_of_record();
  entry.turn_bytes = record_bytes * entry.copies;
  if (is_huge(record_bytes) && entry.copies == 1 && !entry.operation->is_at_owner()) {
    if (entry.purpose == Purpose::kOrdinary) entry.purpose = Purpose::kRemote;
    if (entry.purpose == Purpose::kStrict) entry.purpose = Purpose::kStrictRemote;
  }
  Line& line = line_of(entry);
  if (line.slots.empty() && reserve(entry)) return true;
  entry.place = ++last_place_;
  are_lines_empty_ = false;
  line.slots.push(entry.place, slot, connection_of(entry.operation->request()));
  if (entry.is_prompt) line.prompt.insert(entry.place);
  entry.operation->wait_for_room();
  return false;
}

void Coordinator::take_turn_if_large(size_t slot) {
  const OperationEntry& entry = *table_.at(slot);
  const std::string* const key = entry.operation->key_to_read();
  if (key == nullptr || !entry.running || entry.turn_bytes != 0) return;
  const size_t bytes = services_.context.large_records.noted_bytes_of(*key);
  if (bytes >= turn_bytes_min(entry)) take_turn(slot, bytes);
}

void Coordinator::on_hang_up(uint32_t connection) {
  // No client waits for a heal.
  constexpr size_t kClientLines = kSizeClasses * std::to_underlying(Purpose::kHeal);
  for (Line& line : std::span(lines_).first<kClientLines>()) line.slots.hang_up(connection);
  writes_.hang_up(connection, [](const Waiting&) {});
}

size_t Coordinator::room_awaited() {
  size_t bytes = 0;
  for (const Line& line : lines_) {
    if (line.turn_bytes != 0 || line.slots.empty()) continue;
    bytes += next_in(line).turn_bytes;
  }
  return bytes;
}

bool Coordinator::keeps_pace(const OperationEntry& entry) {
  if (entry.is_remote()) {
    // Not only those that are fetching: one that an owner has refused asks the next.
    const size_t begun = line_of(entry).turn_bytes;
    return begun == 0 ||
           services_.fetches.carries(services_.context.now.at, begun + entry.turn_bytes);
  }
  if (!writes_back(entry) && entry.purpose != Purpose::kHeal &&
      entry.purpose != Purpose::kPacedAtomic)
    return true;
  return fits_beside(line_of(entry).turn_bytes / entry.copies, entry.record_bytes());
}

bool Coordinator::is_late(const OperationEntry& entry) {
  // While it has to wait for the link, the next record may show that this is faster.
  const bool is_next = entry.is_remote() && keeps_pace(entry);
  return entry.operation->is_late(
      is_next ? services_.fetches.time_for(services_.context.now.at, entry.turn_bytes)
              : Duration());
}

bool Coordinator::has_prompt_room(const OperationEntry& entry) const {
  if (!entry.is_prompt) return false;
  const NodeContext& context = services_.context;
  size_t others = context.client_bytes.prompt;
  for (const Line& line : lines_) others += line.prompt_bytes;
  return others == 0 || others + entry.turn_bytes <= context.config.operation_bytes_max / 8;
}

// A few dozen slow readers of huge values take all the room, or a few hundred of smaller ones.
// Prompt readers then have an eighth more, which only they can fill; and so have smaller answers.
size_t Coordinator::client_bytes_before(const OperationEntry& entry) const {
  const NodeContext& context = services_.context;
  if (has_prompt_room(entry)) return context.client_bytes.prompt;
  if (is_huge(entry.record_bytes())) return context.client_bytes.all;
  const size_t smaller = context.client_bytes.all - context.client_bytes.huge;
  size_t with_turns = smaller + entry.turn_bytes;
  for (size_t i = 0; i < kLines; ++i) {
    if (i % kSizeClasses != kSizeClasses - 1) with_turns += lines_[i].turn_bytes;
  }
  return with_turns <= context.config.operation_bytes_max / 8 ? smaller : context.client_bytes.all;
}

bool Coordinator::reserve(OperationEntry& entry) {
  const NodeContext& context = services_.context;
  const size_t bytes_max = context.config.operation_bytes_max;
  const size_t more = entry.turn_bytes - std::min(entry.turn_bytes, entry.bytes);
  Line& line = line_of(entry);
  const bool has_own_room = has_prompt_room(entry);
  if (!keeps_pace(entry) || (line.fetching_bytes >= kFetchingBytesMax && !has_own_room))
    return false;
  const size_t kept = line.turn_bytes == 0 ? 0 : room_awaited();
  const size_t client_bytes = client_bytes_before(entry);
  const bool fits = held_bytes() + client_bytes + kept + more <= bytes_max;
  HeldBytes others = held_;
  others.remove(entry.bytes);
  const bool fits_without_clients = others.large() == 0 || held_bytes() + more <= bytes_max;
  // It can be next although others have waited longer.
  const OperationEntry* const first =
      line.slots.empty() ? &entry : table_.at(line.slots.at(line.slots.oldest()));
  assert(first != nullptr);
  const Duration waited = std::max(entry.operation->age(), first->operation->age());
  const bool may_return_record =
      entry.purpose != Purpose::kAtomic && entry.purpose != Purpose::kPacedAtomic &&
      entry.purpose != Purpose::kHeal && entry.purpose != Purpose::kCausal;
  const uint32_t connection = connection_of(entry.operation->request());
  Stuck& stuck = stuck_[connection % stuck_.size()];
  const bool is_stuck = !is_huge(entry.record_bytes()) && stuck.connection == connection &&
                        context.now.at < stuck.until;
  const Duration patience = context.now.at < line.moves_until ? kMovingPatience
                            : is_stuck                        ? Duration()
                                                              : kClientPatience;
  const bool has_waited = !may_return_record || client_bytes == 0 || waited >= patience;
  const bool may_be_first = (fits_without_clients && has_waited) || more <= kOverdraftBytes;
  // The other half is for writes and small records.
  size_t with_turns = entry.turn_bytes;
  for (const Line& one : lines_) with_turns += one.turn_bytes;
  // Prompt ones that keep passing must not stop the others.
  const bool is_first = line.turn_bytes == (entry.is_prompt ? 0 : line.prompt_bytes) &&
                        (line.turn_bytes == 0 || with_turns <= bytes_max / 2);
  const bool may_begin = is_first ? fits || may_be_first : fits && with_turns <= bytes_max / 2;
  if (!may_begin) return false;
  // Only room that clients have given back shows that they read.
  if (fits && entry.place != 0 && !has_own_room) line.moves_until = context.now.at + kMovingGapMax;
  if (!fits && has_waited && may_return_record && !is_huge(entry.record_bytes()))
    stuck = {connection, context.now.at + kStuckGapMax};
  hold(entry, entry.bytes + more);
  line.turn_bytes += entry.turn_bytes;
  if (entry.is_prompt) line.prompt_bytes += entry.turn_bytes;
  return true;
}

// The one whose first has waited longer goes first.
void Coordinator::move_lines() {
  are_lines_empty_ = are_lines_empty_ || std::ranges::all_of(lines_, [](const Line& line) {
                       return line.slots.empty();
                     });
  if (are_lines_empty_) return;
  std::array<Line*, kLines> order{};
  std::ranges::transform(lines_, order.begin(), [](Line& line) { return &line; });
  std::ranges::sort(order, {}, [](const Line* line) {
    return line->slots.empty() ? UINT64_MAX : line->slots.oldest();
  });
  for (Line* const line : order) move_line(*line);
}

void Coordinator::move_line(Line& line) {
  while (const auto slot = admit_one(line)) {
    OperationEntry& entry = *table_.at(*slot);
    entry.place = 0;
    entry.operation->on_room();
    settle(*slot);
  }
}

// Among readers that are all alike, those that were served first must not stay ahead for good.
bool Coordinator::may_pass(const OperationEntry& entry, const OperationEntry& next) const {
  const NodeContext& context = services_.context;
  const size_t of_slower = context.client_bytes.all - context.client_bytes.prompt;
  const bool has_reason = of_slower >= context.config.operation_bytes_max / 2 ||
                          2 * entry.record_bytes() < next.record_bytes();
  return has_reason && has_prompt_room(entry);
}

std::optional<size_t> Coordinator::admit_one(Line& line) {
  for (const Place place : line.prompt) {
    OperationEntry& prompt = *table_.at(line.slots.at(place));
    if (is_late(prompt)) continue;
    if (may_pass(prompt, next_in(line)) && reserve(prompt)) return line.take_out(place);
    break;
  }
  // Else in a long line each would begin at its deadline, and none would end.
  while (!line.slots.empty() && is_late(next_in(line))) line.take_out(next_in(line).place);
  if (line.slots.empty() || !reserve(next_in(line))) return std::nullopt;
  line.prompt.erase(line.slots.next());
  return line.slots.pop();
}

void Coordinator::set_fetching(OperationEntry& entry, bool is_fetching) {
  if (std::exchange(entry.is_fetching, is_fetching))
    line_of(entry).fetching_bytes -= entry.turn_bytes;
  if (is_fetching) line_of(entry).fetching_bytes += entry.turn_bytes;
}

void Coordinator::end_turn(OperationEntry& entry) {
  set_fetching(entry, false);
  if (entry.place == 0) {
    line_of(entry).turn_bytes -= entry.turn_bytes;
    if (entry.is_prompt) line_of(entry).prompt_bytes -= entry.turn_bytes;
  } else {
    line_of(entry).take_out(entry.place);
  }
  entry.turn_bytes = entry.place = 0;
}

}  // namespace torc::node
