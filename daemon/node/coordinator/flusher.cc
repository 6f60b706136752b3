#include "daemon/node/coordinator/flusher.h"

#include <utility>

namespace torc::node {

void Flusher::on_request(RequestId id, FlushRequest request) {
  waiting_.push_back({id, request});
  if (served_.empty()) begin();
}

void Flusher::begin() {
  const FlushRequest first = waiting_.front().request;
  for (const Client& client : std::exchange(waiting_, {}))
    (client.request == first ? served_ : waiting_).push_back(client);
  page_ = {};
  error_.reset();
  scan();
}

void Flusher::scan() {
  constexpr uint32_t kKeysAtOnce = 1000;
  ScanRequest request{.cursor = page_.cursor,
                      .count = kKeysAtOnce,
                      .level = {},
                      .is_exhaustive = true,
                      .after = page_.after,
                      .database = served_.front().request.database};
  runtime_.inner.ask(std::move(request), {}, [this](Reply& reply) {
    if (auto* const page = std::get_if<ScanReply>(&reply)) page_ = std::move(*page);
    removing_ = 1 + page_.keys.size();
    for (const std::string& key : std::exchange(page_.keys, {})) remove(key);
    on_removed(reply);
  });
}

void Flusher::remove(const std::string& key) {
  PutRequest deletion;
  deletion.key = key;
  deletion.tombstone = true;
  deletion.level = served_.front().request.level;
  runtime_.inner.ask(std::move(deletion), {}, [this](Reply& reply) { on_removed(reply); });
}

void Flusher::on_removed(Reply& reply) {
  if (auto* const error = std::get_if<ErrorReply>(&reply); error != nullptr && !error_)
    error_ = std::move(*error);
  if (--removing_ > 0) return;
  if (!error_) return page_.cursor == 0 && !page_.after ? finish(PutReply{}) : scan();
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
