// What the readers and writers of Redis's format share: its type codes, opcodes and checksum. Redis
// and Valkey agree on all up to version 11, and give later codes different meanings. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "storage/records/record.h"

namespace torc::rdb {

using storage::ValueType;

// These bits set the codes of Valkey, and of other forks, apart from those of Redis with the same
// byte.
constexpr uint16_t kOfValkey = 0x100;
constexpr uint16_t kOfOtherFork = 0x200;

// The kinds of values that Redis 6 and later write. The lower byte is the first one of the value,
// in the latest version that has the code.
enum class Code : uint16_t {
  kString = 0,
  kList = 1,
  kSet = 2,
  kHash = 4,
  kSortedSet = 5,
  kModule = 7,
  kIntset = 11,
  kSortedSetZiplist = 12,
  kHashZiplist = 13,
  kListZiplists = 14,
  kStream = 15,
  kHashListpack = 16,
  kSortedSetListpack = 17,
  kListListpacks = 18,
  kStreamWithCounts = 19,
  kSetListpack = 20,
  kStreamWithActivity = 21,
  kHashWithLifetimes = 24,
  kHashListpackWithLifetimes = 25,
  kStreamWithProducers = 26,
  kStreamWithReleases = 27,
  kArray = 28,
  kHashListpackWithTemplate = 29,
  kHashListpackWithTemplateId = 30,
  kHashWithTemplate = 31,
  kHashWithTemplateId = 32,
  kBitmap = 33,
  kSetListpackWithLifetimes = 34,
  kSetWithLifetimes = 35,
  kRateLimiter = 36,
  kValkeyHashWithLifetimes = kOfValkey | 22,
  kValkeyPathHash = kOfValkey | 23,
};

// Returns what the first byte of a value means in that version of the format. That may be none of
// the named codes.
Code code_in(uint8_t first, unsigned version);

// What a file has in the place of a Code.
enum class Opcode : uint8_t {
  kEnterpriseRecency = 107,
  kEnterpriseSlot = 121,
  kNoEviction = 241,
  kHashTemplate = 242,
  kKeyMetadata = 243,
  kValkeySlotImport = 243,
  kSlotSizes = 244,
  kFunctions = 245,
  kModuleData = 247,
  kIdleTime = 248,
  kFrequency = 249,
  kProperty = 250,
  kDatabaseSizes = 251,
  kExpiry = 252,
  kDatabase = 254,
  kEnd = 255,
};

constexpr unsigned kFirstValkeyVersion = 80;
// The marks of lengths of 4 and 8 bytes.
constexpr uint8_t kLength32 = 0x80;
constexpr uint8_t kLength64 = 0x81;
// Flags of an entry of a stream.
constexpr uint64_t kEntryIsDeleted = 1;
constexpr uint64_t kEntryHasSameFields = 2;

// A string is one element. It and those of a list have only a value, those of a set only a name.
struct Element {
  std::string_view name{};
  std::string_view value{};
  double score = 0;
  uint64_t expiry_ms = 0;  // of a field, since the Unix epoch; 0: never
};
using ElementVisitor = std::function<void(const Element&)>;

// CRC-64/Jones. `before` is that of the bytes before these.
uint64_t checksum_of(std::string_view bytes, uint64_t before = 0);

}  // namespace torc::rdb
