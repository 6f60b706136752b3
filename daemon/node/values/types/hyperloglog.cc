#include "daemon/node/values/types/hyperloglog.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <algorithm>
#include <bit>
#include <cassert>
#include <cmath>
#include <numbers>
#include <utility>

#include "daemon/node/values/keyspace.h"

namespace torc::node::hyperloglog {
namespace {

// The header has the magic, the encoding, three unused bytes, and a count whose top bit marks it as
// stale.
constexpr std::string_view kMagic = "HYLL";
constexpr size_t kEncodingAt = 4;
constexpr size_t kCacheAt = 8;
constexpr size_t kHeaderBytes = 16;
constexpr char kDense = 0;
constexpr char kSparse = 1;

constexpr size_t kIndexBits = std::countr_zero(kRegisters);
constexpr size_t kRankMax = 64 - kIndexBits + 1;
constexpr size_t kRegisterBits = 6;
constexpr size_t kDenseBytes = kHeaderBytes + kRegisters * kRegisterBits / 8;
constexpr size_t kSparseBytesMax = 3000;  // This is Redis's hll-sparse-max-bytes.

// REQUIRES: there are at most eight bytes.
uint64_t little_endian(std::string_view bytes) {
  uint64_t number = 0;
  for (size_t i = 0; i < bytes.size(); ++i)
    number |= uint64_t{static_cast<uint8_t>(bytes[i])} << 8 * i;
  return number;
}

// This is MurmurHash64A (Appleby, 2008), with Redis's seed.
uint64_t murmur_hash(std::string_view bytes) {
  constexpr uint64_t kSeed = 0xadc83b19;
  constexpr uint64_t kFactor = 0xc6a4a7935bd1e995;
  const auto fold = [](uint64_t number) { return number ^ number >> 47; };
  uint64_t hash = kSeed ^ bytes.size() * kFactor;
  for (; bytes.size() >= 8; bytes.remove_prefix(8))
    hash = (hash ^ fold(little_endian(bytes.substr(0, 8)) * kFactor) * kFactor) * kFactor;
  if (!bytes.empty()) hash = (hash ^ little_endian(bytes)) * kFactor;
  return fold(fold(hash) * kFactor);
}

// ---- The two series of Ertl's estimator, summed until they change no more

double sigma(double x) {
  if (x == 1) return INFINITY;
  double sum = x;
  for (double weight = 1;; weight *= 2) {
    x *= x;
    if (const double before = std::exchange(sum, sum + x * weight); before == sum) return sum;
  }
}

double tau(double x) {
  if (x == 0 || x == 1) return 0;
  double sum = 1 - x;
  for (double weight = 0.5;; weight /= 2) {
    x = std::sqrt(x);
    const double before = std::exchange(sum, sum - (1 - x) * (1 - x) * weight);
    if (before == sum) return sum / 3;
  }
}

// ---- Dense: the registers fill each byte from its lowest bit

uint8_t dense_rank(std::string_view counter, size_t index) {
  const size_t bit = index * kRegisterBits;
  return little_endian(counter.substr(kHeaderBytes + bit / 8, 2)) >> bit % 8 & 0x3f;
}

Change observe_dense(std::string& counter, Observation observation) {
  const uint8_t before = dense_rank(counter, observation.index);
  if (before >= observation.rank) return Change::kNone;
  const size_t bit = observation.index * kRegisterBits;
  unsigned flipped = static_cast<unsigned>(before ^ observation.rank) << bit % 8;
  for (size_t at = kHeaderBytes + bit / 8; flipped != 0; ++at, flipped >>= 8)
    counter[at] = static_cast<char>(static_cast<uint8_t>(counter[at]) ^ flipped);
  return Change::kRaised;
}

// ---- Sparse: 00llllll and 01llllll llllllll are l + 1 zeros; 1rrrrrll is l + 1 times rank r + 1

constexpr uint8_t kSparseRankMax = 32;
constexpr size_t kRankRunMax = 4;
constexpr size_t kShortZerosMax = 64;

struct RegisterRun {
  uint8_t rank = 0;
  size_t length = 0;
  size_t bytes = 1;  // The encoded run has this size.
};

// Returns nullopt at the end of the counter, and for a run that is cut off.
std::optional<RegisterRun> run_at(std::string_view counter, size_t at) {
  if (at >= counter.size()) return std::nullopt;
  const size_t code = static_cast<uint8_t>(counter[at]);
  if (code >= 0x80) return RegisterRun{static_cast<uint8_t>((code >> 2 & 0x1f) + 1), code % 4 + 1};
  if (code < 0x40) return RegisterRun{0, code + 1};
  if (at + 1 == counter.size()) return std::nullopt;
  return RegisterRun{0, ((code & 0x3f) << 8 | static_cast<uint8_t>(counter[at + 1])) + 1, 2};
}

std::string encode_run(uint8_t rank, size_t length) {
  if (length == 0) return {};
  const size_t more = length - 1;
  if (rank > 0) return {static_cast<char>(0x80 | (rank - 1U) << 2 | more)};
  if (length <= kShortZerosMax) return {static_cast<char>(more)};
  return {static_cast<char>(0x40 | more >> 8), static_cast<char>(more)};
}

// Joins neighbouring runs of the same rank. It looks exactly as far as Redis does, so that the
// bytes are equal.
void join_runs(std::string& counter, size_t at) {
  constexpr int kLooks = 5;
  for (int look = 0; look < kLooks; ++look) {
    const std::optional<RegisterRun> run = run_at(counter, at);
    if (!run) return;
    const std::optional<RegisterRun> next = run_at(counter, at + run->bytes);
    if (next && run->rank > 0 && next->rank == run->rank &&
        run->length + next->length <= kRankRunMax) {
      counter.replace(at, 2, encode_run(run->rank, run->length + next->length));
    } else {
      at += run->bytes;
    }
  }
}

// A run begins at this byte, and with this register.
struct RunPlace {
  size_t at = kHeaderBytes;
  size_t index = 0;
};

// Returns nullopt if the sparse encoding has no room for the observation. The search begins at
// `start`. It advances `start` for the search for a higher register, but only to a run that is too
// far back to be joined with that register.
std::optional<Change> observe_sparse(std::string& counter, Observation observation, RunPlace& start,
                                     uint64_t& work) {
  if (observation.rank > kSparseRankMax) return std::nullopt;
  size_t at = start.at;
  size_t previous_at = at;
  size_t offset = observation.index - start.index;  // This counts from the run's first register.
  std::optional<RegisterRun> run = run_at(counter, at);
  for (; run && offset >= run->length; run = run_at(counter, at)) {
    if (offset >= kRankRunMax) start = {at, observation.index - offset};
    offset -= run->length;
    previous_at = at;
    at += run->bytes;
    ++work;
  }
  if (!run) return Change::kCorrupt;
  if (run->rank >= observation.rank) return Change::kNone;
  const std::string split = encode_run(run->rank, offset) + encode_run(observation.rank, 1) +
                            encode_run(run->rank, run->length - offset - 1);
  if (split.size() > run->bytes && counter.size() + split.size() - run->bytes > kSparseBytesMax)
    return std::nullopt;
  counter.replace(at, run->bytes, split);
  join_runs(counter, previous_at);
  work += counter.size() / kBytesPerWork;
  return Change::kRaised;
}

Change observe_from(RunPlace& start, std::string& counter, Observation observation,
                    uint64_t& work) {
  assert(observation.index < kRegisters && observation.rank < 1 << kRegisterBits);
  ++work;
  if (!is_dense(counter)) {
    if (const auto change = observe_sparse(counter, observation, start, work)) return *change;
    if (!make_dense(counter, work)) return Change::kCorrupt;
  }
  return observe_dense(counter, observation);
}

}  // namespace

Observation Observation::of(std::string_view element) {
  const uint64_t hash = murmur_hash(element);
  const size_t zeros = std::countr_zero(hash >> kIndexBits);
  return {hash % kRegisters, static_cast<uint8_t>(std::min(zeros + 1, kRankMax))};
}

int64_t estimate(const Registers& registers) {
  constexpr double kAll = kRegisters;
  constexpr double kAlpha = 0.5 / std::numbers::ln2;
  std::array<int, 1 << kRegisterBits> with_rank{};
  for (const uint8_t rank : registers) ++with_rank[rank];
  double sum = kAll * tau(1 - with_rank[kRankMax] / kAll);
  for (size_t rank = kRankMax - 1; rank > 0; --rank) sum = (sum + with_rank[rank]) / 2;
  sum += kAll * sigma(with_rank[0] / kAll);
  // Only registers that were written by hand can overflow an integer. Redis then answers the lowest
  // integer.
  const double count = sum > 0 ? kAlpha * kAll * kAll / sum : INFINITY;
  return count < 0x1p63 ? std::llround(count) : INT64_MIN;
}

std::string empty_counter() {
  std::string header(kMagic);
  header.resize(kHeaderBytes);
  header[kEncodingAt] = kSparse;
  return header + encode_run(0, kRegisters);
}

bool is_counter(std::string_view value) {
  if (value.size() < kHeaderBytes || !value.starts_with(kMagic)) return false;
  return is_dense(value) ? value.size() == kDenseBytes : value[kEncodingAt] == kSparse;
}

bool is_dense(std::string_view counter) {
  return counter[kEncodingAt] == kDense;
}

std::optional<int64_t> count(std::string_view counter, uint64_t& work) {
  const auto cached = static_cast<int64_t>(little_endian(counter.substr(kCacheAt, 8)));
  if (cached >= 0) return cached;
  // The cache is keyed by a hash of the bytes, so no entry is ever out of date. The same work is
  // counted for a hit and a miss, which keeps runs deterministic.
  struct Known {
    XXH128_hash_t hash;
    int64_t count;
  };
  constexpr size_t kKnownMax = 1024;
  thread_local std::array<Known, kKnownMax> table{};
  work += kRegisters / 2 + counter.size();
  const XXH128_hash_t hash = XXH3_128bits(counter.data(), counter.size());
  Known& known = table[hash.low64 % kKnownMax];
  if (XXH128_isEqual(known.hash, hash) != 0) return known.count;
  Registers registers{};
  if (uint64_t counted = 0; !merge_into(registers, counter, counted)) return std::nullopt;
  known = {hash, estimate(registers)};
  return known.count;
}

void mark_cache_stale(std::string& counter) {
  counter[kHeaderBytes - 1] |= '\x80';
}

bool merge_into(Registers& registers, std::string_view counter, uint64_t& work) {
  assert(is_counter(counter));
  work += counter.size();
  if (is_dense(counter)) {
    // Three bytes hold four registers.
    const char* bytes = counter.data() + kHeaderBytes;
    for (size_t first = 0; first < kRegisters; first += 4, bytes += 3) {
      const auto byte = [bytes](size_t at) { return unsigned{static_cast<uint8_t>(bytes[at])}; };
      const unsigned four = byte(0) | byte(1) << 8 | byte(2) << 16;
#pragma GCC unroll 4
      for (size_t i = 0; i < 4; ++i) {
        uint8_t& rank = registers[first + i];
        rank = std::max<uint8_t>(rank, four >> kRegisterBits * i & 0x3f);
      }
    }
    return true;
  }
  size_t first = 0;
  for (size_t at = kHeaderBytes; at < counter.size();) {
    const std::optional<RegisterRun> run = run_at(counter, at);
    if (!run || first + run->length > kRegisters) return false;
    for (size_t index = first; run->rank > 0 && index < first + run->length; ++index)
      registers[index] = std::max(registers[index], run->rank);
    first += run->length;
    at += run->bytes;
  }
  return first == kRegisters;
}

bool make_dense(std::string& counter, uint64_t& work) {
  if (is_dense(counter)) return true;
  Registers registers{};
  if (!merge_into(registers, counter, work)) return false;
  counter.resize(kHeaderBytes);
  counter.resize(kDenseBytes);
  counter[kEncodingAt] = kDense;
  for (size_t index = 0; index < kRegisters; ++index)
    observe_dense(counter, {index, registers[index]});
  work += kRegisters;
  return true;
}

Change observe(std::string& counter, Observation observation, uint64_t& work) {
  RunPlace start;
  return observe_from(start, counter, observation, work);
}

bool observe_all(std::string& counter, const Registers& registers, uint64_t& work) {
  RunPlace start;
  for (size_t index = 0; index < kRegisters; ++index) {
    if (registers[index] == 0) continue;
    if (observe_from(start, counter, {index, registers[index]}, work) == Change::kCorrupt)
      return false;
  }
  return true;
}

}  // namespace torc::node::hyperloglog
