// The line for large records: whoever reads one gets room in turn, and does no work before that.
#include <doctest/doctest.h>

#include "tests/daemon/node/data/data_env.h"

namespace torc::node::line_test {
namespace {

constexpr size_t kLarge = storage::kLargeRecordBytes;
constexpr RequestId kOther = RequestId{7} << 32;  // the first of another connection

// There is room for one read of "k" at a time.
struct LineEnv : DataEnv {
  explicit LineEnv(int members = 3) : DataEnv(members) {
    config.operation_bytes_max = 3 * kLarge;
    store("k", record);
    context.runtime.large_records.note("k", record.size());
  }
  // n2 and n3 answer what they were asked so far. How many reads that were.
  size_t answer_reads() {
    size_t reads = 0;
    for (const Sent& one : std::exchange(sent, {})) {
      if (one.to != peer_of(2)) continue;
      ++reads;
      for (const int member : {2, 3}) reply_read(member, one.message.read().operation(), record);
    }
    run_storage();
    coordinator->follow_up();
    return reads;
  }

  const std::string record = record_of(std::string(kLarge, 'v'), version_at(200, 3));
};

TEST_CASE("line: large reads begin one after the other, and a later one does not overtake") {
  LineEnv env;
  std::vector<RequestId> gets{env.get("k"), env.get("k"), env.get("k")};
  for (size_t done = 1; done <= 6; ++done) {
    CHECK(env.answer_reads() == 1);
    if (done <= 3) gets.push_back(env.get("k"));
    for (size_t i = 0; i < gets.size(); ++i) CHECK(env.answered(gets[i]) == (i < done));
  }
  CHECK(env.told(gets.back()).size() == kLarge);
  CHECK(env.coordinator->held_bytes() == 0);
}

TEST_CASE("line: the reads of clients that have hung up get every other turn") {
  LineEnv env;
  const RequestId first = env.get("k");
  for (RequestId i = 1; i <= 3; ++i) env.coordinator->on_get(kOther + i, {.key = "k", .level = {}});
  const RequestId before = env.get("k");
  env.coordinator->on_hang_up(connection_of(kOther));
  const RequestId after = env.get("k");
  for (const RequestId next : {first, kOther + 1, before, kOther + 2, after, kOther + 3}) {
    CHECK(env.answer_reads() == 1);
    CHECK(env.answered(next));
  }
  CHECK(env.coordinator->held_bytes() == 0);
}

TEST_CASE("line: a read does not wait for the whole burst of another connection") {
  LineEnv env;
  for (RequestId i = 1; i <= 4; ++i) env.coordinator->on_get(kOther + i, {.key = "k", .level = {}});
  const RequestId other = env.get("k");
  for (const RequestId next : {kOther + 1, kOther + 2, other, kOther + 3, kOther + 4}) {
    CHECK(env.answer_reads() == 1);
    CHECK(env.answered(next));
  }
}

TEST_CASE("line: what waits for a dead owner at level all keeps no turn from others") {
  LineEnv env;
  env.set_liveness(3, pb::DEAD);
  env.get("k", {Level::kAll});
  env.get("k");
  env.coordinator->follow_up();
  CHECK(env.sent_to(2) == 1);

  env.sent.clear();
  env.config.operation_bytes_max = 100 << 20;
  env.put("a", std::string(15 << 20, 'v'), {Level::kAll});
  env.put("b", std::string(2 << 20, 'v'));
  env.coordinator->follow_up();
  CHECK(env.sent_to(2) == 1);
}

TEST_CASE("line: small reads and writes pass it") {
  LineEnv env;
  for (int i = 0; i < 10; ++i) env.get("k");
  env.sent.clear();
  const RequestId get = env.get("small");
  env.reply_read(2, env.take_read(2).operation(), "");
  const RequestId put = env.put("other", std::string(kSmallBytesMax, 'v'));
  env.reply_merge(2, env.take_merge(2).operation());
  env.run_storage();
  CHECK(env.told(get) == "-");
  CHECK(env.reply<PutReply>(put) != nullptr);
}

TEST_CASE("line: one that is too late to finish does not begin, and says that nothing was done") {
  LineEnv env;
  env.get("k");
  const RequestId late = env.get("k");
  env.wait_ms(4500);
  const RequestId fresh = env.get("k");
  env.set_view(2);  // no event makes them begin
  env.answer_reads();
  CHECK(env.answer_reads() == 1);
  CHECK(env.told(fresh).size() == kLarge);
  env.wait_ms(500);
  CHECK(env.sent.empty());
  CHECK(env.error(late, ErrorReply::kUnavailable).message.contains("no room"));
  CHECK(env.coordinator->held_bytes() == 0);
  env.get("k");
  CHECK(env.answer_reads() == 1);
}

TEST_CASE("line: a record of unknown size that finds no room is asked for again in its turn") {
  LineEnv env(4);
  const std::string key = env.key_owned_by({2, 3, 4});
  const RequestId gets[] = {env.get(key), env.get(key)};
  const uint64_t second = env.take_read(2).operation();
  const uint64_t first = env.take_read(2).operation();
  env.reply_read(2, first, env.record);
  for (const int member : {2, 3, 4}) env.reply_read(member, second, env.record);
  env.sent.clear();
  env.wait_ms(2000);
  for (const auto& one : env.sent) {
    CHECK((one.message.read().operation() == first || one.message.read().summary()));
  }
  env.sent.clear();
  env.reply_read(3, first, env.record);
  env.coordinator->follow_up();
  CHECK(env.answer_reads() == 1);
  for (const RequestId get : gets) CHECK(env.told(get).size() == kLarge);
  CHECK(env.coordinator->held_bytes() == 0);
}

TEST_CASE("line: small writes of large causal keys take turns") {
  LineEnv env;
  for (RequestId id = 100; id < 110; ++id) env.coordinator->on_causal_put(id, {"k", {"v"}, ""});
  CHECK(env.sent_to(2) == 1);
}

TEST_CASE("line: a causal write that waits in it holds up no other write") {
  LineEnv env;
  env.config.operation_bytes_max = 100 << 20;
  for (RequestId id = 100; id < 400; ++id) env.coordinator->on_causal_put(id, {"k", {"v"}, ""});
  env.coordinator->on_causal_put(1000, {"k", {std::string(kLarge, 'v')}, ""});
  env.sent.clear();
  env.put("other", std::string(kValueBytesMax, 'v'));
  CHECK(env.sent_to(2) == 1);
}

TEST_CASE("line: a daemon that is no owner learns the size of a record from the replies") {
  LineEnv env(4);
  const std::string key = env.key_owned_by({2, 3, 4});
  for (const std::string& record : {env.record, std::string()}) {
    env.get(key);
    const uint64_t operation = env.take_read(2).operation();
    for (const int member : {2, 3, 4}) env.reply_read(member, operation, record);
    CHECK(env.context.runtime.large_records.bytes_of(key) == record.size());
  }
}

TEST_CASE("line: a record that is much larger than expected needs a new turn") {
  LineEnv env(4);
  env.config.operation_bytes_max = 8 * kLarge;
  const std::string key = env.key_owned_by({2, 3, 4});
  env.context.runtime.large_records.note(key, kLarge);
  for (int i = 0; i < 4; ++i) env.get(key);
  const std::string larger = record_of(std::string(3 * kLarge, 'v'), version_at(200, 3));
  for (int i = 0; i < 4; ++i) env.reply_read(2, env.take_read(2).operation(), larger);
  env.coordinator->follow_up();
  CHECK(env.coordinator->held_bytes() == larger.size());
}

TEST_CASE("line: a read that can do without the large record goes on while it waits") {
  LineEnv env(4);
  const std::string key = env.key_owned_by({2, 3, 4});
  env.get("k");
  env.sent.clear();
  const RequestId get = env.get(key);
  const uint64_t operation = env.take_read(2).operation();
  env.reply_read(2, operation, env.record);
  env.reply_read(3, operation, record_of("newer", version_at(300, 3)));
  env.reply_read(4, operation, "");
  env.reply_merge(4, env.take_merge(4).operation(), pb::BUSY);
  env.wait_ms(300);
  env.reply_merge(4, env.take_merge(4).operation());
  CHECK(env.told(get) == "newer");
}

TEST_CASE("line: it waits for answers that clients are taking, but for one second at most") {
  LineEnv env;
  env.context.runtime.client_bytes.all = env.config.operation_bytes_max;
  const RequestId get = env.get("k");
  CHECK(env.answer_reads() == 0);
  SUBCASE("they are taken") {
    env.context.runtime.client_bytes.all = 0;
  }
  SUBCASE("they are not") {
    env.wait_ms(1000);
  }
  SUBCASE("they are not, and a later client that has hung up is next") {
    env.wait_ms(900);
    env.coordinator->on_get(kOther, {.key = "k", .level = {}});
    env.coordinator->on_hang_up(connection_of(kOther));
    env.wait_ms(100);
    env.coordinator->follow_up();
    CHECK(env.answer_reads() == 1);
  }
  env.coordinator->follow_up();
  CHECK(env.answer_reads() == 1);
  CHECK(env.told(get).size() == kLarge);
}

TEST_CASE("line: that second does not begin again for a newcomer with an earlier round") {
  LineEnv env;
  env.context.runtime.client_bytes.all = env.config.operation_bytes_max;
  for (int i = 0; i < 3; ++i) env.get("k");
  env.wait_ms(1000);
  env.coordinator->on_get(kOther, {.key = "k", .level = {}});
  for (int i = 0; i < 4; ++i) {
    env.coordinator->follow_up();
    CHECK(env.answer_reads() == 1);
  }
  CHECK(env.coordinator->running() == 0);
}

TEST_CASE("line: a read of some hundred KiB does not wait for those of many MiB") {
  LineEnv env;
  env.config.operation_bytes_max = 20 << 20;
  env.context.runtime.large_records.note("huge", 8 << 20);
  for (int i = 0; i < 10; ++i) env.get("huge");
  env.sent.clear();
  const RequestId get = env.get("k");
  CHECK(env.answer_reads() == 1);
  CHECK(env.told(get).size() == kLarge);
}

TEST_CASE("line: large writes leave room for its first") {
  LineEnv env;
  const std::string value(kLarge / 2, 'v');
  for (int i = 0; i < 5; ++i) REQUIRE_FALSE(env.answered(env.put("w", value)));
  const uint64_t write = env.take_merge(2).operation();
  env.get("k");
  env.reply_merge(2, write);
  env.run_storage();
  env.error(env.put("w", value), ErrorReply::kUnavailable);
}

TEST_CASE("line: writes keep a quarter of the room, however much the reads hold and wait for") {
  LineEnv env;
  for (const RequestId id : {100, 101}) env.coordinator->on_causal_put(id, {"k", {"v"}, ""});
  REQUIRE(env.coordinator->held_bytes() > env.config.operation_bytes_max);
  const std::string value(env.config.operation_bytes_max / 9, 'v');
  for (int i = 0; i < 2; ++i) CHECK_FALSE(env.answered(env.put("w", value)));
  env.error(env.put("w", value), ErrorReply::kUnavailable);
}

TEST_CASE("line: a value that was read for another expiry is not refused for lack of room") {
  LineEnv env;
  env.get("k");
  PutRequest put;
  put.key = "other";
  put.value = std::string(2 * kLarge, 'v');
  env.error(env.put(put), ErrorReply::kUnavailable);
  put.expiry_of = version_at(200, 3);
  CHECK_FALSE(env.answered(env.put(put)));
}

TEST_CASE("large records: a small write makes a key small only if it wins") {
  LineEnv env;
  env.store("k", record_of(std::string(kLarge, 'v'),
                           version_at(storage::Hlc::from_ms(DataEnv::kStartWallMs - 5), 3)));
  PutRequest put;
  put.key = "k";
  put.written_at_ms = 1000;
  env.put(put);
  CHECK(env.context.runtime.large_records.bytes_of("k") > kLarge);
  env.run_storage();
  CHECK(env.context.runtime.large_records.bytes_of("k") > kLarge);
  env.put("k", "small");
  env.run_storage();
  CHECK(env.context.runtime.large_records.bytes_of("k") == 0);
}

TEST_CASE("line: reads of 200 KB take turns, and one of 100 KB passes them and their writes") {
  LineEnv env;
  env.config.operation_bytes_max = 1 << 20;
  env.context.runtime.large_records.note("200", 200'000);
  env.context.runtime.large_records.note("100", 100'000);
  for (int i = 0; i < 100; ++i) env.get("200");
  CHECK(env.sent_to(2) == 2);
  PutRequest put;
  put.key = "200";
  put.value = std::string(200'000, 'v');
  put.expiry_of = version_at(200, 3);
  for (int i = 0; i < 5; ++i) REQUIRE_FALSE(env.answered(env.put(put)));
  env.sent.clear();
  for (int i = 0; i < 10; ++i) env.get("100");
  CHECK(env.sent_to(2) == 1);
}

TEST_CASE("line: small requests have a reserve while large ones hold all the room") {
  LineEnv env;
  env.put("large", std::string(env.config.operation_bytes_max, 'v'));
  env.sent.clear();
  const RequestId get = env.get("small");
  const uint64_t operation = env.take_read(2).operation();
  for (const int member : {2, 3})
    env.reply_read(member, operation, record_of("v", version_at(200, 3)));
  CHECK(env.told(get) == "v");
  const std::string value(kSmallBytesMax, 'v');
  for (size_t i = 0; i < env.config.operation_bytes_max / 8 / value.size(); ++i)
    CHECK_FALSE(env.answered(env.put("small", value)));
  env.error(env.put("small", value), ErrorReply::kUnavailable);
}

TEST_CASE("line: a long one leaves room for the first of another") {
  LineEnv env;
  env.config.operation_bytes_max = 16 * kLarge;
  env.context.runtime.client_bytes.all = 10 * kLarge;
  env.context.runtime.large_records.note("huge", 4 * kLarge + 1025);  // just in the next class
  for (int i = 0; i < 100; ++i) env.get("k");
  env.get("huge");
  CHECK(env.answer_reads() == 5);
  CHECK(std::ranges::any_of(env.sent,
                            [](const auto& one) { return one.message.read().key() == "huge"; }));
}

TEST_CASE("line: answers that clients do not take stop no read, while small writes run beside it") {
  for (const size_t bytes : {20'000, 60'000, 100'000, 300'000}) {
    LineEnv env(4);
    env.context.runtime.client_bytes.all = env.config.operation_bytes_max;
    const std::string key = env.key_owned_by({2, 3, 4});
    env.put("small", "v");
    const RequestId get = env.get(key);
    const uint64_t operation = env.take_read(2).operation();
    for (int round = 0; round < 2; ++round) {
      for (const int member : {2, 3})
        env.reply_read(member, operation, record_of(std::string(bytes, 'v'), version_at(200, 3)));
      env.wait_ms(1000);
      env.coordinator->follow_up();
    }
    CHECK(env.told(get).size() == bytes);
  }
}

TEST_CASE("line: a value is read for another expiry only when earlier ones are written back") {
  // A value of 1 MiB is of a smaller class than its record.
  for (const size_t bytes : {size_t{20'000}, size_t{1} << 20, kValueBytesMax}) {
    CAPTURE(bytes);
    LineEnv env(4);
    env.config.operation_bytes_max = 512 << 20;
    const std::string key = env.key_owned_by({2, 3, 4});
    const std::string record = record_of(std::string(bytes, 'v'), version_at(200, 3));
    env.context.runtime.large_records.note(key, record.size());
    PutRequest put;
    put.key = key;
    put.value = std::string(bytes, 'v');
    put.expiry_of = version_at(200, 3);
    for (size_t held = 0; fits_beside(held, record.size()); held += bytes) env.put(put);
    const auto answer_all = [&] {
      for (const auto& one : std::exchange(env.sent, {})) {
        for (const int member : {2, 3}) {
          if (one.to != peer_of(member)) continue;
          if (one.message.has_read())
            env.reply_read(member, one.message.read().operation(), record);
          if (one.message.has_merge()) env.reply_merge(member, one.message.merge().operation());
        }
      }
      env.coordinator->follow_up();
    };
    auto writes = std::exchange(env.sent, {});
    const size_t held = env.coordinator->held_bytes();
    const RequestId rewrite = env.get(key, {}, true);
    const RequestId plain = env.get(key);
    answer_all();
    CHECK(env.told(plain).size() == bytes);
    CHECK_FALSE(env.answered(rewrite));
    CHECK(env.coordinator->held_bytes() == held);

    env.sent = std::move(writes);
    for (int round = 0; round < 4; ++round) answer_all();
    CHECK(env.told(rewrite).size() == bytes);
    CHECK(env.coordinator->held_bytes() == 0);
  }
}

TEST_CASE("line: writes of long keys take turns, however small their values are") {
  DataEnv env;
  const std::string pad(60'000, 'k');
  for (int i = 0; i < 200; ++i) env.put(pad + std::to_string(i), "v");
  CHECK(env.sent_to(2) == (4 << 20) / (pad.size() + 2));
}

}  // namespace
}  // namespace torc::node::line_test
