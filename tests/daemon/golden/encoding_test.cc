// The bytes that daemons send each other and store.
#include <doctest/doctest.h>

#include <string>
#include <utility>

#include "daemon/node/base/messages/batch_entries.h"
#include "daemon/node/base/messages/frame.h"
#include "daemon/node/base/shared/key_log.h"
#include "storage/keys/key_codec.h"
#include "storage/records/causal.h"
#include "storage/transactions/decision.h"
#include "storage/transactions/intent.h"
#include "tests/daemon/golden/golden.h"

namespace torc::golden::encoding_test {
namespace {

using node::ReplyHead;
using node::Verb;
using storage::RecordView;
using storage::ValueType;

constexpr storage::Version kVersion{0x0102030405060708, NodeId{0x1112131415161718}};

template <typename... Enums>
std::string numbers_of(Enums... values) {
  return hex(std::string{static_cast<char>(values)...});
}

TEST_CASE("golden bytes: the numbers of verbs, statuses and types") {
  using enum Verb;
  CHECK(numbers_of(kRead, kAsk, kRenew, kRelease, kNotice, kCheck, kIsReplaced, kStore, kIntend,
                   kRewrite, kWeak, kRepair) == "000102030405060708090a0b");
  CHECK(numbers_of(ReplyHead::kOk, ReplyHead::kRefused, ReplyHead::kMustRead, ReplyHead::kBusy,
                   ReplyHead::kLater, ReplyHead::kDiskFull, ReplyHead::kWaits,
                   ReplyHead::kFailed) == "0001020304050607");
  CHECK(numbers_of(storage::Wanted::kIfTyped, storage::Wanted::kHead, storage::Wanted::kWhole) ==
        "000102");
  CHECK(numbers_of(ValueType::kString, ValueType::kHash, ValueType::kList, ValueType::kSet,
                   ValueType::kSortedSet, ValueType::kStream,
                   ValueType::kPagedString) == "00010203040506");
}

TEST_CASE("golden bytes: the entries of a batch and of its reply") {
  std::string request;
  node::append_entry(request,
                     node::RequestHead{.round = 0x0102030405060708,
                                       .ballot = 0x1112131415161718,
                                       .key_bytes = 3,
                                       .record_bytes = 0x21222324,
                                       .lease_ms = 0x3132,
                                       .verb = Verb::kAsk,
                                       .wanted = storage::Wanted::kWhole,
                                       .remark = node::Remark::kMayRetry,
                                       .flag = {.holds = 3},
                                       .gives_way = 4,
                                       .passes_flush = 5},
                     "key");
  CHECK(hex(request) == "08070605040302011817161514131211030000002423222132310102010304056b6579");
  std::string reply;
  node::append_entry(reply,
                     ReplyHead{.round = 0x0102030405060708,
                               .record_bytes = 0x11121314,
                               .kept_bytes = 4,
                               .status = ReplyHead::kLater,
                               .existed = 1,
                               .is_unsteady = 2,
                               .is_noticed = 3},
                     "head");
  CHECK(hex(reply) == "080706050403020114131211040000000401020368656164");
}

TEST_CASE("golden bytes: a frame") {
  pb::Envelope message;
  message.set_from(7);
  message.mutable_batch()->set_epoch(3);
  message.mutable_batch()->set_entries("entries");
  std::string frame;
  node::FrameWriter writer(frame);
  REQUIRE(writer.append(message, 0x0102030405060708));
  writer.finish();
  CHECK(hex(frame) ==
        "544f52430b00000018000000080706050403020133e3f05b91086d4a1709070000000000000082050b080312"
        "07656e7472696573");
}

TEST_CASE("golden bytes: records, with each of their flags") {
  const auto bytes_of = [](const RecordView& record) { return hex(storage::encode(record)); };
  CHECK(bytes_of({.version = kVersion, .value = "v"}) == "00000807060504030201181716151413121176");
  CHECK(bytes_of({.version = kVersion, .tombstone = true}) ==
        "000108070605040302011817161514131211");
  CHECK(bytes_of({.version = kVersion, .expiry_ms = 1'700'000'000'000, .is_shed = true}) ==
        "000a080706050403020118171615141312110068e5cf8b010000");
  CHECK(bytes_of({.version = kVersion,
                  .value = "v",
                  .expiry_ms = 1'700'000'000'000,
                  .log = storage::kWeakLog,
                  .type = ValueType::kList,
                  .flush = 300}) ==
        "009c080706050403020118171615141312112c01000000000000020068e5cf8b01000001007776");
  storage::CausalValue causal;
  causal.write({}, storage::dot_of(kVersion, 1, false), "milk");
  causal.horizon = 5;
  causal.log = {
      4, {{storage::dot_of({kVersion.hlc + 2, kVersion.node}, 0, true), causal.seen, "eggs"}}};
  const std::string siblings = causal.encode();
  CHECK(bytes_of({.version = kVersion, .tombstone = true, .causal = siblings}) ==
        "004108070605040302011817161514131211720000000a1209080706050403020111010040b7842e5d0e1218"
        "09080706050403020111010040b7842e5d0e1a046d696c6b1905000000000000002104000000000000002a30"
        "0a18090a07060504030201110000705e4b0469d21a0465676773121209080706050403020111010040b7842e"
        "5d0e1801");
}

TEST_CASE("golden bytes: the log of a key") {
  const std::string first =
      node::KeyLog{.base = 1, .forgotten = 2, .changed = 3, .made = 4}.encode(kVersion, true);
  const node::KeyLog log = node::KeyLog::of({.version = kVersion, .value = "v", .log = first});
  CHECK(hex(log.encode({kVersion.hlc + 2, NodeId{9}}, true)) ==
        "01000000000000000200000000000000030000000000000004000000000000000a0706050403020109000000"
        "0000000008070605040302011817161514131211");
}

TEST_CASE("golden bytes: intents, proofs and decisions") {
  const std::string decision = storage::decision_key(0x0a0b, kVersion);
  CHECK(hex(decision) ==
        "ff00746f726300726573657276656400440b0a000008070605040302011817161514131211");
  const RecordView before{.version = {1, NodeId{2}}, .value = "old", .expiry_ms = 9, .log = "w"};
  const RecordView after{.version = kVersion, .value = "new", .type = ValueType::kSet};
  CHECK(hex(storage::encode_intent(&before, after, "decision", {"proof"})) ==
        "002408070605040302010000000000000000032000086465636973696f6e0801000570726f6f660009000000"
        "0000000003000000776e65776f6c64");
  CHECK(hex(storage::encode_intent(nullptr, after, "decision")) ==
        "002408070605040302010000000000000000030a00086465636973696f6e046e6577");
  CHECK(hex(storage::encode_with_proofs(after, {"one", "two"})) ==
        "002408070605040302011817161514131211030c00000c0200036f6e650374776f6e6577");
  storage::CollectionWriter keys;
  keys.add("a");
  keys.add(std::string(130, 'b'));
  CHECK(hex((std::string(storage::kUndecidedMark) + keys.take()).substr(0, 16)) ==
        "ffffffff020000000161820162626262");
}

TEST_CASE("golden bytes: the keys of records and pages") {
  CHECK(hex(storage::data_key(0x0a0b, "key")) == "6400000a0ba05165e36b6579");
  CHECK(hex(storage::stored_key(3, "key")) == "ff00746f7263007265736572766564004e036b6579");
  CHECK(hex(storage::data_key(7, storage::page_key({7, 0x0102030405060708, "key"}, 65))) ==
        "6400000007e6140069ff00746f72630072657365727665640050070000000807060504030201410000000000"
        "00006b6579");
}

}  // namespace
}  // namespace torc::golden::encoding_test
