// Answers that SCRIPT and FUNCTION share. Pure.
#pragma once

#include <string_view>

#include "daemon/node/values/reply.h"

namespace torc::node {

// `error` begins with its code.
inline TextReply error_text(std::string_view error) {
  TextReply reply;
  ReplyWriter(reply.text, Protocol::kResp2).error(error);
  return reply;
}

inline ErrorReply busy_with_scripts() {
  return {ErrorReply::kUnavailable, "other scripts have kept this daemon busy"};
}

}  // namespace torc::node
