#include "storage/keys/placed_keys.h"

#include <cassert>

#include "storage/common/fixed_bytes.h"

namespace torc::storage {
namespace {

constexpr char kDecisionKind = 'D';
constexpr char kPageKind = 'P';
constexpr size_t kPlacedBytesMin = kReservedPrefix.size() + 1 + sizeof(uint32_t) + 16;
constexpr size_t kNumberAt = kPlacedBytesMin - sizeof(uint64_t);

std::string begin_placed(char kind, uint32_t partition, size_t more_bytes) {
  std::string key;
  key.reserve(kPlacedBytesMin + more_bytes);
  key.append(kReservedPrefix).push_back(kind);
  append_fixed(key, partition);
  return key;
}

bool is_placed(std::string_view key, char kind) {
  return key.size() >= kPlacedBytesMin && key[kReservedPrefix.size()] == kind && is_reserved(key);
}

FixedReader behind_kind(std::string_view key) {
  return FixedReader(key.substr(kReservedPrefix.size() + 1));
}

}  // namespace

std::string decision_key(uint32_t partition, const Version& ballot) {
  std::string key = begin_placed(kDecisionKind, partition, 0);
  append_fixed(key, ballot);
  return key;
}

bool is_decision_key(std::string_view key) {
  return is_placed(key, kDecisionKind);
}

Version ballot_of_decision(std::string_view key) {
  assert(is_decision_key(key));
  FixedReader reader = behind_kind(key);
  reader.take<uint32_t>();
  return reader.take<Version>();
}

std::string page_key(const Generation& generation, uint64_t number) {
  std::string key = begin_placed(kPageKind, generation.partition, generation.key.size());
  append_fixed(key, generation.id);
  append_fixed(key, number);
  key.append(generation.key);
  return key;
}

bool is_page_key(std::string_view key) {
  return is_placed(key, kPageKind);
}

Generation generation_of_page(std::string_view key) {
  assert(is_page_key(key));
  FixedReader reader = behind_kind(key);
  return {reader.take<uint32_t>(), reader.take<uint64_t>(),
          std::string(key.substr(kPlacedBytesMin))};
}

uint64_t number_of_page(std::string_view key) {
  assert(is_page_key(key));
  return FixedReader(key.substr(kNumberAt)).take<uint64_t>();
}

std::string neighbours_of_page(std::string_view key) {
  constexpr uint64_t kNeighbours = 64;
  std::string name(key.substr(0, kNumberAt));
  append_fixed(name, number_of_page(key) / kNeighbours);
  return name;
}

std::string behind_page_keys() {
  return std::string(kReservedPrefix) + static_cast<char>(kPageKind + 1);
}

std::optional<uint32_t> named_partition(std::string_view key) {
  if (!is_page_key(key) && !is_decision_key(key)) return std::nullopt;
  return behind_kind(key).take<uint32_t>();
}

}  // namespace torc::storage
