#include "daemon/node/coordinator/execution.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "daemon/node/coordinator/long_run.h"
#include "daemon/node/values/steps.h"

namespace torc::node {
namespace {

// A run needs no permit for up to so many bytes.
constexpr size_t kFreeBytes = 256 << 10;
// A script may use so many bytes without a permit for them while it is in its first turn or has a
// place, since only a few scripts are in either state at a time.
constexpr size_t kSmallScriptBytes = 4 << 20;
// A script takes a permit of this size for its first turn, which keeps such turns few. Otherwise
// all scripts of a crowd would have their first turn, and keep its memory, before the first one
// that finds no place is dropped.
constexpr size_t kFirstTurnBytes = 1 << 20;
// More pages than this are not cached at once, since they would displace what other commands need.
constexpr size_t kCachedPagesMax = 2048;
constexpr size_t kCopiedBytesAtOnce = 4 << 20;
// Only pages of large elements that are each named on their own can get past the other limits and
// reach this one.
constexpr size_t kFetchedBytesMax = kRangeBytesMax + (64 << 20);
// Work that has moved so many bytes of pages counts as large, and its deadline is extended.
constexpr size_t kLargeWorkBytes = 1 << 20;
// Work also counts as large after so many waits for a page or a record, or after a job that has
// taken kLongJobTime.
constexpr size_t kQuickFetchesMax = 128;
constexpr Duration kLongJobTime = std::chrono::seconds(1);
// After so many void runs, a run moves to another thread, where it can wait for pages.
constexpr uint32_t kVoidRunsMax = 8;
// A run may wait this long for records and answers. The wait needs a limit of its own, since the
// run keeps its locks meanwhile, and uses none of a script's time.
constexpr std::chrono::seconds kWaitingTimeMax{30};

// Only intents count here, since the record of a write on a single key has a permit of its own.
bool has_large_intents(const Run& run) {
  size_t bytes = 0;
  for (const KeyRun& key : run.keys) bytes += key.is_intent ? key.record.size() : 0;
  return bytes > kFreeBytes;
}

}  // namespace

Duration run_timed(Env& env, Run& run, std::span<const Command> commands, PageSet& pages) {
  const Instant began = env.read_stopwatch();
  run.run(commands, pages, false);
  return env.read_stopwatch() - began;
}

Execution::~Execution() {
  Runtime& runtime = context_.runtime;
  runtime.jobs.cancel(job_);
  if (long_run_ == nullptr) return;
  // The run is dropped on another thread, since it may have much to free. The job is started from a
  // timer and not from here, since the Node may be shutting down.
  runtime.inner.at(runtime.now.at, [&runtime, run = long_run_, has_script = has_script_] {
    runtime.jobs.run(has_script, [run] { run->drop(); }, [](bool) {});
  });
}

Task<Execution::End> Execution::go() {
  has_script_ = std::ranges::any_of(commands_, [](const Command& command) {
    return command.steps() != nullptr && has_script(*command.steps());
  });
  co_await run_until_complete();
  if (end_ == End::kOversized) {
    co_await queue_as_oversized();
    co_await run_until_complete();
  }
  if (end_ != End::kDone || run_.need != Run::Need::kNothing || run_.error) co_return end_;
  is_storing_ = true;
  Pages changed = pages_.take_changes();
  const bool caches = changed.size() <= kCachedPagesMax;
  co_await store(std::move(changed), caches, run_.admission != Admission::kAll);
  // Trees are copied after the other stores, since a checkpoint of this run may have made pages of
  // the source.
  for (PageSet::TreeCopy& tree : pages_.take_copies()) co_await copy(std::move(tree));
  if (end_ == End::kDone && has_large_intents(run_)) run_.memory = std::move(memory_);
  co_return end_;
}

Task<> Execution::run_until_complete() {
  bool takes_long = false;
  for (uint32_t void_runs = 1;
       end_ == End::kDone && (run_.need == Run::Need::kThread || run_.need == Run::Need::kPages);
       ++void_runs) {
    const bool may_repeat = void_runs < kVoidRunsMax || !may_wait(commands_);
    takes_long |= run_.need == Run::Need::kThread || !may_repeat;
    co_await fetch_wanted(pages_);
    if (end_ != End::kDone) break;
    pages_.prepare(context_.runtime.env.random());
    if (takes_long) {
      co_await run_on_thread(may_repeat);
    } else {
      running_time_ += run_timed(context_.runtime.env, run_, commands_, pages_);
    }
  }
  place_ = {};
  if (end_ != End::kDone || run_.need != Run::Need::kNothing || run_.error || !has_script_)
    co_return;
  // A small script has run without a permit, and now needs one for the pages that it has made. It
  // must not wait for the permit with all these in memory, so it begins again if there is no room.
  const size_t page_bytes = pages_.changed_bytes();
  const Semaphore& shared = semaphore_for(page_bytes);
  if (page_bytes > room_bytes() && page_bytes <= shared.limit() &&
      !shared.has_room(page_bytes, connection_)) {
    end_ = End::kBusy;
    co_return;
  }
  co_await reserve(page_bytes);
}

// The wait can take seconds for each run that is ahead. If the run kept its permit or its script's
// place, it would block smaller work for all that time.
Task<> Execution::queue_as_oversized() {
  end_ = End::kDone;
  if (long_run_ != nullptr) {
    co_await run_job(&LongRun::drop);
    if (end_ != End::kDone) co_return;
    run_ = std::move(long_run_->run);
    long_run_.reset();
  }
  run_.discard();
  pages_ = PageSet(context_.page_cache.get(), run_.own);
  memory_ = {};
  co_await await_memory(SIZE_MAX);
}

Instant Execution::extended_until() const {
  const bool is_running = job_ != 0 && long_run_->has_begun;
  if (moved_bytes_ < kLargeWorkBytes && !is_running) return {};
  // These waits count as progress, since each of them ends: a run by its limits, a question by its
  // own deadline, and the wait for a permit when other work ends.
  const bool is_going_on =
      job_ != 0 || awaits_answer_ || memory_.is_waiting() || place_.is_waiting();
  return (is_going_on ? context_.runtime.now.at : moved_at_) +
         request_timeout(*context_.cluster.view);
}

Duration Execution::take_running_time() {
  const Instant now = context_.runtime.now.at;
  if (working_since_ != kNever) running_time_ += now - std::exchange(working_since_, now);
  return std::exchange(running_time_, {});
}

Task<> Execution::await_own_work() {
  working_since_ = context_.runtime.now.at;
  co_await signal_;
  running_time_ += context_.runtime.now.at - std::exchange(working_since_, kNever);
}

// ---- A long run

Task<> Execution::run_on_thread(bool may_repeat) {
  using Wish = LongRun::Wish;
  const Semaphore& places = context_.runtime.permits.scripts;
  if (lacks_place()) {
    // The records that the void run has made are freed before the wait.
    for (KeyRun& key : run_.keys) std::string().swap(key.record);
    co_await reserve(kFirstTurnBytes);
    if (end_ != End::kDone) co_return;
  }
  pages_.share(context_.page_cache);
  long_run_ = std::make_shared<LongRun>(commands_, std::move(run_), std::move(pages_));
  long_run_->room_bytes = std::max(room_bytes(), has_script_ ? kSmallScriptBytes : 0);
  co_await run_job(&LongRun::resume);
  while (end_ == End::kDone && long_run_->wish != Wish::kNothing) {
    // A script's first turn needs no place, so a short script never waits for long ones to end.
    if (lacks_place()) {
      const bool must_begin_again = !places.has_room(1, connection_);
      const bool needs_place = !must_begin_again || !may_repeat || long_run_->wish != Wish::kPages;
      if (must_begin_again) co_await run_job(&LongRun::drop);
      // The script waits for its place without a permit, so it must give up its pages.
      if (must_begin_again && needs_place && end_ == End::kDone)
        long_run_->pages = PageSet(context_.page_cache.get(), long_run_->run.own);
      if (needs_place && end_ == End::kDone) co_await take_place();
      if (must_begin_again) break;
    }
    co_await fulfil_wish();
    long_run_->room_bytes = room_bytes();
    if (end_ == End::kDone) co_await run_job(&LongRun::resume);
  }
  if (end_ != End::kDone) co_return;
  run_ = std::move(long_run_->run);
  pages_ = std::move(long_run_->pages);
  long_run_.reset();
}

Task<> Execution::run_job(void (LongRun::*function)()) {
  const Instant began = context_.runtime.now.at;
  job_ = context_.runtime.jobs.run(
      has_script_, [run = long_run_, function] { (*run.*function)(); },
      [this, began](bool has_run) {
        job_ = 0;
        if (!has_run) end_ = End::kBusy;
        note_progress(context_.runtime.now.at - began > kLongJobTime ? kLargeWorkBytes : 0);
        signal_.raise();
      });
  while (job_ != 0) co_await await_own_work();
}

Task<> Execution::fulfil_wish() {
  using Wish = LongRun::Wish;
  const Wish wish = long_run_->wish;
  const bool is_fetch = wish == Wish::kPages || wish == Wish::kRecord;
  note_progress(is_fetch ? kLargeWorkBytes / kQuickFetchesMax : kLargeWorkBytes);
  if (wish == Wish::kPages) co_await fetch_wanted(long_run_->pages);
  if (wish == Wish::kRecord) co_await read_guess();
  if (wish == Wish::kAnswer) co_await answer_question();
  if (wish == Wish::kReceivers)
    long_run_->receivers = context_.count_receivers(*long_run_->publication);
  if (wish != Wish::kRoom) co_return;
  // The permit is doubled as far as its semaphore allows, so that a growing run pauses only a few
  // times.
  const size_t bytes = long_run_->pages.bytes() + long_run_->wanted_bytes;
  co_await reserve(std::max(bytes, std::min(2 * bytes, semaphore_for(bytes).limit())));
}

// The one oversized run needs no script's place, so it never has to give up its memory to wait for
// one.
bool Execution::lacks_place() const {
  return has_script_ && place_.bytes() == 0 && !memory_.is_oversized();
}

Task<> Execution::take_place() {
  Semaphore& places = context_.runtime.permits.scripts;
  const bool has_place = places.acquire(place_, 1, connection_, [this] { signal_.raise(); });
  // A place covers the memory of a small script, so its permit can go to commands. A script that
  // has to wait gives up its permit too, since the script that has the place may need that memory.
  if (!has_place || memory_.bytes() <= kSmallScriptBytes) memory_ = {};
  if (has_place) co_return;
  note_progress(kLargeWorkBytes);
  while (place_.is_waiting()) co_await await_own_work();
  note_progress(0);
}

bool Execution::may_wait_longer() {
  if (long_run_->run.waiting_time <= kWaitingTimeMax) return true;
  fail({ErrorReply::kTooBig,
        "its calls of KEYS, SCAN and their kin, and its reads of undeclared keys, take more than " +
            std::to_string(kWaitingTimeMax.count()) + " s, and nothing is written"});
  return false;
}

// Reads the record of a key that a script has not named. The read waits for no lock, since the
// batch later checks the guess under its own lock.
Task<> Execution::read_guess() {
  if (!may_wait_longer()) co_return;
  const Instant began = context_.runtime.now.at;
  Rounds rounds(context_);
  rounds.rows.emplace_back(context_.links, long_run_->key).payer = Row::Payer::kNobody;
  long_run_->record.clear();
  const auto judge = [&](Row& row, News news) {
    if (news == News::kFailed) return fail(rounds, *row.error);
    if (news != News::kEnough) return rounds.close(row);
    const Copy& copy = row.copies.newest(row.round.compared());
    if (!copy.is_whole()) return rounds.fetch(row, copy);
    long_run_->record = copy.record;
    rounds.close(row);
  };
  co_await rounds.each([&](Row& row) { rounds.ask(row); }, judge);
  long_run_->run.waiting_time += context_.runtime.now.at - began;
}

Task<> Execution::answer_question() {
  // The cluster's answer would lack the writes of the batch's earlier commands. This error splits
  // the batch, and each command then runs alone.
  if (!long_run_->run.outcomes.empty())
    co_return fail({ErrorReply::kUnavailable, "nothing has happened: it has to run alone"});
  if (!may_wait_longer()) co_return;
  Runtime& runtime = context_.runtime;
  const Instant began = runtime.now.at;
  Reply& answer = long_run_->run.answers.back().reply;
  const auto self = std::make_shared<Execution*>(this);
  runtime.inner.ask(std::move(long_run_->question), {},
                    [waiting = std::weak_ptr(self), &answer](Reply& reply) {
                      const auto execution = waiting.lock();
                      if (execution == nullptr) return;
                      answer = std::move(reply);
                      (*execution)->awaits_answer_ = false;
                      (*execution)->note_progress(0);
                      (*execution)->signal_.raise();
                    });
  for (awaits_answer_ = true; awaits_answer_;) co_await signal_;
  long_run_->run.waiting_time += runtime.now.at - began;
  if (const auto* const error = std::get_if<ErrorReply>(&answer)) fail(*error);
}

// ---- Memory

Task<> Execution::reserve(size_t bytes) {
  Runtime& runtime = context_.runtime;
  if (bytes <= room_bytes()) co_return;
  if (bytes > runtime.config.run_bytes_max) {
    co_return fail({ErrorReply::kTooBig, "it needs more than " +
                                             std::to_string(runtime.config.run_bytes_max >> 20) +
                                             " MiB of memory, and nothing is written"});
  }
  if (bytes > semaphore_for(bytes).limit() && !is_storing_ &&
      !runtime.permits.oversized_runs.has_room(1, connection_)) {
    end_ = End::kOversized;
    co_return;
  }
  co_await await_memory(bytes);
}

Task<> Execution::await_memory(size_t bytes) {
  while (!memory_.acquire(context_.runtime.permits, semaphore_for(bytes), bytes, connection_,
                          [this] { signal_.raise(); })) {
    note_progress(kLargeWorkBytes);
    while (memory_.is_waiting()) co_await await_own_work();
    note_progress(0);
  }
}

// A large script may keep its permit for seconds, so it uses a semaphore that commands do not wait
// for.
Semaphore& Execution::semaphore_for(size_t bytes) const {
  Permits& permits = context_.runtime.permits;
  return has_script_ && bytes > kSmallScriptBytes ? permits.script_runs : permits.runs;
}

size_t Execution::room_bytes() const {
  return std::max(place_.bytes() != 0 ? kSmallScriptBytes : kFreeBytes,
                  std::min(memory_.bytes(), context_.runtime.config.run_bytes_max));
}

size_t Execution::other_bytes() const {
  return long_run_ != nullptr ? long_run_->footprint.bytes() : 0;
}

// ---- Pages

Task<> Execution::fetch_wanted(PageSet& set) {
  Pages wanted = set.take_wanted();
  co_await fetch(wanted, set.bytes(), wanted.size() * context_.runtime.config.tree.page_bytes,
                 wanted.size() <= kCachedPagesMax);
  if (end_ != End::kDone) co_return;
  for (PageSet::Page& page : wanted) set.add(page.id, std::move(page.bytes));
}

Task<> Execution::copy(PageSet::TreeCopy tree) {
  while (end_ == End::kDone && !tree.walk.is_damaged() && !tree.walk.is_done()) {
    const auto next = tree.walk.next(kCopiedBytesAtOnce);
    Pages pages;
    for (const storage::PageId& id : next.pages) pages.push_back({tree.from, id});
    // The permit is given up between two steps, so that other runs get a turn.
    if (!has_large_intents(run_)) memory_ = {};
    pages_ = PageSet();
    co_await fetch(pages, 0, next.bytes, false);
    if (end_ != End::kDone) co_return;
    for (PageSet::Page& page : pages) {
      tree.walk.visit(*page.bytes);
      page.key = tree.to;
      page.id.generation = tree.generation;
    }
    co_await store(std::move(pages), false, false);
  }
  if (!tree.walk.is_damaged()) co_return;
  run_.error = {ErrorReply::kError, storage::tree::kDamagedWords};
  end_ = End::kFailed;
}

Task<> Execution::fetch(Pages& pages, size_t earlier_bytes, size_t likely_bytes, bool caches) {
  if (pages.empty()) co_return;
  co_await reserve(other_bytes() + earlier_bytes + likely_bytes);
  for (PageSet::Page& page : pages) {
    page.bytes = context_.page_cache->find(page.id);
    note_progress(page.bytes != nullptr ? page.bytes->size() : 0);
  }
  const auto lacks = [&] {
    return end_ == End::kDone && std::ranges::contains(pages, nullptr, &PageSet::Page::bytes);
  };
  // The nearest owner is likely to have a page, and some owner of any majority is sure to.
  for (const Level level : {Level{Level::kOne}, Level{}}) {
    while (lacks()) {
      const size_t needed_bytes = co_await read(pages, earlier_bytes, level, caches);
      if (needed_bytes == 0 || end_ != End::kDone) break;
      co_await reserve(needed_bytes);
    }
  }
  if (lacks()) end_ = End::kOvertaken;
}

// An owner first sends only the head of a large page, so the page's size is known before it is
// fetched.
Task<size_t> Execution::read(Pages& pages, size_t earlier_bytes, Level level, bool caches) {
  Rounds rounds(context_);
  rounds.terms = {.level = level, .needs_majority = false};
  add_rows(rounds, pages);
  size_t page_bytes = earlier_bytes;
  for (const PageSet::Page& page : pages) page_bytes += page.bytes ? page.bytes->size() : 0;
  std::vector<size_t> counted_bytes(pages.size());
  size_t needed_bytes = 0;
  const auto begin = [&](Row& row) {
    row.payer = Row::Payer::kNobody;
    if (pages[rounds.index_of(row)].bytes == nullptr) rounds.ask(row);
  };
  co_await rounds.each(begin, [&](Row& row, News news) {
    if (news == News::kFailed) return fail(rounds, *row.error);
    if (news != News::kEnough) return rounds.close(row);
    const Copy& copy = row.copies.newest(row.round.compared());
    page_bytes += copy.bytes - std::exchange(counted_bytes[rounds.index_of(row)], copy.bytes);
    if (page_bytes > kFetchedBytesMax) {
      return fail(rounds, {ErrorReply::kTooBig, "it would read more than " +
                                                    std::to_string(kFetchedBytesMax >> 20) +
                                                    " MiB of elements: name fewer at once"});
    }
    if (!copy.is_whole()) {
      if (other_bytes() + page_bytes <= room_bytes()) return rounds.fetch(row, copy);
      needed_bytes = other_bytes() + page_bytes;
      return rounds.close(row);
    }
    PageSet::Page& page = pages[rounds.index_of(row)];
    page.bytes = page_in(copy.record, page.id);
    if (page.bytes != nullptr) {
      if (caches) context_.page_cache->add(page.id, page.bytes);
      note_progress(page.bytes->size());
    }
    row.copies.clear();
    rounds.close(row);
  });
  co_return needed_bytes == 0 ? 0 : std::max(needed_bytes, other_bytes() + page_bytes);
}

// Pages are stored under the ballot of their root, which is above the ballots of all earlier
// checkpoints.
Task<> Execution::store(Pages pages, bool caches, bool may_use_reserve) {
  Rounds rounds(context_);
  rounds.terms.may_use_reserve = may_use_reserve;
  add_rows(rounds, pages);
  auto root = run_.keys.begin();
  const auto begin = [&](Row& row) {
    const PageSet::Page& page = pages[rounds.index_of(row)];
    // The pages come in the order of their keys, in a few passes, so the search goes on from the
    // last root.
    while (root->name != page.key) {
      if (++root == run_.keys.end()) root = run_.keys.begin();
    }
    storage::RecordView record{.version = root->ballot, .tombstone = !page.bytes};
    if (page.bytes != nullptr) record.value = *page.bytes;
    if (page.bytes != nullptr && caches) context_.page_cache->add(page.id, page.bytes);
    note_progress(record.value.size());
    rounds.store(row, {.alive_until = 0, .verb = Verb::kWeak}, storage::encode(record));
    if (!context_.runtime.keeps(Rule::kPagesFirst)) rounds.close(row);
  };
  co_await rounds.each(begin, [&](Row& row, News news) {
    if (news == News::kFailed) return fail(rounds, *row.error);
    note_progress(0);
    rounds.close(row);
    if (news == News::kEnough) return;
    end_ = End::kOvertaken;
    rounds.truncate(0);
  });
}

void Execution::add_rows(Rounds& rounds, const Pages& pages) const {
  rounds.rows.reserve(pages.size());
  for (const PageSet::Page& page : pages)
    rounds.rows.emplace_back(context_.links,
                             key_of_page(*context_.cluster.view, page.key, page.id));
}

void Execution::note_progress(size_t bytes) {
  moved_bytes_ += bytes;
  moved_at_ = context_.runtime.now.at;
}

void Execution::fail(ErrorReply error) {
  run_.error = as_refusal(std::move(error));
  end_ = End::kFailed;
}

void Execution::fail(Rounds& rounds, ErrorReply error) {
  fail(std::move(error));
  rounds.truncate(0);
}

}  // namespace torc::node
