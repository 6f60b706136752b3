#include "daemon/node/coordinator/run.h"

#include <algorithm>
#include <utility>

#include "daemon/node/coordinator/draft.h"
#include "daemon/node/coordinator/long_run.h"
#include "daemon/node/coordinator/notifications.h"
#include "daemon/node/coordinator/run_transactions.h"

namespace torc::node {
namespace {

using Need = Run::Need;

bool publishes(const Outcome& outcome) {
  const auto* const done = std::get_if<StepsReply>(&*outcome.reply);
  return done != nullptr && done->outcome.publications_size() > 0;
}

// Runs plain reads. Each has a row of its own, and moves the record into its reply, so the run can
// be repeated only if it is void.
void run_gets(std::span<const Command> commands, Run& run) {
  for (const KeyRun& key : run.keys) {
    if (!key.knows_time && key.base.view().expires_at() > key.past_ms) run.need = Need::kTime;
  }
  for (size_t i = 0; i < commands.size() && run.need == Need::kNothing; ++i) {
    KeyRun& key = run.keys[commands[i].row];
    Outcome outcome = read_outcome(*commands[i].as<RecordRequest>(), std::move(key.base), key, run);
    // A read behind an obstructed one returns to its session too. If its value is large, it still
    // reports the size, which the session needs in any case.
    const bool is_stopped = i > 0 && run.outcomes.back().is_obstructed() && !outcome.is_large();
    run.outcomes.push_back(is_stopped ? Outcome() : std::move(outcome));
  }
}

void run_on_single_keys(std::span<const Command> commands, std::span<Draft> drafts,
                        const Effort& effort, Run& run) {
  bool is_stopped = false;  // The rest of a pipeline is not run once this is set.
  for (const Command& command : commands) {
    Draft& draft = drafts[command.row];
    if (run.need != Need::kNothing) return;
    if (run.may_stop_early && !run.outcomes.empty() &&
        (effort.has_done_enough() || draft.is_behind())) {
      break;
    }
    is_stopped &= command.place != 0;
    Outcome& outcome = run.outcomes.emplace_back(is_stopped ? Outcome() : draft.run(command));
    outcome.needs_keys &= command.place == 0;
    // A pipeline on several keys stops behind a command that publishes, since messages leave when
    // their key is stored, and keys are stored in any order.
    is_stopped = outcome.is_obstructed() || (drafts.size() > 1 && publishes(outcome));
  }
  for (Draft& draft : drafts) draft.finish();
}

}  // namespace

ErrorReply too_large_error(const std::string& verb, size_t bytes_max) {
  return {ErrorReply::kTooBig, "the transaction would " + verb + " more than " +
                                   std::to_string(bytes_max >> 20) + " MiB of values"};
}

void Run::take_one_time(std::optional<uint64_t> now_ms) {
  const auto has_expired = [this](const KeyRun& key) {
    const uint64_t end = key.base.view().expires_at();
    return end > past_ms && end <= key.past_ms;
  };
  if (!knows_time || std::ranges::any_of(keys, has_expired)) {
    past_ms = now_ms.value_or(0);
    knows_time = now_ms.has_value();
    for (const KeyRun& key : keys) {
      past_ms = std::max(past_ms, key.past_ms);
      knows_time |= key.knows_time;
    }
  }
  // A read keeps its own time: it has judged each expiry by the time at which it began, and cannot
  // store an expiry.
  for (KeyRun& key : keys) {
    if (!key.ballot) continue;
    key.past_ms = past_ms;
    key.knows_time = knows_time;
  }
}

void Run::discard() {
  need = Need::kThread;
  error.reset();
  trial.reset();
  outcomes.clear();
  for (KeyRun& key : keys) std::string().swap(key.record);
}

size_t Run::read_bytes() const {
  size_t bytes = 0;
  for (const KeyRun& key : keys) bytes += key.base.record.size();
  return bytes;
}

void Run::run(std::span<const Command> commands, PageSet& pages, bool may_take_long,
              LongRun* waiter) {
  need = Need::kNothing;
  outcomes.clear();
  outcomes.reserve(commands.size());
  error.reset();
  notified.events.clear();
  // An expiry is notified only by a command: the event needs an outcome to carry it, and an entry
  // in the key's log so that it is made only once.
  notifies_expiry =
      notified.classes != 0 && !commands.empty() && commands.front().as<HealRequest>() == nullptr;
  const bool are_transactions = !commands.empty() && commands.front().transaction() != nullptr;
  if (are_transactions && !may_take_long && needs_thread(commands, *this)) {
    need = Need::kThread;
    return;
  }
  if (are_transactions && waiter != nullptr) {
    waiter->footprint.read_bytes = read_bytes();
    if (!waiter->await_room(0)) return;  // The run has been dropped.
  }
  const auto is_get = [](const Command& command) { return command.as<RecordRequest>() != nullptr; };
  if (!are_transactions && !keys.front().ballot && std::ranges::all_of(commands, is_get)) {
    run_gets(commands, *this);
    if ((notified.classes & kMissEvents) != 0 && need == Need::kNothing)
      attach_notifications(commands, *this);
    return;
  }
  Effort effort{pages, may_take_long, waiter};
  std::vector<Draft> drafts;
  drafts.reserve(keys.size());
  for (KeyRun& key : keys) drafts.emplace_back(key, effort, *this);
  are_transactions ? run_transactions(commands, drafts, effort, *this)
                   : run_on_single_keys(commands, drafts, effort, *this);
  // The lack of pages is noted only now, so that all commands have named the pages that they lack.
  if (pages.lacks() && need == Need::kNothing && !error) need = Need::kPages;
  if (notified.classes != 0 && need == Need::kNothing && !error)
    attach_notifications(commands, *this);
}

}  // namespace torc::node
