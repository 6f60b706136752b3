#include "daemon/resp/pipeline.h"

#include <algorithm>
#include <cassert>
#include <string>
#include <utility>
#include <variant>

#include "daemon/node/base/interface/node_config.h"
#include "daemon/node/values/steps.h"
#include "daemon/resp/call_step.h"
#include "daemon/resp/command_timer.h"

namespace torc::resp {
namespace {

// So many commands may wait however little memory the clients have left.
constexpr size_t kEntriesMin = 16;

static_assert(SessionLimits().first_answer_bytes == node::kSmallBytesMax, "more needs a permit");

node::Reply unknown_at_stop() {
  return node::ErrorReply{node::ErrorReply::kTimeout, "outcome unknown: this daemon is stopping"};
}

node::Reply refused_at_stop() {
  return node::ErrorReply{node::ErrorReply::kUnavailable, "this daemon is stopping"};
}

// TYPE has none, and a weak read is to stay one round.
bool has_work(const node::RecordRequest& get) {
  return get.wanted == node::ValueKind::kPlain && get.level == node::Level();
}

}  // namespace

Pipeline::Pipeline(uint32_t session_id, const SessionLimits& limits, SessionEnv& env,
                   Budget& budget, CommandCounts* counts, CommandTimer& timer)
    : session_id_(session_id),
      limits_(limits),
      env_(env),
      budget_(budget),
      counts_(counts),
      timer_(timer) {}

size_t Pipeline::pause_bytes() const {
  return budget_.is_tight() ? std::min(node::kSmallBytesMax, limits_.pause_bytes)
                            : limits_.pause_bytes;
}

bool Pipeline::has_room_for_part() const {
  if (overflowed_ || count_ >= limits_.pipeline_max || request_bytes_ >= pause_bytes())
    return false;
  if (count_ >= kEntriesMin && budget_.is_tight()) return false;
  return !gather_.is_streaming() || answer_bytes() < pause_bytes();
}

// ---- What is added

void Pipeline::add_text(std::string_view text) {
  if (is_broken()) return;
  if (empty()) {
    count(command_, text);
    if (!is_silent_) output_.append(text);
  } else {
    push(Rendering::kText, Protocol::kResp2).content = std::string(text);
    waiting_bytes_ += text.size();
  }
  check_output();
}

void Pipeline::add(Rendering rendering, Protocol protocol, node::Request&& request, size_t bytes) {
  Entry& added = push(rendering, protocol);
  added.may_need_permit = returns_value(request);
  enqueue(added, std::move(request), bytes);
}

void Pipeline::add_call(ReadCall call, Protocol protocol, node::Request&& request, size_t bytes) {
  waiting_bytes_ += call.words.size();
  calls_.push_back(std::move(call));
  const bool reads_string =
      std::get<node::RecordRequest>(request).wanted == node::ValueKind::kPlain;
  add(Rendering::kCall, protocol, std::move(request), bytes);
  if (meets_pages_ && reads_string) leave_to_node(end() - 1);
}

void Pipeline::make_barrier() {
  if (empty() || entry(end() - 1).state == State::kDone) return;
  has_barrier_ = true;
}

void Pipeline::add_transaction(Exec exec, Protocol protocol, size_t bytes) {
  for (const QueuedAnswer& answer : exec.answers) waiting_bytes_ += answer.text.size();
  transactions_.push_back(std::move(exec.answers));
  for (node::Request& question : exec.questions)
    add(Rendering::kQuestion, protocol, std::move(question), std::exchange(bytes, 0));
  if (exec.request) return add(Rendering::kTransaction, protocol, *std::move(exec.request), bytes);
  push(Rendering::kTransaction, protocol).content = node::Reply(node::StepsReply{});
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

void Pipeline::hold(node::Permit permit) {
  if (empty() || entry(end() - 1).command_permit.bytes() != 0) return;  // it has no entry
  if (entry(end() - 1).sort == Sort::kBlocking) return;
  entry(end() - 1).command_permit = std::move(permit);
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
  static_cast<Progress&>(added) = {.rendering = rendering,
                                   .protocol = protocol,
                                   .command = command_,
                                   .is_silent = is_silent_,
                                   .arguments = arguments_};
  return added;
}

void Pipeline::enqueue(Entry& added, node::Request&& request, size_t bytes) {
  const pb::StepList* const command = node::command_of(request);
  if (command != nullptr)
    bytes += static_cast<size_t>(command->steps_size()) * node::StepsRequest::kStepBytes;
  request_bytes_ += added.request_bytes = bytes;
  added.state = State::kReady;
  added.only_reads =
      command != nullptr
          ? node::only_reads(*command)
          : node::is_one_of<node::RecordRequest, node::ScanRequest, node::KeysRequest>(request);
  if (std::holds_alternative<node::TransactionRequest>(request)) {
    added.sort = Sort::kTransaction;
  } else if (node::chain_of(request) != nullptr) {
    added.sort = added.only_reads ? Sort::kRead : Sort::kWrite;
  } else {
    added.need = need_of(request, budget_);
    added.may_need_permit |= added.need.of != nullptr;
    if (std::holds_alternative<node::PublishRequest>(request)) added.sort = Sort::kPublish;
    if (std::holds_alternative<node::BlockingRequest>(request)) added.sort = Sort::kBlocking;
  }
  added.content.emplace<node::Request>(std::move(request));
}

// ---- How requests begin

void Pipeline::start() {
  if (running_ > 0 || empty() || entry(head_).state != State::kReady || burst_.refusal()) return;
  if (is_broken()) return give_up();
  if (std::exchange(waits_for_client_, !may_start(head_))) {
    timer_.restart();
    burst_.forget_deadline();
  }
  timer_.on_batch();
  is_blocked_ = entry(head_).sort == Sort::kBlocking;
  batch_.clear();
  for (uint32_t sequence = head_, until = end_of_batch(); sequence != until; ++sequence) {
    Entry& next = entry(sequence);
    if (next.state != State::kReady) continue;
    if (!may_start(sequence) || !has_permit(sequence)) break;
    next.state = State::kRunning;
    running_permit_bytes_ += next.permit.bytes();
    count_running(1);
    if (next.need.bytes == 0) gather_sharers(sequence, until);
    batch_.push_back(sequence);
  }
  for (const uint32_t sequence : batch_) submit(sequence, sequence != batch_.back());
}

// Reads hold no keys, so they go with writes only if they stand between them.
uint32_t Pipeline::end_of_batch() {
  const Sort sort = entry(head_).sort;
  uint32_t last = head_;
  for (uint32_t i = 1; sort < Sort::kAlone && i < std::min(count_, batch_max_); ++i) {
    const Entry& next = entry(head_ + i);
    if (next.state == State::kDone || (sort == Sort::kWrite && next.sort == Sort::kRead)) continue;
    if (next.sort != sort) break;
    last = head_ + i;
  }
  return last + 1;
}

// The next answer waits only for its own client, so every session goes on.
bool Pipeline::may_start(uint32_t sequence) {
  // A write adds little to the output, and its client may not read before it has sent all.
  const bool is_read = entry(sequence).may_need_permit;
  const size_t permitted = is_read ? output_permit_bytes_ + running_permit_bytes_ : 0;
  if (sequence == head_)
    return output_.size() + (is_read ? output_permit_bytes_ : 0) < pause_bytes();
  return !budget_.is_crowded() && answer_bytes() + permitted < pause_bytes();
}

bool Pipeline::has_permit(uint32_t sequence) {
  Entry& next = entry(sequence);
  if (next.permit.is_waiting()) return false;
  if (next.permit.bytes() >= next.need.bytes) return true;
  for (uint32_t earlier = head_; earlier != sequence; ++earlier) {
    const Entry& other = entry(earlier);
    if (other.state != State::kDone && other.may_need_permit && other.permit.bytes() == 0)
      return false;
  }
  return next.need.of->acquire(next.permit, next.need.bytes, session_id_, [this] {
    start();
    env_.on_permit();
  });
}

void Pipeline::gather_sharers(uint32_t sequence, uint32_t until) {
  Entry& first = entry(sequence);
  while (++sequence != until && !budget_.is_crowded()) {
    Entry& next = entry(sequence);
    // So no WATCH is among them, whose session looks for its own replies, and whose keys differ.
    if (next.state != State::kReady || next.rendering != first.rendering ||
        !may_share(std::get<node::Request>(first.content), std::get<node::Request>(next.content))) {
      return;
    }
    next.state = State::kRunning;
    ++first.sharers;
    count_running(1);
  }
}

void Pipeline::count_running(int requests) {
  running_ += static_cast<uint32_t>(requests);
  if (!is_blocked_) budget_.running += static_cast<size_t>(requests);
}

void Pipeline::submit(uint32_t sequence, bool has_next) {
  Entry& next = entry(sequence);
  const size_t bytes_max = std::max(limits_.first_answer_bytes, next.need.bytes);
  // Of writes, the last one counts.
  Entry& last = entry(sequence + next.sharers);
  auto& request = std::get<node::Request>(last.content);
  if (node::Chain* const chain = node::chain_of(request)) {
    chain->has_next = has_next;
    chain->deadline = burst_.deadline();
  }
  // A request whose value may be large is kept for a second try.
  if (auto* const get = std::get_if<node::RecordRequest>(&request)) {
    get->bytes_max = bytes_max;
    get->commands = 1 + next.sharers;
    return env_.submit(id_of(sequence), *get);
  }
  if (pb::StepList* const command = node::command_of(request); command && next.may_need_permit) {
    command->set_returned_bytes_max(bytes_max);
    return env_.submit(id_of(sequence), node::Request(request));
  }
  if (auto* const put = std::get_if<node::PutRequest>(&request)) put->commands = 1 + next.sharers;
  env_.submit(id_of(sequence), std::move(request));
  last.content = std::monostate();
}

// ---- How they end

void Pipeline::on_reply(node::RequestId id, node::Reply&& reply) {
  if (overflowed_) return;  // the connection is closed; running requests may still end
  assert(node::connection_of(id) == session_id_);
  auto sequence = static_cast<uint32_t>(id);
  assert(sequence - head_ < count_);
  Entry& running = entry(sequence);
  assert(running.state == State::kRunning);
  if (const auto* const large = std::get_if<node::LargeReply>(&reply)) {
    const uint32_t behind = sequence + 1 + running.sharers;
    put_back(sequence);
    if (large->is_paged) {
      meets_pages_ |= running.rendering == Rendering::kCall;
      for (; sequence != behind; ++sequence) {
        leave_to_node(sequence);
        node::chain_of(std::get<node::Request>(entry(sequence).content))->is_counted = true;
      }
    } else {
      wait_for_permit(sequence, large->bytes);
      if (running.rendering == Rendering::kCall && large->bytes > node::kQuickWorkMax &&
          has_work(std::get<node::RecordRequest>(std::get<node::Request>(running.content)))) {
        leave_to_node(sequence);
      }
    }
  } else if (const auto* const returned = std::get_if<node::ReturnedReply>(&reply);
             returned != nullptr && is_blocked_) {
    block_again(sequence, std::move(*returned->request));
  } else if (returned != nullptr) {
    // The Node's copy may have grown by the text of a script.
    auto& content = entry(sequence + running.sharers).content;
    if (std::holds_alternative<std::monostate>(content)) content = std::move(*returned->request);
    node::chain_of(std::get<node::Request>(content))->is_counted = true;
    has_put_back_ = true;
    put_back(sequence);
  } else {
    for (uint32_t left = running.sharers; left > 0; --left)
      complete(sequence++, node::Reply(reply));
    complete(sequence, std::move(reply));
  }
  go_on();
}

void Pipeline::skip(node::RequestId id) {
  const auto sequence = static_cast<uint32_t>(id);
  complete(sequence, node::StepsReply{});
  entry(sequence).content = std::string();
  go_on();
}

void Pipeline::go_on() {
  flush();
  if (running_ > 0) return;
  constexpr uint32_t kBatchMin = 16;
  const uint32_t twice = std::max(2 * std::exchange(batch_done_, 0), kBatchMin);
  batch_max_ = std::exchange(has_put_back_, false) ? twice : std::max(batch_max_, twice);
  start();
}

void Pipeline::put_back(uint32_t sequence) {
  const uint32_t sharers = std::exchange(entry(sequence).sharers, 0);
  count_running(-1 - static_cast<int>(sharers));
  running_permit_bytes_ -= entry(sequence).permit.bytes();
  for (uint32_t i = 0; i <= sharers; ++i) entry(sequence + i).state = State::kReady;
}

void Pipeline::wait_for_permit(uint32_t sequence, size_t bytes) {
  Entry& large = entry(sequence);
  // Twice as much if it has grown, or a value that keeps growing would never fit.
  bytes = std::max(bytes, std::min(2 * large.need.bytes, node::kValueBytesMax));
  large.need = {&budget_.for_answer(bytes), bytes};
  // Then later answers may have permits, which must not be held while this one waits.
  const bool has_grown = large.permit.bytes() != 0;
  for (uint32_t later = sequence; has_grown && later != end(); ++later) {
    Entry& other = entry(later);
    const size_t held = std::exchange(other.permit, {}).bytes();
    if (other.state == State::kRunning) running_permit_bytes_ -= held;
    if (other.state == State::kDone) done_permit_bytes_ -= held;
  }
}

void Pipeline::block_again(uint32_t sequence, node::Request&& request) {
  const size_t bytes = std::get<node::BlockingRequest>(request).reply_bytes;
  put_back(sequence);
  Entry& blocked = entry(sequence);
  blocked.content = std::move(request);
  if (bytes != 0) return wait_for_permit(sequence, bytes);
  blocked.need = {};
  blocked.permit = {};
}

void Pipeline::leave_to_node(uint32_t sequence) {
  Entry& large = entry(sequence);
  auto& request = std::get<node::Request>(large.content);
  const auto& get = std::get<node::RecordRequest>(request);
  if (large.rendering != Rendering::kCall) {
    request = steps_for_get(get, large.protocol, large.rendering == Rendering::kValueAndExpiry);
    return;
  }
  auto call = calls_.end();
  for (uint32_t later = sequence; later != end(); ++later) {
    if (entry(later).rendering == Rendering::kCall) --call;
  }
  waiting_bytes_ -= call->words.size();
  request = step_for_read(get, call->caller, std::move(call->words));
  calls_.erase(call);
  large.rendering = Rendering::kReply;
}

void Pipeline::complete(uint32_t sequence, node::Reply&& reply) {
  Entry& done = entry(sequence);
  done.state = State::kDone;
  count_running(-1);
  request_bytes_ -= done.request_bytes;
  waiting_bytes_ += bytes_of(reply);
  // A daemon answers INFO in any state, and the questions of a transaction end with it.
  if (done.rendering != Rendering::kVerbatim && done.rendering != Rendering::kQuestion)
    burst_.on_reply(reply, done.only_reads);
  done.content.emplace<node::Reply>(std::move(reply));
  if (done.permit.bytes() != 0) {
    running_permit_bytes_ -= done.permit.bytes();
    const size_t bytes = bytes_of(std::get<node::Reply>(done.content));
    done.permit.resize(bytes > node::kSmallBytesMax ? bytes : 0);
    done_permit_bytes_ += done.permit.bytes();
  }
  if (sequence == end() - 1) has_barrier_ = false;
  ++batch_done_;
}

void Pipeline::give_up() {
  const std::optional<node::Reply> loading = turns_client_away() ? burst_.refusal() : std::nullopt;
  burst_.keep_client();
  for (uint32_t sequence = head_; sequence != end(); ++sequence) {
    Entry& open = entry(sequence);
    if (open.state != State::kDone) {
      // Other keys of its command may have been written.
      const bool may_be_done = open.state == State::kRunning || is_part(open.rendering);
      open.content = may_be_done ? unknown_at_stop() : refused_at_stop();
      open.state = State::kDone;
      open.permit = {};
    }
    auto* const reply = std::get_if<node::Reply>(&open.content);
    if (loading && reply != nullptr && std::holds_alternative<node::ErrorReply>(*reply))
      *reply = *loading;
  }
  request_bytes_ = running_permit_bytes_ = 0;
  flush();
}

void Pipeline::leave_to(Leftovers& leftovers) {
  // Else a stall would not show where clients reset their connections at a timeout.
  if (running_ > 0 && !empty() && !is_broken()) count(entry(head_).command, {});
  leftovers.running = is_blocked_ ? 0 : running_;
  running_ = 0;
  bool is_running = false;  // it, or an earlier part of its command
  for (uint32_t sequence = head_; sequence != end(); ++sequence) {
    Entry& open = entry(sequence);
    is_running |= open.state == State::kRunning;
    if (open.state == State::kRunning) leftovers.permits.push_back(std::move(open.permit));
    if (is_running) leftovers.permits.push_back(std::move(open.command_permit));
    is_running &= is_part(open.rendering);
  }
}

size_t Pipeline::contended_bytes() const {
  const auto contended = [](const node::Permit& permit) {
    return permit.is_contended() ? permit.bytes() : 0;
  };
  size_t bytes = 0;
  for (const Entry& one : ring_) bytes += contended(one.permit) + contended(one.command_permit);
  for (const node::Permit& permit : output_permits_) bytes += contended(permit);
  return bytes;
}

void Pipeline::trim() {
  if (count_ > 0) return;
  std::vector<Entry>().swap(ring_);
  batch_ = {};
}

}  // namespace torc::resp
