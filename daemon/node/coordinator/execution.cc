#include "daemon/node/coordinator/execution.h"

#include <utility>

#include "daemon/node/coordinator/request_rules.h"
#include "storage/placed_keys.h"

namespace torc::node {
namespace {

// So many bytes of pages need no permit.
constexpr size_t kFreePageBytes = 256 << 10;
// More at once would displace what other commands need from the cache.
constexpr size_t kCachedPagesMax = 2048;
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

void Execution::go_on() {
  takes_long_ |= shared_->need == Run::Need::kThread;
  if (shared_->need == Run::Need::kThread || shared_->need == Run::Need::kPages)
    return fetch_wanted();
  if (shared_->need != Run::Need::kNothing) return end(End::kDone);
  is_storing_ = true;
  pages_ = shared_->pages.take_changes();
  next_ = 0;
  fill();
}

void Execution::run() {
  Runtime& runtime = context_.runtime;
  shared_->pages.prepare(takes_long_ ? nullptr : &context_.page_cache, runtime.env.random());
  if (!takes_long_) {
    shared_->need = shared_->run(shared_->pages, false);
    return go_on();
  }
  job_ = runtime.jobs.run(
      work_.has_script, [shared = shared_] { shared->need = shared->run(shared->pages, true); },
      [this, alive = shared_from_this()](bool has_run) { has_run ? go_on() : end(End::kBusy); });
}

void Execution::fetch_wanted() {
  pages_ = shared_->pages.take_wanted();
  is_missed_.assign(pages_.size(), false);
  next_ = 0;
  const size_t bytes =
      shared_->pages.bytes() + pages_.size() * context_.runtime.config.tree.page_bytes;
  if (bytes <= std::max(kFreePageBytes, permit_.bytes()) ||
      context_.runtime.permits.pages.acquire(permit_, bytes, connection_of(work_.client), [this] {
        const auto alive = shared_from_this();
        fill();
      })) {
    fill();
  }
}

void Execution::fill() {
  while (next_ < pages_.size() && window_.has_room()) {
    const uint32_t place = next_++;
    if (is_storing_) {
      store(place);
    } else if (const PageBytes* const cached = context_.page_cache.find(pages_[place].id)) {
      shared_->pages.add(pages_[place].id, *cached);
    } else {
      read(place, {Level::kOne});
    }
  }
  const bool waits = !is_storing_ || context_.runtime.keeps(Rule::kPagesFirst);
  if (!window_.is_empty() && waits) return;
  is_storing_ ? end(End::kDone) : run();
}

void Execution::read(uint32_t place, Level level) {
  begin(place, {.request = GetRequest{key_of(pages_[place]), level}}, 0);
}

// Under the ballot of its root, which is above those of all earlier checkpoints.
void Execution::store(uint32_t place) {
  const PageSet::Page& page = pages_[place];
  storage::RecordView record{.version = work_.ballot_of(page.key), .tombstone = !page.bytes};
  if (page.bytes != nullptr) record.value = *page.bytes;
  if (page.bytes != nullptr && pages_.size() <= kCachedPagesMax)
    context_.page_cache.add(page.id, page.bytes);
  begin(place,
        {.request = StoreRequest{key_of(page), {.verb = Verb::kWeak}, storage::encode(record)}},
        record.value.size());
}

void Execution::begin(uint32_t place, Command&& command, size_t bytes) {
  command.id = work_.client;
  command.deadline = work_.deadline;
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
  if (pages_.size() <= kCachedPagesMax) context_.page_cache.add(id, bytes);
  shared_->pages.add(id, std::move(bytes));
}

void Execution::end(End how, const ErrorReply& error) {
  cancel();
  work_.then(how, as_refusal(error));
}

}  // namespace torc::node
