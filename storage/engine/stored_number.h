// Numbers that the storage keeps for itself, as text among the named values of the daemon.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "storage/engine/engine.h"

namespace torc::storage {

// 0 when it is none.
uint64_t parse_number(std::string_view stored);
// 0 when there is none. `at`: as a snapshot holds it.
Result<uint64_t> read_number(Engine& engine, std::string_view name, const Snapshot* at = nullptr);
Mutation number_mutation(std::string_view name, uint64_t number);

}  // namespace torc::storage
