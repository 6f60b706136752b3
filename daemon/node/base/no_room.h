// The refusal of a request that has waited in vain for memory. Nothing has happened, so it may be
// sent again.
#pragma once

#include <variant>

#include "daemon/node/base/request.h"

namespace torc::node {

inline constexpr const char* kNoRoomWords =
    "this daemon had no room for the value: other large "
    "requests, or answers that clients have not taken, hold all of it";

inline bool had_no_room(const Reply& reply) {
  const auto* const error = std::get_if<ErrorReply>(&reply);
  return error != nullptr && error->message == kNoRoomWords;
}

}  // namespace torc::node
