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

}  // namespace
}  // namespace torc::node::backup_desk_test
