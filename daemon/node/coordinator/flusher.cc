#include "daemon/node/coordinator/flusher.h"

#include <utility>

namespace torc::node {
namespace {

constexpr uint32_t kKeysAtOnce = 1000;

}  // namespace

void Flusher::on_request(RequestId id, FlushRequest request) {
  waiting_.push_back({id, request});
  if (served_.empty()) begin();
}

void Flusher::begin() {
  const FlushRequest first = waiting_.front().request;
  for (const Client& client : std::exchange(waiting_, {}))
    (client.request == first ? served_ : waiting_).push_back(client);
  page_ = ScanReply{};
  error_.reset();
  scan();
}

void Flusher::scan() {
  ScanRequest request{.cursor = page_->cursor,
                      .count = kKeysAtOnce,
                      .level = {},
                      .is_exhaustive = true,
                      .after = page_->after,
                      .database = served_.front().request.database};
  is_scanning_ = true;
  runtime_.inner.ask(std::move(request), {}, [this](Reply& reply) {
    is_scanning_ = false;
    note_error(reply);
    if (auto* const page = std::get_if<ScanReply>(&reply)) {
      for (std::string& key : std::exchange(page->keys, {})) remove(std::move(key));
      page_ = page->cursor != 0 || page->after ? std::optional(std::move(*page)) : std::nullopt;
    }
    go_on();
  });
}

void Flusher::remove(std::string key) {
  PutRequest deletion;
  deletion.key = std::move(key);
  deletion.tombstone = true;
  deletion.level = served_.front().request.level;
  ++removing_;
  runtime_.inner.ask(std::move(deletion), {}, [this](Reply& reply) {
    --removing_;
    note_error(reply);
    go_on();
  });
}

void Flusher::note_error(Reply& reply) {
  if (auto* const error = std::get_if<ErrorReply>(&reply); error != nullptr && !error_)
    error_ = std::move(*error);
}

void Flusher::go_on() {
  if (is_scanning_) return;
  if (page_ && !error_) {
    if (removing_ < 2 * size_t{kKeysAtOnce}) scan();
    return;
  }
  if (removing_ > 0) return;
  if (!error_) return finish(PutReply{});
  // UNAVAILABLE would say that nothing has happened.
  if (error_->code == ErrorReply::kUnavailable) error_->code = ErrorReply::kTimeout;
  error_->message = "only some keys may be deleted: " + error_->message;
  finish(*error_);
}

void Flusher::finish(const Reply& reply) {
  for (const Client& client : std::exchange(served_, {})) runtime_.answer(client.id, reply);
  if (!waiting_.empty()) begin();
}

}  // namespace torc::node
