// CrashPoint: a step of the protocol right before which a daemon ends as by kill -9, so that tests
// can aim at it. Everything a Node does leaves it as a message or a storage request, so a step is
// the first output that belongs to it, and the core knows nothing of this. Used by EventLoop for
// `torcd --crash-at`.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "daemon/node/base/proto/peer.pb.h"
#include "storage/requests/request.h"

namespace torc::shell {

class CrashPoint {
 public:
  CrashPoint() = default;  // none

  // "STEP", or "STEP:N" for the Nth output of that step, N from 1 on. The error names the steps.
  static std::expected<CrashPoint, std::string> parse(std::string_view text);

  // Whether the daemon must end now, instead of this output.
  bool is_before(const pb::Envelope& message) { return left_ != 0 && count(step_of(message)); }
  bool is_before(const storage::StorageRequest& request) {
    return left_ != 0 && count(step_of(request));
  }

 private:
  static std::string_view step_of(const pb::Envelope& message);
  static std::string_view step_of(const storage::StorageRequest& request);
  bool count(std::string_view step) { return step == step_ && --left_ == 0; }

  std::string step_;
  uint32_t left_ = 0;  // outputs of this step until the end
};

}  // namespace torc::shell
