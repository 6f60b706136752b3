// Carries out a ReadRecords: first from the cache, on any thread and in a moment, and then what is
// left from the disk. Used by BatchExecutor.
#pragma once

#include <cstddef>

#include "storage/engine/engine.h"
#include "storage/executor/typed_keys.h"
#include "storage/requests/request.h"

namespace torc::storage {

// Marks the items as read that are wanted only if they are typed, and are not.
void skip_untyped(const TypedKeys& typed, ReadRecords& request);

// Whether all keys are read now.
bool read_cached_records(Engine& engine, ReadRecords& request);
// Stops once the values that it has loaded measure `value_bytes_max`.
void read_records(Engine& engine, ReadRecords& request, size_t value_bytes_max);

}  // namespace torc::storage
