#include "daemon/resp/pipeline.h"

#include <algorithm>
#include <cassert>
#include <functional>
#include <string>
#include <utility>
#include <variant>

#include "daemon/node/base/node_config.h"
#include "daemon/resp/atomic_form.h"
#include "daemon/resp/held_bytes.h"

namespace torc::resp {
namespace {

// The assumed size of a value until the connection has read some. The first reads are so few that
// the largest values fit into the output; after some small ones the estimate has adapted.
constexpr size_t kReadBytesExpectedFirst = 384 * 1024;
// An atomic command cannot run again, so its value must be kept. So many share half of the output;
// one whose value is above its share does not happen until its answer is the next one.
constexpr size_t kAtomicReadsMax = 32;
// So many commands may run however little memory the clients have left.
constexpr size_t kEntriesMin = 16;
// So many postponed reads begin again together, if the output has room for them.
constexpr size_t kSecondTriesMax = 16;
// A client can lower the guess with tiny records. Towards the limit of all clients a record counts
// so much at least, so one that takes no turn is at most four times as large.
constexpr size_t kSharedRecordBytesMin = node::kSmallBytesMax / 4;

// Its value and its key may each be small.
constexpr bool is_small(size_t request_bytes) {
  return request_bytes <= 2 * node::kSmallBytesMax;
}

const std::string* key_of(const node::Request& request) {
  if (const auto* get = std::get_if<node::GetRequest>(&request)) return &get->key;
  if (const auto* put = std::get_if<node::PutRequest>(&request)) return &put->key;
  if (const auto* put = std::get_if<node::CausalPutRequest>(&request)) return &put->key;
  if (const auto* atomic = std::get_if<node::AtomicRequest>(&request)) return &atomic->key;
  return nullptr;
}

// It reads all keys, or its answer is long and cannot be asked for ahead of the client.
bool runs_when_next(const node::Request& request) {
  return std::holds_alternative<node::RingRequest>(request) ||
         std::holds_alternative<node::StatusRequest>(request) ||
         std::holds_alternative<node::InfoRequest>(request) ||
         std::holds_alternative<node::ScanRequest>(request) ||
         std::holds_alternative<node::KeysRequest>(request) ||
         std::holds_alternative<node::BackupRequest>(request);
}

bool returns_value(const node::Request& request) {
  const auto* atomic = std::get_if<node::AtomicRequest>(&request);
  if (atomic == nullptr) return std::holds_alternative<node::GetRequest>(request);
  return std::ranges::any_of(atomic->command.steps(), [](const pb::AtomicStep& step) {
    return step.wants_value() || step.kind() == pb::AtomicStep::GET;
  });
}

bool had_no_room(const node::Reply& reply) {
  const auto* const error = std::get_if<node::ErrorReply>(&reply);
  return error != nullptr && error->had_no_room;
}

node::Reply unknown_at_stop() {
  return node::ErrorReply{node::ErrorReply::kTimeout, "outcome unknown: this daemon is stopping"};
}

node::Reply refused_at_stop() {
  return node::ErrorReply{node::ErrorReply::kUnavailable, "this daemon is stopping"};
}

}  // namespace

Pipeline::Pipeline(uint32_t session_id, const SessionLimits& limits, SessionEnv& env,
                   CommandCounts* counts)
    : session_id_(session_id),
      limits_(limits),
      env_(env),
      counts_(counts),
      read_bytes_expected_(kReadBytesExpectedFirst) {}

bool Pipeline::has_room_for_part() const {
  if (overflowed_ || waits_for_output_ || count_ >= limits_.pipeline_max) return false;
  if (count_ == ring_.size() && !may_grow_) return false;
  if (running_bytes_ + value_bytes_ >= limits_.running_bytes_pause) return false;
  if (small_bytes_ >= limits_.small_bytes_pause || atomic_reads_ >= kAtomicReadsMax) return false;
  if (gather_.is_streaming() && answer_bytes() >= limits_.output_bytes_pause) return false;
  // One read may always run; more run only while all their replies should fit.
  const size_t expected = reads_ * read_bytes_expected_;
  return reads_ == 0 ||
         (waiting_bytes_ + expected < limits_.output_bytes_pause &&
          answer_bytes() + expected + read_bytes_expected_ <= limits_.output_bytes_max);
}

bool Pipeline::has_room() const {
  const size_t expected = reads_ * read_bytes_expected_;
  return has_room_for_part() && answer_bytes() + expected < limits_.output_bytes_pause;
}

void Pipeline::add_text(std::string_view text) {
  if (empty()) {
    count(command_, text.starts_with('-'));
    output_.append(text);
  } else {
    push(Rendering::kText, Protocol::kResp2).content = std::string(text);
    waiting_bytes_ += text.size();
  }
  check_output();
}

void Pipeline::add(Rendering rendering, Protocol protocol, node::Request request, ByteRange range) {
  Entry& added = push(rendering, protocol);
  added.range = range;
  added.reads = returns_value(request);
  added.reads_atomically = added.reads && std::holds_alternative<node::AtomicRequest>(request);
  atomic_reads_ += added.reads_atomically ? 1 : 0;
  enqueue(added, std::move(request));
}

void Pipeline::add_read_then_write(Rendering rendering, Protocol protocol, ReadThenWrite command) {
  Entry& added = push(rendering, protocol);
  added.reads = added.read_first = true;
  added.expiry_rule = command.expiry_rule;
  added.read_level = command.read_level;
  enqueue(added, std::move(command.put));
}

void Pipeline::add_transaction(Exec exec, Protocol protocol) {
  for (const QueuedAnswer& answer : exec.answers) waiting_bytes_ += answer.text.size();
  transactions_.push_back(std::move(exec.answers));
  for (node::Request& question : exec.questions)
    add(Rendering::kQuestion, protocol, std::move(question));
  if (exec.request) return add(Rendering::kTransaction, protocol, *std::move(exec.request));
  push(Rendering::kTransaction, protocol).content = node::Reply(node::AtomicReply{});
  flush();
}

void Pipeline::add_end(Rendering end, Protocol protocol) {
  push(end, protocol);
  ++ends_;
  flush();
}

void Pipeline::add_abandoned_part(Rendering rendering, Protocol protocol) {
  push(rendering, protocol).content = unknown_at_stop();
}

void Pipeline::give_up() {
  for (uint32_t i = 0; i < count_; ++i) {
    Entry& open = entry(head_ + i);
    if (open.state == State::kDone) continue;
    if (const auto* const read = std::get_if<node::Reply>(&open.content))
      waiting_bytes_ -= bytes_of(*read);
    // Other keys of its command may have been written.
    const bool may_be_done = open.state == State::kRunning || is_part(open.rendering);
    open.content = may_be_done ? unknown_at_stop() : refused_at_stop();
    open.state = State::kDone;
  }
  running_bytes_ = small_bytes_ = value_bytes_ = reads_ = atomic_reads_ = 0;
  env_.on_submitted_bytes(submitted_bytes_ = 0);
  flush();
}

Pipeline::Entry& Pipeline::push(Rendering rendering, Protocol protocol) {
  if (count_ == ring_.size()) {
    std::vector<Entry> larger(ring_.empty() ? 4 : 2 * ring_.size());
    for (uint32_t i = 0; i < count_; ++i) {
      larger[(head_ + i) & (larger.size() - 1)] = std::move(entry(head_ + i));
    }
    ring_ = std::move(larger);
  }
  Entry& added = entry(head_ + count_++);
  if (count_ == ring_.size()) may_grow_ = count_ < kEntriesMin || may_hold(2 * entry_bytes());
  const Entry fresh;  // no temporary: GCC 12.2 under -fsanitize=thread takes one for uninitialized
  added = fresh;
  added.rendering = rendering;
  added.command = command_;
  added.arguments = arguments_;
  added.protocol = protocol;
  return added;
}

void Pipeline::enqueue(Entry& added, node::Request request) {
  const uint32_t sequence = head_ + count_ - 1;
  added.request_bytes = bytes_of(request);
  if (is_small(added.request_bytes)) {
    const size_t record_bytes = record_guess_.bytes_for(request, added.read_first);
    added.small_bytes = added.request_bytes + record_bytes;
    added.shared_bytes = std::max(added.small_bytes, record_bytes == 0 ? 0 : kSharedRecordBytesMin);
    if (record_bytes != 0) added.small_bytes += record_guess_.first_bytes();
    small_bytes_ += added.small_bytes;
  } else {
    added.shared_bytes = added.request_bytes / 2;  // enough to fill the widest line of node::Turns
  }
  if (const auto* const atomic = std::get_if<node::AtomicRequest>(&request))
    added.request_bytes += atomic->key_copy_bytes();
  running_bytes_ += added.request_bytes;
  reads_ += added.reads ? 1 : 0;
  added.state = State::kParked;
  const std::string* key = key_of(request);
  added.key_hash = key == nullptr ? 0 : std::hash<std::string_view>()(*key);
  const std::optional<uint32_t> before = key_order_.enter(added.key_hash, sequence);
  const bool waits_for_all = sequence != head_ && runs_when_next(request);
  added.content = std::move(request);
  if (waits_for_all) {
    added.state = State::kPostponed;
  } else if (before) {
    entry(*before).has_follower = true;
    entry(*before).follower = sequence;
  } else {
    submit(sequence);
  }
}

void Pipeline::submit(uint32_t sequence) {
  Entry& parked = entry(sequence);
  parked.state = State::kRunning;
  env_.on_submitted_bytes(submitted_bytes_ += parked.shared_bytes);
  const node::RequestId id = node::first_request_of(session_id_) | sequence;
  auto& request = std::get<node::Request>(parked.content);
  if (parked.read_first) {
    const auto& put = std::get<node::PutRequest>(request);
    env_.submit(id, node::GetRequest{.key = put.key,
                                     .level = parked.read_level,
                                     .is_rewrite = put.expiry_of.has_value()});
    return;
  }
  const bool may_be_postponed = parked.reads && !is_next(sequence);
  if (parked.reads_atomically) {
    std::get<node::AtomicRequest>(request).command.set_returned_bytes_max(
        may_be_postponed ? limits_.output_bytes_max / 2 / kAtomicReadsMax : 0);
  } else if (auto* const get = std::get_if<node::GetRequest>(&request)) {
    // If the values before it are as large, a larger one would only be dropped.
    const size_t share = ahead_bytes_max() / std::min<size_t>(sequence - head_ + 1, reads_);
    get->record_bytes_max = may_be_postponed ? static_cast<uint32_t>(share) : UINT32_MAX;
  }
  if (may_be_postponed) return env_.submit(id, request);
  node::Request moved = std::move(request);
  parked.content = std::monostate();
  env_.submit(id, std::move(moved));
}

bool Pipeline::postpone(node::RequestId id, const node::Reply& reply) {
  const auto sequence = static_cast<uint32_t>(id);
  Entry& running = entry(sequence);
  if (!std::holds_alternative<node::Request>(running.content)) return false;
  size_t bytes = 0;  // for which there is no room
  if (const auto* atomic = std::get_if<node::AtomicReply>(&reply)) {
    bytes = atomic->outcome.refused_bytes();
  } else if (had_no_room(reply)) {
    // The guess was too low: it is too far ahead, or has spent its time behind the other reads.
    const auto& request = std::get<node::Request>(running.content);
    running.had_no_room = std::holds_alternative<node::GetRequest>(request);
    if (running.had_no_room) bytes = limits_.output_bytes_pause;
  } else if (!is_next(sequence)) {
    // The value of a ReadThenWrite goes on as a request.
    const size_t held =
        output_.size() + waiting_bytes_ + (running.read_first ? running_bytes_ + value_bytes_ : 0);
    const size_t more = bytes_of(reply);
    const bool is_tight = more > node::kSmallBytesMax && !may_hold(more);
    running.had_no_room = false;
    if (is_tight || held + more > ahead_bytes_max()) bytes = more;
  }
  if (bytes == 0) return false;
  running.state = State::kPostponed;
  env_.on_submitted_bytes(submitted_bytes_ -= running.shared_bytes);
  read_bytes_expected_ = std::max(bytes, read_bytes_expected_);
  read_again();
  return true;
}

void Pipeline::on_output_taken(bool waits) {
  waits_for_output_ = waits;
  read_again();
}

void Pipeline::read_again() {
  if (count_ == 0 || entry(head_).state != State::kPostponed || !is_next(head_)) return;
  submit(head_);
  // About as many begin with it as would without the wrong guess.
  for (uint32_t i = 1; i < std::min<size_t>(count_, kSecondTriesMax); ++i) {
    if (output_.size() + (i + 1) * read_bytes_expected_ > limits_.output_bytes_pause) return;
    if (entry(head_ + i).awaits_second_try()) submit(head_ + i);
  }
}

void Pipeline::refuse_second_tries(const node::Reply& refusal) {
  for (uint32_t i = 1; i < count_; ++i) {
    const Entry& waiting = entry(head_ + i);
    if (!waiting.awaits_second_try()) continue;
    submitted_bytes_ += waiting.shared_bytes;  // as if it ran
    complete(head_ + i, refusal);
  }
}

bool Pipeline::is_for_newest(node::RequestId id, const node::Reply& reply) {
  const auto sequence = static_cast<uint32_t>(id);
  const uint32_t newest = head_ + count_ - 1;
  return sequence == newest ||
         (sequence == head_ && had_no_room(reply) && entry(newest).awaits_second_try());
}

void Pipeline::on_reply(node::RequestId id, node::Reply reply) {
  if (overflowed_) return;  // the connection is closed; running requests may still end
  assert(node::connection_of(id) == session_id_);
  const auto sequence = static_cast<uint32_t>(id);
  assert(sequence - head_ < count_);
  Entry& running = entry(sequence);
  assert(running.state == State::kRunning);
  if (sequence == head_ && had_no_room(reply)) refuse_second_tries(reply);
  // The write that follows a read does not show how large values are.
  if (running.reads && !std::holds_alternative<node::PutReply>(reply)) {
    read_bytes_expected_ =
        std::max(bytes_of(reply), read_bytes_expected_ - read_bytes_expected_ / 4);
  }
  auto* const read = std::get_if<node::GetReply>(&reply);
  if (!running.read_first || read == nullptr) return complete(sequence, std::move(reply));

  // The read of a ReadThenWrite.
  running.read_first = false;
  auto put = std::move(std::get<node::PutRequest>(std::get<node::Request>(running.content)));
  running.content = std::monostate();
  record_guess_.note(read->record.size());
  if (put.expiry_of) {
    if (running.expiry_rule.is_undecided(*read, put))
      return complete(sequence, node::no_time_error());
    if (!read->found || !running.expiry_rule.allows(*read, put)) {
      return complete(sequence, std::move(reply));
    }
    // The value goes on in the request, or comes again in its answer.
    running.value_bytes = read->value().size();
    value_bytes_ += running.value_bytes;
  }
  if (read->is_atomic) {
    return env_.submit(id,
                       atomic_form({running.expiry_rule, {}, std::move(put)}, running.rendering));
  }
  if (put.expiry_of) {
    put.expiry_of = read->version;
    put.read_level = running.read_level;
    const bool is_shown = running.rendering == Rendering::kValue;
    put.value = is_shown ? std::string(read->value())
                         : std::move(read->record.erase(0, read->value_offset));
  } else if (read->found && read->expires_at_ms != 0) {
    put.expires_at_ms = read->expires_at_ms;
  }
  if (running.rendering == Rendering::kValue) {
    waiting_bytes_ += bytes_of(reply);
    running.content = std::move(reply);
  }
  env_.submit(id, std::move(put));
  check_output();
}

void Pipeline::complete(uint32_t sequence, node::Reply reply) {
  Entry& done = entry(sequence);
  done.state = State::kDone;
  running_bytes_ -= done.request_bytes;
  small_bytes_ -= done.small_bytes;
  env_.on_submitted_bytes(submitted_bytes_ -= done.shared_bytes);
  record_guess_.on_reply(reply);
  value_bytes_ -= done.value_bytes;
  const bool shows_what_was_read = std::holds_alternative<node::Reply>(done.content);
  reads_ -= done.reads ? 1 : 0;
  atomic_reads_ -= done.reads_atomically ? 1 : 0;
  const bool is_written = std::holds_alternative<node::PutReply>(reply);
  if (shows_what_was_read && !is_written) {
    waiting_bytes_ -= bytes_of(std::get<node::Reply>(done.content));
  }
  if (!shows_what_was_read || !is_written) {
    waiting_bytes_ += bytes_of(reply);
    done.content = std::move(reply);
  }
  key_order_.leave(done.key_hash, sequence);
  if (done.has_follower) submit(done.follower);
  flush();
}

void Pipeline::trim() {
  if (count_ > 0) return;
  std::vector<Entry>().swap(ring_);
  may_grow_ = true;
  key_order_ = {};
}

void Pipeline::check_output() {
  if (answer_bytes() <= limits_.output_bytes_max) return;
  overflowed_ = true;
  std::string().swap(output_);
  std::vector<Entry>().swap(ring_);
  gather_ = {};
  transactions_.clear();
  count_ = 0;
  waiting_bytes_ = 0;
}

// ---- How a Pipeline writes and counts the answers that are next in order.

void Pipeline::flush() {
  while (count_ > 0 && entry(head_).state == State::kDone) {
    Entry& front = entry(head_);
    write(front);
    front.content = std::monostate();
    ++head_;
    --count_;
  }
  check_output();
  read_again();
}

void Pipeline::write(Entry& front) {
  if (const auto* text = std::get_if<std::string>(&front.content)) {
    waiting_bytes_ -= text->size();
    count(front.command, text->starts_with('-'));
    output_.append(*text);
    return;
  }
  if (is_end(front.rendering)) {
    --ends_;
    count(front.command, gather_.failed());
    return gather_.finish(front.rendering, output_, front.protocol);
  }
  auto& reply = std::get<node::Reply>(front.content);
  waiting_bytes_ -= bytes_of(reply);
  count_key(front.command, reply);
  if (is_part(front.rendering)) return write_part(front, reply);
  if (front.rendering == Rendering::kQuestion) return write_question(front, reply);
  count(front.command, std::holds_alternative<node::ErrorReply>(reply));
  if (front.rendering == Rendering::kTransaction) {
    render_transaction(transactions_.front(), reply, ReplyWriter(output_, front.protocol));
    for (const QueuedAnswer& answer : transactions_.front()) waiting_bytes_ -= answer.text.size();
    transactions_.pop_front();
  } else {
    render(front.rendering, reply, ReplyWriter(output_, front.protocol), front.range);
  }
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
  if (more > 0 && gathered > node::kSmallBytesMax &&
      (gathered > limits_.output_bytes_pause || !may_hold(more))) {
    gather_.stream(front.arguments, output_, front.protocol);
  }
  gather_.take(front.rendering, reply, output_, front.protocol);
}

void Pipeline::count(CommandNumber command, bool failed) {
  if (counts_ == nullptr) return;
  CommandCount& counted = (*counts_)[command];
  ++counted.requests;
  counted.errors += failed ? 1 : 0;
}

void Pipeline::count_key(CommandNumber command, const node::Reply& reply) {
  const auto* read = std::get_if<node::GetReply>(&reply);
  if (counts_ == nullptr || read == nullptr) return;
  ++(read->found ? (*counts_)[command].hits : (*counts_)[command].misses);
}

}  // namespace torc::resp
