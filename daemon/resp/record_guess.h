// RecordGuess: what a short command costs its connection beside its own bytes. An atomic command, a
// causal write or a change of expiry sends the whole record of its key to the owners. The size of
// the next record is guessed from the last ones. Owned by a Pipeline.
#pragma once

#include <algorithm>
#include <cstddef>
#include <variant>

#include "daemon/node/base/node_config.h"
#include "daemon/node/base/request.h"

namespace torc::resp {

class RecordGuess {
 public:
  // `reads_first`: a ReadThenWrite, which changes the expiry or may turn out to be atomic.
  size_t bytes_for(const node::Request& request, bool reads_first) const {
    const bool sends_record = reads_first || std::holds_alternative<node::AtomicRequest>(request) ||
                              std::holds_alternative<node::CausalPutRequest>(request);
    return sends_record ? bytes_ : 0;
  }

  // What such a request counts for on its own connection until the first one is answered, so that
  // four begin: after a start no sizes are known, and large records take no turns. Then 0.
  size_t first_bytes() const { return is_first_ ? 256 << 10 : 0; }

  void on_reply(const node::Reply& reply) {
    if (const auto* const atomic = std::get_if<node::AtomicReply>(&reply)) {
      note(atomic->record_bytes);
    } else if (const auto* const put = std::get_if<node::PutReply>(&reply)) {
      if (put->record_bytes != 0) note(put->record_bytes);
    } else if (const auto* const error = std::get_if<node::ErrorReply>(&reply)) {
      if (error->code == node::ErrorReply::kTimeout ||
          error->code == node::ErrorReply::kUnavailable) {
        bytes_ = std::max(bytes_, kCountedInFullMax);
        is_first_ = false;
      }
    }
  }

  void note(size_t record_bytes) {
    is_first_ = false;
    bytes_ = std::max({std::min(record_bytes, kCountedInFullMax), record_bytes / kTurnDiscount,
                       bytes_ - bytes_ / 4});
  }

 private:
  static constexpr size_t kCountedInFullMax = 64 << 10;
  // Larger records count so many times less, and no less than the above: a
  // connection then has about as many under way as their line runs at once.
  static constexpr size_t kTurnDiscount = 16;

  size_t bytes_ = node::kSmallBytesMax;
  bool is_first_ = true;
};

}  // namespace torc::resp
