#include "daemon/node/operators/backup_desk.h"

#include <doctest/doctest.h>

#include "tests/daemon/node/fake_env.h"

namespace torc::node::backup_desk_test {
namespace {

TEST_CASE("backup desk: a daemon that cannot read all of its data says so") {
  for (const bool is_damaged : {false, true}) {
    Bench bench;
    bench.context.cluster.view = founded();
    if (is_damaged)
      bench.context.disk.note_read(3, {StatusCode::kCorruption, "a bad block"}, false);
    RingJson ring(bench.context.runtime, bench.context.cluster);
    BackupDesk desk(bench.context.runtime, bench.context.cluster, bench.context.time,
                    bench.context.disk, ring);
    desk.on_request(1, {});
    bench.complete({bench.take_request().tag, {}, storage::BackupList{}});
    const std::string& answer = std::get<TextReply>(bench.env.answers.at(1)).text;
    CHECK(answer.contains("\"is_damaged\":true") == is_damaged);
  }
}

TEST_CASE("backup desk: a write follows a backup, so that the new log has what a start needs") {
  Bench bench;
  bench.context.cluster.view = founded();
  RingJson ring(bench.context.runtime, bench.context.cluster);
  BackupDesk desk(bench.context.runtime, bench.context.cluster, bench.context.time,
                  bench.context.disk, ring);
  desk.on_request(1, {.step = {.kind = storage::BackupStep::kCreate, .name = "now"}});
  bench.complete({bench.take_request().tag, {}, storage::BackupList{}});
  const storage::StorageRequest write = bench.take_request();
  CHECK(std::holds_alternative<storage::WriteMeta>(write.op));
  bench.complete({write.tag, {}, storage::WriteMetaResult{}});
  CHECK(bench.env.answers.size() == 1);
}

TEST_CASE("backup desk: a part has the writes from before the hold, and no others") {
  using storage::BackupStep;
  for (const bool lapses : {false, true}) {
    Bench bench;
    bench.context.cluster.view = founded();
    Runtime& runtime = bench.context.runtime;
    RingJson ring(runtime, bench.context.cluster);
    BackupDesk desk(runtime, bench.context.cluster, bench.context.time, bench.context.disk, ring);
    Part replica;
    desk.on_request(1, {.id = 7, .hold_ms = 500});
    runtime.submit(replica, 1, storage::MergeRecords{});
    desk.on_request(2, {.step = {.kind = BackupStep::kCreate, .name = "now"}, .id = 7});
    REQUIRE(bench.env.submitted.size() == 1);  // the write behind all earlier ones
    bench.complete(bench.written());
    const storage::StorageRequest draft = bench.take_request();
    CHECK(std::get<BackupStep>(draft.op).kind == BackupStep::kDraft);
    CHECK(bench.env.submitted.empty());

    if (lapses) bench.advance(std::chrono::milliseconds(500));
    bench.complete({draft.tag, {}, storage::BackupList{.is_draft = true}});
    CHECK(std::holds_alternative<storage::MergeRecords>(bench.take_request().op));
    bench.complete(bench.written());
    const storage::StorageRequest last = bench.take_request();
    CHECK(std::get<BackupStep>(last.op).kind ==
          (lapses ? BackupStep::kDiscard : BackupStep::kCheck));
    CHECK_FALSE(bench.env.answers.contains(2));
    bench.complete({last.tag, {}, storage::BackupList{}});
    CHECK(std::holds_alternative<ErrorReply>(bench.env.answers.at(2)) == lapses);
  }
}

}  // namespace
}  // namespace torc::node::backup_desk_test
