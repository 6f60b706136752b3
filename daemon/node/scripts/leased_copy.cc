#include "daemon/node/scripts/leased_copy.h"

namespace torc::node {

void LeasedCopy::refresh(Then then) {
  waiting_.push_back(std::move(then));
  if (!is_reading_) read();
}

void LeasedCopy::read() {
  is_reading_ = true;
  const auto on_read = [this, began = runtime_.now.at,
                        served = std::exchange(waiting_, {})](Reply& reply) {
    const auto* const error = std::get_if<ErrorReply>(&reply);
    if (error == nullptr) {
      fresh_until_ = began + kLease;
      const RecordReply& got = std::get<RecordReply>(reply);
      if (std::exchange(version_, got.version) != got.version || !got.version)
        take(got.found ? got.value() : std::string_view());
    } else if (in_outage_ == InOutage::kCounts) {
      fresh_until_ = runtime_.now.at + kLease;
    }
    for (const Then& then : served) then(error);
    is_reading_ = false;
    if (!waiting_.empty()) read();
  };
  runtime_.inner.ask(RecordRequest{.key = key_, .level = {}}, {}, on_read);
}

}  // namespace torc::node
