// Records as the programs of formats 1 to 3 have written them. Their bytes are made by hand here,
// so that no change of old_record.proto or of the encoder goes unnoticed.
#include "storage/upgrade/old_record.h"

#include <doctest/doctest.h>

#include <string>
#include <string_view>

#include "storage/common/fixed_bytes.h"
#include "storage/common/varint.h"
#include "storage/records/causal.h"

namespace torc::storage::old_record_test {
namespace {

enum Field : uint8_t {
  kHlc = 1,
  kNode,
  kTombstone,
  kExpiryHlc,
  kExpiryNode,
  kOfHlc,
  kOfNode,
  kExpiresAt,
  kCausalBytes,
  kBallotHlc,
  kBallotNode,
  kLogBytes,
  kIsClaimed,
  kClaimedAt,
  kIsShed,
  kType,
  kLockBytes,
};

std::string fixed(Field field, uint64_t value) {
  std::string out;
  append_varint(out, uint64_t{field} << 3 | 1);
  append_fixed(out, value);
  return out;
}
std::string number(Field field, uint64_t value) {
  std::string out;
  append_varint(out, uint64_t{field} << 3);
  append_varint(out, value);
  return out;
}
std::string record_of(const std::string& header, std::string_view rest = {}) {
  std::string out;
  append_piece(out, header);
  return out.append(rest);
}

std::string written_at(uint64_t hlc) {
  return fixed(kHlc, hlc) + fixed(kNode, 1);
}
std::string expiry_of(uint64_t hlc, uint64_t expires_at) {
  return fixed(kExpiryHlc, 9) + fixed(kExpiryNode, 2) + fixed(kOfHlc, hlc) + fixed(kOfNode, 1) +
         (expires_at != 0 ? fixed(kExpiresAt, expires_at) : "");
}

// Owners compare bytes, so it must also be written back as it was.
RecordView read_back(const std::string& bytes) {
  const auto record = RecordView::parse(bytes);
  REQUIRE(record);
  CHECK(record->old);
  CHECK(encode(*record) == bytes);
  return *record;
}

TEST_CASE("old record: a value and a tombstone") {
  const std::string value = record_of(written_at(7), "v");
  CHECK(read_back(value) == RecordView{.version = {7, NodeId{1}}, .value = "v", .old = OldForm()});
  CHECK(is_bare_value(value));
  const std::string tombstone = record_of(written_at(7) + number(kTombstone, 1));
  CHECK(read_back(tombstone).tombstone);
  CHECK_FALSE(is_bare_value(tombstone));
}

TEST_CASE("old record: an expiry counts only for the value that it names") {
  const std::string expiring = record_of(written_at(7) + expiry_of(7, 100), "v");
  CHECK(read_back(expiring).expires_at() == 100);
  const std::string early = record_of(written_at(7) + expiry_of(8, 100), "v");
  CHECK(read_back(early).expires_at() == 0);
  const std::string persisted = record_of(written_at(7) + expiry_of(7, 0), "v");
  CHECK(read_back(persisted).expires_at() == 0);
  const std::string alone = record_of(expiry_of(7, 100));
  CHECK_FALSE(is_key(read_back(alone)));
  const std::string marker = record_of(written_at(7) + expiry_of(7, 100) + number(kIsShed, 1));
  CHECK_FALSE(read_back(marker).is_live(0));
}

TEST_CASE("old record: an atomic one has its type, lock and value behind its log") {
  const std::string bytes =
      record_of(written_at(7) + expiry_of(7, 100) + fixed(kBallotHlc, 5) + fixed(kBallotNode, 3) +
                    number(kLogBytes, 3) + number(kType, 2) + number(kLockBytes, 4),
                "loglockvalue");
  const RecordView record = read_back(bytes);
  CHECK(record.value == "value");
  CHECK(record.expiry_ms == 100);
  CHECK(record.type == ValueType::kList);
  CHECK(record.lock == "lock");
  CHECK(record.log.empty());
  CHECK(record.old.value_or(OldForm()).ballot == Version{5, NodeId{3}});
}

TEST_CASE("old record: siblings count, also beside a newer plain value") {
  CausalValue value;
  value.write({}, {5, NodeId{1}}, "a");
  value.write({}, {6, NodeId{2}}, "b");
  const std::string causal = value.encode();
  const std::string length = number(kCausalBytes, causal.size());
  for (const std::string& bytes :
       {record_of(written_at(7) + number(kTombstone, 1) + length, causal),
        record_of(written_at(7) + expiry_of(7, 100) + length, causal + "plain")}) {
    const RecordView record = read_back(bytes);
    CHECK(record.causal == causal);
    CHECK(record.is_live(100));
  }
}

TEST_CASE("old record: a claim, with or without a time, hides no value") {
  const std::string claimed = written_at(7) + number(kIsClaimed, 1);
  for (const std::string& bytes :
       {record_of(claimed, "v"), record_of(claimed + fixed(kClaimedAt, 8), "v")}) {
    CHECK(read_back(bytes).value == "v");
  }
}

TEST_CASE("old record: what is cut off, or what no writer can have meant, is refused") {
  const auto is_refused = [](std::string_view bytes) {
    const auto record = RecordView::parse(bytes);
    return !record && record.error().code() == StatusCode::kCorruption;
  };
  const std::string head = record_of(written_at(7));
  for (size_t kept = 1; kept < head.size(); ++kept) CHECK(is_refused(head.substr(0, kept)));
  CHECK(is_refused(std::string("\x80\x00", 2)));
  CHECK(is_refused("\xff\xff\xff\xff\x0f"));
  CHECK(is_refused(std::string("\xff\x7f").append(20000, '\0')));
  CHECK(is_refused(record_of(fixed(kNode, 1))));
  CHECK(is_refused(record_of(number(kTombstone, 1))));
  CHECK(is_refused(record_of(expiry_of(7, 100), "v")));
  for (const std::string& field :
       {number(kTombstone, 1), fixed(kExpiryHlc, 9), fixed(kExpiresAt, 100), fixed(kBallotHlc, 7),
        number(kCausalBytes, 2), number(kLogBytes, 1), number(kLockBytes, 1), number(kType, 1),
        number(kIsShed, 1)}) {
    CHECK(is_refused(record_of(written_at(7) + field, "v")));
  }
}

}  // namespace
}  // namespace torc::storage::old_record_test
