// Burst: the commands that a client has sent together, as far as a server can tell: each arrived
// before the answer to the previous one had left. After LOADING or a closed connection, client
// libraries send all of them again. So a client is turned away like that only if one command was
// refused, and none was served or may have taken effect. A plain value, owned by a Pipeline.
#pragma once

#include <optional>
#include <variant>

#include "daemon/node/base/interface/request.h"

namespace torc::resp {

class Burst {
 public:
  // Called with the final reply of each request.
  void on_reply(const node::Reply& reply, bool only_reads) {
    using node::ErrorReply;
    const auto* const error = std::get_if<ErrorReply>(&reply);
    const bool is_refusal =
        error != nullptr && (error->code == ErrorReply::kUnavailable ||
                             (error->code == ErrorReply::kTimeout && only_reads));
    deadline_ = error != nullptr ? error->deadline : Instant();
    if (!is_refusal) return keep_client();
    if (!keeps_client_ && !refusal_) refusal_ = {ErrorReply::kLoading, error->message};
  }
  // From now on each command of the burst gets its own answer, whatever the other replies are.
  void keep_client() {
    keeps_client_ = true;
    refusal_.reset();
  }

  // Returns the error with which the client is to be turned away, if there is one. It is withdrawn
  // if a request that is still running gets served.
  const std::optional<node::ErrorReply>& refusal() const { return refusal_; }

  // Returns the deadline for the next request. A request that fails hands its deadline on, so that
  // all requests of a burst fail within one timeout.
  Instant deadline() const { return deadline_; }
  void forget_deadline() { deadline_ = {}; }

 private:
  Instant deadline_{};
  bool keeps_client_ = false;
  std::optional<node::ErrorReply> refusal_;
};

}  // namespace torc::resp
