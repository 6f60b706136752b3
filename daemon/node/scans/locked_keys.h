// What a scan does about keys that hold an intent: it reads each, since only that tells
// whether the transaction has committed.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "daemon/node/base/runtime/runtime.h"

namespace torc::node {

// Answers with `found`, and those of `locked` that exist and have the type.
void answer_with_locked(Runtime& runtime, RequestId client, ScanReply found,
                        const std::vector<std::string>& locked, std::optional<ValueType> type);

}  // namespace torc::node
