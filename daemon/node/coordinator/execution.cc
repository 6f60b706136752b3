#include "daemon/node/coordinator/execution.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "daemon/node/values/steps.h"
#include "storage/placed_keys.h"

namespace torc::node {
namespace {

// So many bytes of pages need no permit.
constexpr size_t kFreePageBytes = 256 << 10;
// More at once would displace what other commands need from the cache.
constexpr size_t kCachedPagesMax = 2048;
constexpr size_t kCopiedBytesAtOnce = 4 << 20;
// From so many bytes of pages on, work is large.
constexpr size_t kLargeWorkBytes = 1 << 20;
// Only pages of large elements, each named on its own, get beyond the other limits.
constexpr size_t kFetchedBytesMax = kRangeBytesMax + (64 << 20);

}  // namespace

Task<Execution::End> Execution::go() {
  bool takes_long = false;
  while (end_ == End::kDone &&
         (run_.need == Run::Need::kThread || run_.need == Run::Need::kPages)) {
    takes_long |= run_.need == Run::Need::kThread;
    Pages wanted = pages_.take_wanted();
    co_await fetch(wanted, pages_.bytes() + wanted.size() * run_.limits.page_bytes,
                   wanted.size() <= kCachedPagesMax);
    if (end_ != End::kDone) break;
    for (PageSet::Page& page : wanted) pages_.add(page.id, std::move(page.bytes));
    pages_.prepare(context_.runtime.env.random());
    if (takes_long) {
      co_await run_on_thread();
    } else {
      run_.run(commands_, pages_, false);
    }
  }
  if (end_ != End::kDone || run_.need != Run::Need::kNothing || run_.error) co_return end_;
  Pages changed = pages_.take_changes();
  const bool caches = changed.size() <= kCachedPagesMax;
  co_await store(std::move(changed), caches);
  // Behind the other stores, since a checkpoint of this run may have made pages of the source.
  for (PageSet::TreeCopy& tree : pages_.take_copies()) co_await copy(std::move(tree));
  co_return end_;
}

Instant Execution::extended_until() const {
  if (moved_bytes_ < kLargeWorkBytes) return {};
  // A run ends by its limit of work, and a permit comes when other work has ended.
  const bool is_going_on = job_ != 0 || permit_.is_waiting();
  return (is_going_on ? context_.runtime.now.at : moved_at_) +
         request_timeout(*context_.cluster.view);
}

Task<> Execution::run_on_thread() {
  struct Job {
    std::vector<Command> commands;
    Run run;
    PageSet pages;
  };
  pages_.share(context_.page_cache);
  const auto job = std::make_shared<Job>(std::vector(commands_.begin(), commands_.end()),
                                         std::move(run_), std::move(pages_));
  const bool runs_script = std::ranges::any_of(commands_, [](const Command& command) {
    return command.steps() != nullptr && has_script(*command.steps());
  });
  job_ = context_.runtime.jobs.run(
      runs_script, [job] { job->run.run(job->commands, job->pages, true); },
      [this](bool has_run) {
        job_ = 0;
        if (!has_run) end_ = End::kBusy;
        signal_.raise();
      });
  while (job_ != 0) co_await signal_;
  run_ = std::move(job->run);
  pages_ = std::move(job->pages);
  note_progress(0);
}

Task<> Execution::copy(PageSet::TreeCopy tree) {
  while (end_ == End::kDone && !tree.walk.is_damaged() && !tree.walk.is_done()) {
    const auto next = tree.walk.next(kCopiedBytesAtOnce);
    Pages pages;
    for (const storage::PageId& id : next.pages) pages.push_back({tree.from, id});
    permit_ = {};  // others have a turn in between
    pages_ = PageSet();
    co_await fetch(pages, next.bytes, false);
    if (end_ != End::kDone) co_return;
    for (PageSet::Page& page : pages) {
      tree.walk.visit(*page.bytes);
      page.key = tree.to;
      page.id.generation = tree.generation;
    }
    co_await store(std::move(pages), false);
  }
  if (!tree.walk.is_damaged()) co_return;
  run_.error = {ErrorReply::kError, storage::tree::kDamagedWords};
  end_ = End::kFailed;
}

Task<> Execution::fetch(Pages& pages, size_t bytes, bool caches) {
  if (bytes > std::max(kFreePageBytes, permit_.bytes())) {
    context_.runtime.permits.pages.acquire(permit_, bytes, connection_,
                                           [this] { signal_.raise(); });
    while (permit_.is_waiting()) co_await signal_;
  }
  fetched_bytes_ = 0;
  for (PageSet::Page& page : pages) {
    page.bytes = context_.page_cache->find(page.id);
    note_progress(page.bytes != nullptr ? page.bytes->size() : 0);
  }
  // Any owner may have a page, and one of a majority has.
  const auto lacks = [&] { return std::ranges::contains(pages, nullptr, &PageSet::Page::bytes); };
  if (lacks()) co_await read(pages, {Level::kOne}, caches);
  if (lacks() && end_ == End::kDone) co_await read(pages, {}, caches);
  if (lacks() && end_ == End::kDone) end_ = End::kOvertaken;
}

Task<> Execution::read(Pages& pages, Level level, bool caches) {
  Rounds rounds(context_);
  rounds.terms = {.level = level, .needs_majority = false};
  add_rows(rounds, pages);
  const auto begin = [&](Row& row) {
    row.payer = Row::Payer::kNobody;
    if (pages[rounds.index_of(row)].bytes == nullptr) rounds.ask(row);
  };
  co_await rounds.each(begin, [&](Row& row, News news) {
    if (news == News::kFailed) return fail(rounds, *row.error);
    if (news != News::kEnough) return rounds.close(row);
    const Copy& copy = row.copies.newest(row.round.compared());
    if (!copy.is_whole()) return rounds.fetch(row, copy);
    PageSet::Page& page = pages[rounds.index_of(row)];
    const storage::RecordView record = copy.view();
    if (is_key(record) && storage::page_checksum(record.value) == page.id.checksum) {
      page.bytes = std::make_shared<const std::string>(record.value);
      if (caches) context_.page_cache->add(page.id, page.bytes);
      note_progress(record.value.size());
      fetched_bytes_ += record.value.size();
    }
    row.copies.clear();
    rounds.close(row);
    if (pages_.bytes() + fetched_bytes_ <= kFetchedBytesMax) return;
    fail(rounds,
         {ErrorReply::kTooBig, "it would read more than " + std::to_string(kFetchedBytesMax >> 20) +
                                   " MiB of elements: name fewer at once"});
  });
}

// Under the ballot of their root, which is above those of all earlier checkpoints.
Task<> Execution::store(Pages pages, bool caches) {
  Rounds rounds(context_);
  add_rows(rounds, pages);
  const KeyRun* root = run_.keys.data();
  const auto begin = [&](Row& row) {
    const PageSet::Page& page = pages[rounds.index_of(row)];
    if (root->name != page.key) root = &*std::ranges::find(run_.keys, page.key, &KeyRun::name);
    storage::RecordView record{.version = root->ballot, .tombstone = !page.bytes};
    if (page.bytes != nullptr) record.value = *page.bytes;
    if (page.bytes != nullptr && caches) context_.page_cache->add(page.id, page.bytes);
    note_progress(record.value.size());
    rounds.store(row, {.verb = Verb::kWeak}, storage::encode(record));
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
  for (const PageSet::Page& page : pages) {
    const uint32_t partition = context_.cluster.view->partition_of(page.key);
    rounds.rows.emplace_back(
        context_.links,
        storage::page_key({partition, page.id.generation, page.key}, page.id.number));
  }
}

void Execution::note_progress(size_t bytes) {
  moved_bytes_ += bytes;
  moved_at_ = context_.runtime.now.at;
}

void Execution::fail(Rounds& rounds, ErrorReply error) {
  run_.error = as_refusal(std::move(error));
  end_ = End::kFailed;
  rounds.truncate(0);
}

}  // namespace torc::node
