// Requests that move whole partitions, as BatchExecutor runs them between the others.
#include "storage/partitions/bulk.h"

#include <doctest/doctest.h>

#include "storage/executor/batch_executor.h"
#include "storage/keys/key_codec.h"
#include "storage/partitions/purge.h"
#include "storage/records/record.h"
#include "tests/storage/counting.h"
#include "tests/storage/faulty_engine.h"
#include "tests/storage/purging.h"

namespace torc::storage::bulk_test {
namespace {

std::string value_record(uint64_t hlc, std::string_view value) {
  return encode({.version = {hlc, NodeId{1}}, .value = value});
}

struct Disk {
  FaultyEngine engine;
  std::unique_ptr<BatchExecutor> executor = std::make_unique<BatchExecutor>(engine);

  // All of them, however many calls that takes.
  std::vector<StorageResult> run(std::vector<StorageRequest> requests) {
    std::vector<StorageResult> results;
    while (!requests.empty()) {
      for (auto& result : executor->execute_writes(requests, true)) {
        results.push_back(std::move(result));
      }
    }
    return results;
  }
  template <typename Op>
  StorageResult ask(Op op) {
    std::vector<StorageRequest> requests;
    requests.push_back({7, std::move(op)});
    StorageResult result = std::move(run(std::move(requests)).at(0));
    CHECK(result.tag == 7);
    return result;
  }
  void put(uint32_t partition, const std::string& key, const std::string& record) {
    REQUIRE(ask(MergeRecord{partition, key, record, 0}).status.ok());
  }
  std::string get(uint32_t partition, const std::string& key) {
    return std::get<ReadRecordResult>(ask(ReadRecord{partition, key}).value).record;
  }
  uint64_t open_snapshot() {
    return std::get<OpenSnapshotResult>(ask(OpenSnapshot{}).value).snapshot;
  }
  ReadBlockResult read(ReadBlock request) {
    StorageResult result = ask(std::move(request));
    REQUIRE(result.status.ok());
    return std::get<ReadBlockResult>(std::move(result.value));
  }
  uint64_t count_keys() { return live_keys(*executor); }
};

// The keys of a block, with their partitions: "3/a 3/b".
std::string keys(const std::string& block) {
  std::string text;
  RecordBlockReader reader(block);
  std::string_view engine_key;
  std::string_view record;
  while (reader.next(engine_key, record)) {
    const auto key = decode_data_key(engine_key);
    if (!text.empty()) text += ' ';
    text += std::to_string(key->partition) + "/" + std::string(key->key);
  }
  return text;
}

TEST_CASE("bulk: a whole catch-up leaves out old records only if the source has missed a purge") {
  Disk disk;
  disk.put(1, "old", value_record(3, "v"));
  disk.put(2, "new", value_record(9, "v"));
  disk.ask(WriteMeta{{{purged_name(1), "5"}, {purged_name(2), "5"}}});
  const auto read = [&](uint64_t purged, size_t bytes_max = 1000) {
    return disk.read({.partitions = {1, 2},
                      .bytes_max = bytes_max,
                      .if_purged_above = {purged, purged},
                      .reads_all = true});
  };
  CHECK(keys(read(5).block) == "1/old 2/new");
  CHECK(read(5).purged == std::vector<uint64_t>{0, 0});
  CHECK(keys(read(6).block) == "2/new");
  CHECK(read(6, 1).last_key == "old");  // what is left out ends a block, too
  CHECK(read(UINT64_MAX, 1).finished == 2);
}

TEST_CASE("bulk: a snapshot holds what was submitted before it, and nothing that comes after") {
  Disk disk;
  const auto results = disk.run({{1, MergeRecord{3, "a", value_record(1, "before"), 0}},
                                 {2, OpenSnapshot{}},
                                 {3, MergeRecord{3, "b", value_record(2, "after"), 0}}});
  REQUIRE(results.size() == 3);
  for (uint64_t i = 0; i < 3; ++i) CHECK(results[i].tag == i + 1);
  const uint64_t snapshot = std::get<OpenSnapshotResult>(results[1].value).snapshot;
  CHECK(snapshot != 0);
  CHECK(keys(disk.read({.snapshot = snapshot, .partitions = {3}}).block) == "3/a");
  CHECK(keys(disk.read({.snapshot = 0, .partitions = {3}}).block) == "3/a 3/b");

  CHECK(disk.open_snapshot() != snapshot);
  CHECK(disk.ask(CloseSnapshot{snapshot}).status.ok());
  const StorageResult closed = disk.ask(ReadBlock{.snapshot = snapshot, .partitions = {3}});
  CHECK(closed.status.code() == StatusCode::kInvalidArgument);
}

TEST_CASE("bulk: blocks follow each other through several partitions, in the order asked for") {
  Disk disk;
  for (const char* key : {"a", "b", "c"}) disk.put(5, key, value_record(1, "x"));
  disk.put(2, "z", value_record(1, "x"));
  disk.put(4, "not asked for", value_record(1, "x"));

  // Partition 9 holds nothing.
  const ReadBlockResult first = disk.read({.partitions = {5, 9, 2}, .records_max = 2});
  CHECK(keys(first.block) == "5/a 5/b");
  CHECK(first.finished == 0);
  CHECK(first.last_key == "b");
  CHECK(first.summary.records == 2);
  const ReadBlockResult second =
      disk.read({.partitions = {5, 9, 2}, .after = first.last_key, .records_max = 1});
  CHECK(keys(second.block) == "5/c");
  CHECK(second.finished == 2);
  CHECK(second.last_key.empty());
  const ReadBlockResult last = disk.read({.partitions = {2}, .bytes_max = 1});
  CHECK(keys(last.block) == "2/z");
  CHECK(last.finished == 1);
  CHECK(disk.read({.partitions = {9}}).finished == 1);
}

TEST_CASE("bulk: a block ends before what cannot be read, and the next one is refused") {
  Disk disk;
  for (const char* key : {"a", "b", "c"}) disk.put(5, key, value_record(1, "x"));
  disk.put(6, "d", value_record(1, "x"));
  const KeyRange range = partition_range(5);
  std::vector<std::string> stored;
  REQUIRE(disk.engine
              .scan(range.begin, range.end,
                    [&](std::string_view key, std::string_view) {
                      stored.emplace_back(key);
                      return true;
                    })
              .ok());
  disk.engine.unreadable = {stored.at(1)};
  const ReadBlockResult first = disk.read({.partitions = {6, 5}});
  CHECK(first.finished == 1);
  CHECK(first.summary.records == 2);
  CHECK(first.last_key == decode_data_key(stored[0])->key);
  const auto second = disk.ask(ReadBlock{.partitions = {5}, .after = first.last_key});
  CHECK(second.status.code() == StatusCode::kCorruption);

  disk.engine.unreadable = {stored.at(0)};
  const ReadBlockResult whole = disk.read({.partitions = {6, 5}});
  CHECK(whole.finished == 1);
  CHECK(whole.last_key.empty());
}

TEST_CASE("bulk: a stored block is joined with what is there, beside the named values") {
  Disk source;
  source.put(3, "newer here", value_record(5, "source"));
  source.put(3, "newer there", value_record(5, "source"));
  source.put(3, "only here", value_record(5, "source"));
  const ReadBlockResult block = source.read({.partitions = {3}});

  Disk disk;
  disk.put(3, "newer here", value_record(4, "own"));
  disk.put(3, "newer there", value_record(6, "own"));
  const StorageResult stored = disk.ask(StoreBlock{
      .block = block.block, .expected = block.summary, .values = {{"place", "behind it"}}});
  REQUIRE(stored.status.ok());
  CHECK(std::get<StoreBlockResult>(stored.value).bytes == block.block.size());
  CHECK(disk.get(3, "newer here") == value_record(5, "source"));
  CHECK(disk.get(3, "newer there") == value_record(6, "own"));
  CHECK(disk.get(3, "only here") == value_record(5, "source"));
  CHECK(disk.count_keys() == 3);

  // Not durable by itself, and neither is the place; the next state of the daemon makes both so.
  const auto place = [&] {
    return std::get<ReadMetaResult>(disk.ask(ReadMeta{{"place"}}).value).values.at(0);
  };
  CHECK(place() == "behind it");
  SUBCASE("a crash takes both") {
    disk.engine.crash();
    CHECK(place() == std::nullopt);
    CHECK(disk.get(3, "only here").empty());
  }
  SUBCASE("or none") {
    REQUIRE(disk.ask(WriteMeta{{{"other", "1"}}}).status.ok());
    disk.engine.crash();
    CHECK(place() == "behind it");
    CHECK(disk.get(3, "only here") == value_record(5, "source"));
  }
}

TEST_CASE(
    "bulk: what a source has purged is told with its blocks, and dropped where they are stored") {
  Disk source;
  source.put(3, "kept", value_record(5, "source"));
  source.put(3, "deleted", encode({.version = {7, NodeId{1}}, .tombstone = true}));
  CHECK(source.read({.partitions = {3, 4}}).purged == std::vector<uint64_t>{0, 0});
  purge_partition(*source.executor, {.partition = 3, .mark = {10, 0}});
  const ReadBlockResult block = source.read({.partitions = {3, 4}});
  CHECK(keys(block.block) == "3/kept");
  CHECK(block.purged == std::vector<uint64_t>{10, 0});

  Disk disk;
  disk.put(3, "kept", value_record(4, "own"));
  disk.put(3, "deleted", value_record(6, "a write that failed"));
  disk.put(3, "new", value_record(11, "own"));
  disk.put(4, "elsewhere", value_record(6, "own"));
  const auto store = [&](PurgedRange range) {
    REQUIRE(
        disk.ask(StoreBlock{
                     .block = block.block, .expected = block.summary, .purged = {std::move(range)}})
            .status.ok());
  };
  SUBCASE("in the part that the block covers") {
    store({.partition = 3, .after = "deleted", .hlc = 10});
    CHECK(!disk.get(3, "deleted").empty());
  }
  SUBCASE("at or below the version that was told") {
    store({.partition = 3, .hlc = 5});
    CHECK(!disk.get(3, "deleted").empty());
  }
  SUBCASE("all of it") {
    store({.partition = 3, .hlc = 10});
    CHECK(disk.get(3, "deleted").empty());
    CHECK(disk.count_keys() == 3);
    // The next one to copy from here hears of it, too.
    CHECK(disk.read({.partitions = {3}}).purged == std::vector<uint64_t>{10});
  }
  CHECK(disk.get(3, "kept") == value_record(5, "source"));
  CHECK(disk.get(3, "new") == value_record(11, "own"));
  CHECK(disk.get(4, "elsewhere") == value_record(6, "own"));
}

TEST_CASE("bulk: of a block that is not what was sent nothing is stored") {
  Disk disk;
  RecordBlockWriter writer;
  writer.add(data_key(3, "a"), value_record(1, "x"));
  writer.add(data_key(3, "b"), value_record(1, "x"));
  const BlockSummary summary = writer.summary();
  const std::string block = writer.take();
  const auto store = [&](std::string bytes, BlockSummary expected) {
    const Status status = disk.ask(StoreBlock{std::move(bytes), expected, {{"place", "x"}}}).status;
    CHECK(disk.get(3, "a").empty());
    CHECK(std::get<ReadMetaResult>(disk.ask(ReadMeta{{"place"}}).value).values.at(0) ==
          std::nullopt);
    return status.code();
  };
  CHECK(store(block.substr(0, block.size() - 1), summary) == StatusCode::kCorruption);
  CHECK(store(block.substr(0, block.size() / 2), summary) == StatusCode::kCorruption);
  CHECK(store(block, {1, summary.digest}) == StatusCode::kCorruption);
  std::string damaged = block;
  damaged.back() ^= 1;
  CHECK(store(damaged, summary) == StatusCode::kCorruption);

  RecordBlockWriter foreign;
  foreign.add(meta_key("identity"), "somebody else");
  const BlockSummary of_foreign = foreign.summary();
  CHECK(store(foreign.take(), of_foreign) == StatusCode::kInvalidArgument);
  disk.engine.write_status = {StatusCode::kIoError, "broken disk"};
  CHECK(store(block, summary) == StatusCode::kIoError);
}

TEST_CASE("bulk: a block whose old values do not fit into memory at once is stored in parts") {
  Disk disk;
  disk.executor = std::make_unique<BatchExecutor>(disk.engine, 1000);
  RecordBlockWriter writer;
  for (int i = 0; i < 20; ++i) {
    const std::string key = "key" + std::to_string(i);
    disk.put(3, key, value_record(1, std::string(400, 'o')));
    writer.add(data_key(3, key), value_record(2, "new"));
  }
  const BlockSummary summary = writer.summary();
  REQUIRE(disk.ask(StoreBlock{writer.take(), summary, {{"place", "x"}}}).status.ok());
  for (int i = 0; i < 20; ++i) {
    CHECK(disk.get(3, "key" + std::to_string(i)) == value_record(2, "new"));
  }
}

TEST_CASE("bulk: dropped partitions are empty and count for nothing; their neighbours stay") {
  Disk disk;
  for (uint32_t partition = 1; partition <= 4; ++partition) {
    disk.put(partition, "k", value_record(1, "x"));
  }
  const uint64_t snapshot = disk.open_snapshot();
  REQUIRE(disk.ask(DropPartitions{{2, 3, 9}}).status.ok());
  CHECK(keys(disk.read({.partitions = {1, 2, 3, 4}}).block) == "1/k 4/k");
  CHECK(disk.count_keys() == 2);
  CHECK(keys(disk.read({.snapshot = snapshot, .partitions = {2}}).block) == "2/k");
  // It can be filled again.
  disk.put(2, "k", value_record(1, "y"));
  CHECK(disk.count_keys() == 3);
}

// A block goes into one frame, and a client chooses how large the records are.
TEST_CASE("bulk: a block of several records keeps its limit, a large record has one of its own") {
  constexpr uint32_t kPartition = 1;
  constexpr size_t kLarge = 16 << 20;
  FaultyEngine engine;
  const auto executor = std::make_unique<BatchExecutor>(engine);
  std::vector<StorageRequest> merges;
  for (uint64_t i = 0; i < 20; ++i) {
    const std::string value(i == 12 ? kLarge : 80'000, 'v');
    merges.push_back(
        {.tag = i,
         .op = MergeRecord{.partition = kPartition,
                           .key = {static_cast<char>('a' + i)},
                           .record = encode({.version = {1, NodeId{1}}, .value = value}),
                           .now_ms = 0}});
  }
  while (!merges.empty()) executor->execute_writes(merges, true);

  BulkExecutor bulk(engine);
  ReadBlock request{.partitions = {kPartition}};
  uint64_t records = 0;
  for (size_t finished = 0; finished == 0;) {
    const auto read = bulk.read_block(request);
    REQUIRE(read);
    REQUIRE(read->summary.records > 0);
    records += read->summary.records;
    if (read->summary.records > 1) CHECK(read->block.size() <= request.bytes_max + 1000);
    finished = read->finished;
    request.after = read->last_key;
  }
  CHECK(records == 20);
}

TEST_CASE("bulk: the claim of an absent key keeps no purged value, and is not dropped itself") {
  const std::string claim =
      encode({.version = kNeverWritten, .tombstone = true, .old = OldForm{.claimed_at = 12}});
  Disk source;
  source.put(3, "deleted", claim);
  const ReadBlockResult block = source.read({.partitions = {3}});
  Disk disk;
  disk.put(3, "deleted", value_record(6, "stale"));
  disk.put(3, "claimed here", claim);
  REQUIRE(disk.ask(StoreBlock{.block = block.block,
                              .expected = block.summary,
                              .purged = {{.partition = 3, .hlc = 10}}})
              .status.ok());
  CHECK(disk.get(3, "deleted") == claim);
  CHECK(disk.get(3, "claimed here") == claim);
}

TEST_CASE("bulk: a store that has forgotten its purges makes no receiver delete anything") {
  Disk disk;
  REQUIRE(disk.ask(StoreBlock{.purged = {{.partition = 7, .hlc = 9}}}).status.ok());
  CHECK(disk.read({.partitions = {7}}).purged.at(0) == 9);
  REQUIRE(forget_purges(disk.engine).ok());
  CHECK(disk.read({.partitions = {7}}).purged.at(0) == 0);
}

}  // namespace
}  // namespace torc::storage::bulk_test
