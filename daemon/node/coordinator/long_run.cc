#include "daemon/node/coordinator/long_run.h"

#include <algorithm>
#include <utility>

#include "daemon/node/values/steps.h"

namespace torc::node {
namespace {

// Calls the function, and keeps its time from counting against a script's limit.
template <typename Function>
void while_waiting(Waiter& waiter, Function function) {
  const uint64_t began = thread_time_ns != nullptr ? thread_time_ns() : 0;
  function();
  if (thread_time_ns != nullptr) waiter.waited_ns += thread_time_ns() - began;
}

}  // namespace

LongRun::LongRun(std::span<const Command> all_commands, Run first, PageSet first_pages)
    : commands(all_commands.begin(), all_commands.end()),
      run(std::move(first)),
      pages(std::move(first_pages)) {}

void LongRun::resume() {
  if (!fiber_.is_paused()) {
    questions_ = wanted_bytes = 0;
    footprint = {};
  }
  wish = Wish::kNothing;
  has_begun = true;
  fiber_.resume();
}

void LongRun::drop() {
  if (!fiber_.is_paused()) return;
  is_dropped_ = true;
  resume();
  is_dropped_ = false;
  run.discard();
}

bool LongRun::await(Wish wanted) {
  if (is_dropped_) return false;
  wish = wanted;
  while_waiting(*this, [this] { fiber_.pause(); });
  return !is_dropped_;
}

bool LongRun::await_pages() {
  return may_wait(commands) && pages.lacks() && !pages.has_used_too_many() && await(Wish::kPages);
}

void LongRun::await_each_page(bool awaits) {
  pages.await_each(awaits ? this : nullptr);
}

bool LongRun::await_room(size_t more_bytes) {
  wanted_bytes = footprint.bytes() + more_bytes;
  return pages.bytes() + wanted_bytes <= room_bytes || await(Wish::kRoom);
}

int64_t LongRun::await_receivers(const pb::Publication& asked) {
  constexpr size_t kKnownMax = 1024;
  std::pair channel(asked.is_sharded(), asked.channel());
  if (const auto known = known_receivers_.find(channel); known != known_receivers_.end())
    return known->second;
  publication = &asked;
  if (!await(Wish::kReceivers)) return 0;
  if (known_receivers_.size() < kKnownMax) known_receivers_.emplace(std::move(channel), receivers);
  return receivers;
}

const Reply* LongRun::await_answer(std::string_view words, Request asked) {
  // A repeated run gets the same answers as before. With other answers it could take another path
  // each time, and might never have all its keys.
  if (questions_ == run.answers.size() || run.answers[questions_].words != words) {
    run.answers.resize(questions_);
    question = std::move(asked);
    run.answers.emplace_back(std::string(words));
    if (!await(Wish::kAnswer)) {
      run.answers.pop_back();
      return nullptr;
    }
  }
  return &run.answers[questions_++].reply;
}

std::string LongRun::await_record(std::string_view name, bool may_be_own, bool may_ask) {
  // Only reading a record tells its size. A record for which the run has no permit is freed, and
  // read again once the run has one.
  for (;;) {
    std::string found = find_record(name, may_be_own, may_ask);
    const size_t bytes = Footprint::kCopiesOfReadValue * found.size();
    if (pages.bytes() + footprint.bytes() + bytes <= room_bytes) {
      footprint.read_bytes += found.size();
      return found;
    }
    std::string().swap(found);
    if (!await_room(bytes)) return {};
  }
}

std::string LongRun::find_record(std::string_view name, bool may_be_own, bool may_ask) {
  std::optional<std::string> own;
  if (may_be_own && !is_dropped_) while_waiting(*this, [&] { own = run.own.record(name, true); });
  if (own) return *std::move(own);
  key = name;
  return may_ask && await(Wish::kRecord) ? std::move(record) : std::string();
}

bool may_wait(std::span<const Command> commands) {
  const pb::StepList* const first = commands.empty() ? nullptr : commands.front().steps();
  return commands.size() > 1 ||
         (first != nullptr && (first->steps_size() > 1 || has_script(*first)));
}

}  // namespace torc::node
