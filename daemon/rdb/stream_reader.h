// The part of read_value() that is about streams. A visitor gets only entries with fields, by
// rising ids, and only pending entries that one consumer has. Pure.
#pragma once

#include <string>

#include "daemon/rdb/format.h"
#include "daemon/rdb/input.h"
#include "storage/types/stream.h"

namespace torc::rdb {

std::string read_stream(Input& input, Code code, storage::StreamVisitor& visitor);

}  // namespace torc::rdb
