#include "daemon/node/coordinator/execution.h"

#include <algorithm>
#include <utility>

#include "daemon/node/coordinator/request_rules.h"
#include "daemon/node/values/keyspace.h"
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
// Of an outcome that only defers the start.
constexpr uint32_t kStartPlace = UINT32_MAX;

}  // namespace

Execution::Execution(CoordinatorContext& context, Work work, PageSet pages)
    : context_(context),
      work_(std::move(work)),
      shared_(std::make_shared<Shared>(std::move(work_.run), std::move(pages))) {}

void Execution::start(Run::Need need) {
  shared_->need = need;
  window_.begin();
  context_.finished.push_back({shared_from_this(), kStartPlace, Outcome()});
}

void Execution::cancel() {
  has_ended_ = true;
  context_.runtime.jobs.cancel(job_);
  permit_ = {};
}

Instant Execution::extended_until() const {
  if (moved_bytes_ < kLargeWorkBytes) return {};
  // A run ends by its limit of work, and a permit comes when other work has ended.
  const bool is_going_on = job_ != 0 || permit_.is_waiting();
  return (is_going_on ? context_.runtime.now.at : moved_at_) +
         request_timeout(*context_.cluster.view);
}

void Execution::go_on() {
  takes_long_ |= shared_->need == Run::Need::kThread;
  if (shared_->need == Run::Need::kThread || shared_->need == Run::Need::kPages)
    return fetch_wanted();
  if (shared_->need != Run::Need::kNothing) return end(End::kDone);
  copies_ = shared_->pages.take_copies();
  store_all(shared_->pages.take_changes());
}

void Execution::run() {
  Runtime& runtime = context_.runtime;
  shared_->pages.prepare(runtime.env.random());
  if (!takes_long_) {
    shared_->need = shared_->run(shared_->pages, false);
    return go_on();
  }
  shared_->pages.share(context_.page_cache);
  job_ = runtime.jobs.run(
      work_.has_script, [shared = shared_] { shared->need = shared->run(shared->pages, true); },
      [this, alive = shared_from_this()](bool has_run) {
        job_ = 0;
        moved_at_ = context_.runtime.now.at;
        has_run ? go_on() : end(End::kBusy);
      });
}

void Execution::fetch_wanted() {
  std::vector<PageSet::Page> wanted = shared_->pages.take_wanted();
  const size_t bytes =
      shared_->pages.bytes() + wanted.size() * context_.runtime.config.tree.page_bytes;
  fetch(Stage::kFetching, std::move(wanted), bytes);
}

void Execution::fetch(Stage stage, std::vector<PageSet::Page> pages, size_t bytes) {
  stage_ = stage;
  pages_ = std::move(pages);
  is_missed_.assign(pages_.size(), false);
  next_ = 0;
  if (bytes <= std::max(kFreePageBytes, permit_.bytes()) ||
      context_.runtime.permits.pages.acquire(permit_, bytes, connection_of(work_.client), [this] {
        const auto alive = shared_from_this();
        fill();
      })) {
    fill();
  }
}

void Execution::store_all(std::vector<PageSet::Page> pages) {
  stage_ = Stage::kStoring;
  pages_ = std::move(pages);
  next_ = 0;
  fill();
}

// Behind the other stores, since a checkpoint of this run may have made pages of the source.
void Execution::copy_next() {
  for (; !copies_.empty(); copies_.pop_back()) {
    PageSet::TreeCopy& copy = copies_.back();
    if (copy.walk.is_damaged())
      return end(End::kFailed, {ErrorReply::kError, storage::tree::kDamagedWords});
    if (copy.walk.is_done()) continue;
    const auto batch = copy.walk.next(kCopiedBytesAtOnce);
    std::vector<PageSet::Page> pages;
    pages.reserve(batch.pages.size());
    for (const storage::PageId& id : batch.pages) pages.push_back({copy.from, id});
    permit_ = {};  // others have a turn between two batches
    return fetch(Stage::kReadingCopied, std::move(pages), batch.bytes);
  }
  end(End::kDone);
}

void Execution::store_copied() {
  PageSet::TreeCopy& copy = copies_.back();
  for (PageSet::Page& page : pages_) {
    copy.walk.visit(*page.bytes);
    page.key = copy.to;
    page.id.generation = copy.generation;
  }
  store_all(std::exchange(pages_, {}));
}

void Execution::fill() {
  moved_at_ = context_.runtime.now.at;
  while (next_ < pages_.size() && window_.has_room()) {
    const uint32_t place = next_++;
    if (stage_ == Stage::kStoring) {
      store(place);
    } else if (PageBytes cached = context_.page_cache->find(pages_[place].id)) {
      keep(place, std::move(cached));
    } else {
      read(place, {Level::kOne});
    }
  }
  const bool waits =
      stage_ != Stage::kStoring || !copies_.empty() || context_.runtime.keeps(Rule::kPagesFirst);
  if (!window_.is_empty() && waits) return;
  switch (stage_) {
    case Stage::kFetching:
      return run();
    case Stage::kStoring:
      return copy_next();
    case Stage::kReadingCopied:
      return store_copied();
  }
}

void Execution::keep(uint32_t place, PageBytes bytes) {
  moved_bytes_ += bytes->size();
  if (stage_ == Stage::kFetching) return shared_->pages.add(pages_[place].id, std::move(bytes));
  pages_[place].bytes = std::move(bytes);
}

bool Execution::caches() const {
  return pages_.size() <= kCachedPagesMax && copies_.empty();
}

void Execution::read(uint32_t place, Level level) {
  begin(place, {.request = GetRequest{key_of(pages_[place]), level}}, 0);
}

// Under the ballot of its root, which is above those of all earlier checkpoints.
void Execution::store(uint32_t place) {
  const PageSet::Page& page = pages_[place];
  storage::RecordView record{.version = work_.ballot_of(page.key), .tombstone = !page.bytes};
  if (page.bytes != nullptr) record.value = *page.bytes;
  if (page.bytes != nullptr && caches()) context_.page_cache->add(page.id, page.bytes);
  moved_bytes_ += record.value.size();
  begin(place,
        {.request = StoreRequest{key_of(page), {.verb = Verb::kWeak}, storage::encode(record)}},
        record.value.size());
}

void Execution::begin(uint32_t place, Command&& command, size_t bytes) {
  command.id = work_.client;
  command.deadline = std::max(work_.deadline, extended_until());
  command.place = place;
  command.requester = shared_from_this();
  window_.begin(bytes);
  context_.begun.push_back(std::move(command));
}

std::string Execution::key_of(const PageSet::Page& page) const {
  return storage::page_key(
      {context_.cluster.view->partition_of(page.key), page.id.generation, page.key},
      page.id.number);
}

void Execution::on_outcome(uint32_t place, Outcome& outcome) {
  window_.end();
  if (has_ended_) return;
  if (place == kStartPlace) return go_on();
  if (const ErrorReply* const error = outcome.error()) return end(End::kFailed, *error);
  if (!outcome.reply) return end(End::kOvertaken);
  if (auto* const got = std::get_if<GetReply>(&*outcome.reply)) on_read(place, *got);
  if (!has_ended_) fill();
}

// Any owner may have the page, and one of a majority has.
void Execution::on_read(uint32_t place, GetReply& reply) {
  const storage::PageId& id = pages_[place].id;
  if (!reply.found || storage::page_checksum(reply.value()) != id.checksum) {
    if (is_missed_[place]) return end(End::kOvertaken);
    is_missed_[place] = true;
    return read(place, {});
  }
  auto bytes = std::make_shared<const std::string>(reply.value());
  if (caches()) context_.page_cache->add(id, bytes);
  keep(place, std::move(bytes));
  if (stage_ == Stage::kFetching && shared_->pages.bytes() > kFetchedBytesMax) {
    end(End::kFailed,
        {ErrorReply::kTooBig, "it would read more than " + std::to_string(kFetchedBytesMax >> 20) +
                                  " MiB of elements: name fewer at once"});
  }
}

void Execution::end(End how, const ErrorReply& error) {
  cancel();
  work_.then(how, as_refusal(error));
}

}  // namespace torc::node
