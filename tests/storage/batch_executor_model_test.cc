// Random batches, failures and crashes, held against a map from key to record that joins every
// write, whoever it is from.
#include <doctest/doctest.h>
#include <rapidcheck.h>

#include <algorithm>
#include <map>

#include "storage/executor/batch_executor.h"
#include "storage/records/reconcile.h"
#include "tests/storage/any_record.h"
#include "tests/storage/counting.h"
#include "tests/storage/faulty_engine.h"

namespace torc::storage::batch_executor_model_test {
namespace {

using Key = std::pair<uint32_t, std::string>;

struct Model {
  std::map<Key, std::string> records;
  std::map<std::string, std::string> meta;
  bool operator==(const Model&) const = default;

  uint64_t keys() const {
    return static_cast<uint64_t>(std::ranges::count_if(records, [](const auto& entry) {
      const RecordView record = RecordView::parse(entry.second).value();
      return record.version && !record.tombstone;
    }));
  }
};

struct Expected {
  bool operator()(const ReadRecord& read, const ReadRecordResult& result) const {
    const auto it = model.records.find({read.partition, read.key});
    return result.record == (it == model.records.end() ? "" : it->second);
  }
  bool operator()(const MergeRecord& merge, const MergeRecordResult& result) const {
    std::string& stored = model.records[{merge.partition, merge.key}];
    const std::string before = stored;
    const RecordView old = RecordView::parse(before).value();
    const RecordView incoming = RecordView::parse(merge.record).value();
    const RecordView joined = join(old, incoming);
    stored = encode(joined);
    return result.stored == joined.version &&
           result.existed == (incoming.tombstone && old.is_live(merge.now_ms));
  }
  bool operator()(const MergeRecords& many, const MergeRecordsResult& result) const {
    return std::ranges::equal(many.merges, result.results, [this](auto& merge, auto& merged) {
      return merged && (*this)(merge, *merged);
    });
  }
  bool operator()(const ReadMeta& read, const ReadMetaResult& result) const {
    std::vector<std::optional<std::string>> values;
    for (const std::string& name : read.names) {
      const auto it = model.meta.find(name);
      values.push_back(it == model.meta.end() ? std::nullopt : std::optional(it->second));
    }
    return result.values == values;
  }
  bool operator()(const WriteMeta& write, const WriteMetaResult&) const {
    for (const auto& [name, value] : write.values) model.meta[name] = value;
    return true;
  }
  bool operator()(const ReadUsage&, const ReadUsageResult&) const { return true; }
  bool operator()(const auto&, const auto&) const { return false; }

  Model& model;
};

std::string any_key() {
  return std::string(1, *rc::gen::inRange('a', 'e'));
}

StorageRequest any_request(uint64_t tag, bool reads_only) {
  const auto partition = *rc::gen::inRange<uint32_t>(0, 3);
  switch (*rc::gen::inRange(0, reads_only ? 3 : 9)) {
    case 0:
      return {tag, ReadRecord{partition, any_key()}};
    case 1:
      return {tag, ReadMeta{{any_key(), any_key()}}};
    case 2:
      return {tag, ReadUsage{}};
    case 3:
      return {tag, WriteMeta{{{any_key(), std::to_string(tag)}, {any_key(), "x"}}}};
    case 4: {
      MergeRecords many;
      for (int i = *rc::gen::inRange(1, 6); i > 0; --i) {
        const std::string record = encode(any_record());
        if (!record.empty())
          many.merges.push_back({partition, any_key(), record, 0, Origin::kClient});
      }
      return {tag, std::move(many)};
    }
    default: {
      const std::string record = encode(any_record());
      if (record.empty()) return {tag, ReadRecord{partition, any_key()}};
      return {tag, MergeRecord{partition, any_key(), record, *rc::gen::inRange<uint64_t>(0, 5),
                               *rc::gen::element(Origin::kClient, Origin::kRepair)}};
    }
  }
}

TEST_CASE(
    "batch executor: random batches, failures and crashes leave what a simple map would hold") {
  CHECK(rc::check("model", [] {
    FaultyEngine engine;
    auto executor = std::make_unique<BatchExecutor>(engine);
    Model model;
    Model durable;
    for (int steps = *rc::gen::inRange(1, 10); steps > 0; --steps) {
      const bool reads_only = *rc::gen::inRange(0, 3) == 0;
      const bool sync = *rc::gen::inRange(0, 2) == 0;
      const bool fails = *rc::gen::inRange(0, 4) == 0;
      std::vector<StorageRequest> requests;
      for (int i = *rc::gen::inRange(1, 12); i > 0; --i) {
        requests.push_back(any_request(requests.size(), reads_only));
      }
      engine.write_status = fails ? Status(StatusCode::kIoError, "failed") : Status();
      const int writes_before = engine.writes;
      auto left = requests;
      const auto results =
          reads_only ? executor->execute_reads(left) : executor->execute_writes(left, sync);
      // The others are not run at all: the model goes on from what was.
      RC_ASSERT(!results.empty());
      RC_ASSERT(results.size() + left.size() == requests.size());
      RC_ASSERT(engine.writes - writes_before <= (reads_only ? 0 : 1));
      if (fails && engine.writes > writes_before) {
        for (const StorageResult& result : results) RC_ASSERT(!result.status.ok());
      } else {
        for (size_t i = 0; i < results.size(); ++i) {
          RC_ASSERT(results[i].status.ok());
          RC_ASSERT(results[i].tag == i);
          RC_ASSERT(std::visit(Expected{model}, requests[i].op, results[i].value));
        }
        RC_ASSERT(live_keys(*executor) == model.keys());
      }
      if (*rc::gen::inRange(0, 4) == 0) RC_ASSERT(executor->sync().ok());
      if (engine.unsynced_batches() == 0) durable = model;
      if (*rc::gen::inRange(0, 5) == 0) {
        engine.crash();
        model = durable;
        executor = std::make_unique<BatchExecutor>(engine);
      }
    }
    RC_ASSERT(live_keys(*executor) == model.keys());
  }));
}

}  // namespace
}  // namespace torc::storage::batch_executor_model_test
