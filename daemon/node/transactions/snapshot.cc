#include "daemon/node/transactions/snapshot.h"

#include <utility>

namespace torc::node {

void Snapshot::start(std::function<void(std::optional<Reply>)> on_end) {
  on_end_ = std::move(on_end);
  versions_.resize(request_->keys.size());
  look();
}

void Snapshot::look() {
  ++looks_;
  group_ = services_.coordinator.group_reads();
  keys_.assign(request_->keys.size(), {});
  bytes_.clear();
  has_changed_ = false;
  const auto begin = [this](size_t index) {
    if (!error_) read(index, kSmallBytesMax);
    return !error_;
  };
  window_.start(keys_.size(), begin, [this] { on_looked(); });
}

void Snapshot::read(size_t index, size_t bytes_max) {
  const TransactionRequest::Key& key = request_->keys[index];
  const RequestId id =
      services_.runtime.inner.expect([this, index](Reply& reply) { on_read(index, reply); });
  const ValueKind wanted = key.needs_value ? ValueKind::kPlain : ValueKind::kAny;
  services_.coordinator.run({.id = id,
                             .deadline = deadline_,
                             .request = GetRequest{key.name, request_->level, wanted, bytes_max},
                             .reads = group_});
}

void Snapshot::on_read(size_t index, Reply& reply) {
  std::optional<ErrorReply> error;
  const auto count = [this](size_t bytes) {
    auto refusal = bytes_.add(bytes);
    lacks_room_ |= refusal && refusal->code == ErrorReply::kUnavailable;
    return refusal;
  };
  if (const auto* const large = std::get_if<LargeReply>(&reply)) {
    error = count(large->bytes);
    if (!error && !error_) return read(index, large->bytes);
  } else if (auto* const got = std::get_if<GetReply>(&reply)) {
    const bool is_same = std::exchange(versions_[index], got->version) == got->version;
    has_changed_ |= !got->is_steady && (looks_ == 1 || !is_same);
    if (got->record.size() <= kSmallBytesMax) error = count(got->record.size());
    keys_[index].name = request_->keys[index].name;
    if (got->found) {
      keys_[index].state = {std::move(got->record.erase(0, got->value_offset)),
                            static_cast<uint64_t>(got->expires_at_ms), got->type};
    }
  } else {
    error = std::get<ErrorReply>(reply);
  }
  if (!error_) error_ = std::move(error);
  window_.done();
}

void Snapshot::on_looked() {
  constexpr uint32_t kLooksMax = 3;
  // The way with locks waits for room.
  if (lacks_room_) return std::exchange(on_end_, {})(std::nullopt);
  if (error_) return std::exchange(on_end_, {})(*error_);
  if (has_changed_) return looks_ < kLooksMax ? look() : std::exchange(on_end_, {})(std::nullopt);
  run_steps(services_, {{request_}, std::move(keys_)}, deadline_,
            [this](std::expected<StepsRun, ErrorReply> run) {
              std::exchange(on_end_, {})(run ? std::move(run->replies.front()) : run.error());
            });
}

}  // namespace torc::node
