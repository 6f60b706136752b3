// HyperLogLog: estimates how many different elements it has seen, in 16,384 registers. Its bytes
// are those of Redis, so a counter can move between the two: a header, then either six bits for
// each register (dense) or runs of equal registers (sparse). Pure.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace torc::node::hyperloglog {

constexpr size_t kRegisters = 1 << 14;
using Registers = std::array<uint8_t, kRegisters>;

// An observation is the effect of one element: it raises one register to at least this rank.
struct Observation {
  size_t index = 0;
  uint8_t rank = 0;

  static Observation of(std::string_view element);
};

// Returns the estimate of Ertl, "New cardinality estimation algorithms for HyperLogLog sketches",
// 2017, algorithm 6.
int64_t estimate(const Registers& registers);

std::string empty_counter();
// Checks the header and the length, which all functions below REQUIRE to be valid. The runs of a
// sparse counter can still be corrupt, and the functions with a bool result then return false. All
// add their effort to `work`.
bool is_counter(std::string_view value);
bool is_dense(std::string_view counter);

// Returns the count that Redis has left in the header, unless that is stale. Otherwise it returns
// the estimate, which each thread caches for the counters that it has seen last. Returns nullopt if
// the counter is corrupt.
std::optional<int64_t> count(std::string_view counter, uint64_t& work);
void mark_cache_stale(std::string& counter);

// Raises `registers` to those of the counter.
bool merge_into(Registers& registers, std::string_view counter, uint64_t& work);
bool make_dense(std::string& counter, uint64_t& work);

enum class Change : uint8_t { kNone, kRaised, kCorrupt };
// A sparse counter becomes dense when Redis's would, with its default settings.
Change observe(std::string& counter, Observation observation, uint64_t& work);
// Like observe(), for all registers in one pass.
bool observe_all(std::string& counter, const Registers& registers, uint64_t& work);

}  // namespace torc::node::hyperloglog
