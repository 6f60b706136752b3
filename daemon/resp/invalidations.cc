#include "daemon/resp/invalidations.h"

#include <memory>
#include <string_view>
#include <utility>

namespace torc::resp {

void Invalidations::on_message(const pb::Invalidation& invalidation) {
  Tracking& tracking = connection_.tracking;
  if (invalidation.source() == 0 && !tracking.is_on()) return;
  if (invalidation.broken_redirect() != 0) {
    if (invalidation.broken_redirect() != tracking.redirect) return;
    tracking.is_broken = true;
    if (connection_.protocol != Protocol::kResp3) return;
    std::string text;
    ReplyWriter writer(text, connection_.protocol);
    writer.push(2);
    writer.bulk("tracking-redir-broken");
    writer.integer(connection_.info.client_id_of(tracking.redirect));
    return send(std::move(text));
  }
  std::string text = text_of(invalidation);
  if (text.empty()) return;
  if (has_waiting_) {
    const bool is_full = kept_bytes_ + text.size() > kKeptBytesMax;
    if (is_full) {
      kept_.clear();
      kept_bytes_ = 0;
    }
    kept_.push_back({is_full ? text_of({}) : text, answered_});
    kept_bytes_ += sizeof(Kept) + kept_.back().text.size();
  }
  send(std::move(text));
}

std::string Invalidations::text_of(const pb::Invalidation& invalidation) const {
  const bool is_resp2 = connection_.protocol == Protocol::kResp2;
  if (is_resp2 && (invalidation.source() == 0 || !connection_.is_listening())) return {};
  // The rights are those of now. A redirected message comes from a connection of the same user.
  const User* const user = connection_.user.get();
  std::vector<std::string_view> keys;
  for (const std::string& key : invalidation.keys()) {
    uint64_t steps = 0;
    if (user == nullptr || (user->may_read && node::any_matches(user->keys, key, steps)))
      keys.emplace_back(key);
  }
  if (keys.empty() && !invalidation.keys().empty()) return {};
  std::string text;
  ReplyWriter writer(text, connection_.protocol);
  writer.push(is_resp2 ? 3 : 2);
  if (is_resp2) writer.bulk("message");
  writer.bulk(is_resp2 ? kInvalidationChannel : std::string_view("invalidate"));
  keys.empty() ? writer.null() : writer.array(keys.size());
  for (const std::string_view key : keys) writer.bulk(key);
  return text;
}

void Invalidations::on_reply(node::RequestId id) {
  const uint32_t behind = static_cast<uint32_t>(id) + 1;
  if (!has_waiting_ || static_cast<int32_t>(behind - answered_) > 0) answered_ = behind;
  on_progress();
}

void Invalidations::on_progress() {
  has_waiting_ = !is_written(answered_);
  if (written_ == pipeline_.written()) return;
  written_ = pipeline_.written();
  for (const Kept& kept : kept_) send(kept.text);
  std::erase_if(kept_, [this](const Kept& kept) {
    if (!is_written(kept.until)) return false;
    kept_bytes_ -= sizeof(Kept) + kept.text.size();
    return true;
  });
}

bool Invalidations::is_written(uint32_t until) const {
  return static_cast<int32_t>(pipeline_.written() - until) >= 0;
}

void Invalidations::send(std::string text) {
  if (pipeline_.overflowed()) return;
  text.resize(text.size() - 2);  // the queue ends each payload with a line's end
  auto message = std::make_shared<pb::Publication>();
  message->mutable_invalidation();
  message->set_payload(std::move(text));
  pipeline_.add_message({std::move(message)}, connection_.protocol);
}

}  // namespace torc::resp
