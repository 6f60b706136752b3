// Carries out a ReadRecords: first from the cache, on any thread and in a moment, and then what is
// left from the disk. Used by BatchExecutor.
#pragma once

#include <cstddef>

#include "storage/engine.h"
#include "storage/request.h"

namespace torc::storage {

// Whether all keys are read now.
bool read_cached_records(Engine& engine, ReadRecords& request);
// Stops once the values that it has loaded measure `value_bytes_max`.
void read_records(Engine& engine, ReadRecords& request, size_t value_bytes_max);

}  // namespace torc::storage
