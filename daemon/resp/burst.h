// Burst: the commands that a client has sent together, as far as a server can tell: each came
// before the answer to the one before it had left. Libraries send all of them again after LOADING
// or a closed connection. So a client is turned away like that only if one of them was refused, and
// none has been served or may have happened. A plain value of a Pipeline.
#pragma once

#include <optional>
#include <variant>

#include "daemon/node/base/interface/request.h"

namespace torc::resp {

class Burst {
 public:
  // Of each request, its final reply.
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
  // Whatever comes, each command gets its own answer.
  void keep_client() {
    keeps_client_ = true;
    refusal_.reset();
  }

  // With which the client is turned away, unless a request that still runs is served.
  const std::optional<node::ErrorReply>& refusal() const { return refusal_; }

  // A request that fails hands its deadline on to the next, so all fail within one.
  Instant deadline() const { return deadline_; }
  void forget_deadline() { deadline_ = {}; }

 private:
  Instant deadline_{};
  bool keeps_client_ = false;
  std::optional<node::ErrorReply> refusal_;
};

}  // namespace torc::resp
