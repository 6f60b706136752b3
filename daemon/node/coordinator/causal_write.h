// What a write does to the values of a causal key. Pure.
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>

#include "daemon/node/base/request.h"

namespace torc::node {

// A key gets many values when its writers pass on no context. At so many there is a warning in the
// log; at kSiblingsMax its writes are refused.
constexpr size_t kSiblingsWarned = 25;
constexpr size_t kSiblingBytesMax = 1024 * 1024;  // of all together

struct CausalWritten {
  std::string encoded{};  // storage::CausalValue
  bool has_replaced = false;
  std::string warning{};
};

// `stored` is an encoded CausalValue. The new values get versions from `ballot` on.
std::expected<CausalWritten, ErrorReply> write_causal(const CausalPutRequest& request,
                                                      std::string_view stored,
                                                      const storage::Version& ballot);

}  // namespace torc::node
