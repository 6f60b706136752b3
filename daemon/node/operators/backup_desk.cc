#include "daemon/node/operators/backup_desk.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "daemon/node/operators/ring_json.h"

namespace torc::node {
namespace {

// The tool knows these two.
constexpr const char* kOtherBackupWords = "another backup is being made";
constexpr const char* kLapsedWords = "its hold on the writes has lapsed";

storage::WriteMeta empty_write() {
  return {{}, {"backup"}};
}

// Writes keep their order, so this ends after all that were submitted before.
Task<> drain_writes(Runtime& runtime) {
  co_await result_of(runtime, empty_write());
}

}  // namespace

using nlohmann::ordered_json;
using storage::BackupStep;

void BackupDesk::on_request(RequestId id, BackupRequest request) {
  if (request.hold_ms) return hold(id, request);
  if (request.step.kind == BackupStep::kCreate) {
    if (!creation_.empty() || (hold_ && hold_->id != request.id))
      return refuse(id, kOtherBackupWords);
    return creation_.start(create(id, std::move(request)));
  }
  if (steps_.size() == kRunningMax)
    return refuse(id, "too many requests about backups are running");
  steps_.start(run(id, std::move(request.step)));
}

Task<> BackupDesk::run(RequestId id, BackupStep step) {
  const bool flushes = step.kind == BackupStep::kPrepare;
  if (flushes && obstacle() != nullptr) co_return refuse(id, obstacle());
  const storage::StorageResult result = co_await result_of(runtime_, std::move(step));
  // A flush begins a new log, which lacks what a start needs until any write (logged_keys.h).
  if (flushes) runtime_.submit(empty_write());
  answer(id, result);
}

void BackupDesk::hold(RequestId id, const BackupRequest& request) {
  if (request.hold_ms == 0U) {
    if (hold_ && hold_->id == request.id) release();
  } else if (hold_ || !creation_.empty()) {
    return refuse(id, kOtherBackupWords);
  } else {
    drains_.start(drain_writes(runtime_));
    runtime_.hold_writes();
    const Instant end = runtime_.now.at + std::chrono::milliseconds(request.hold_ms.value_or(0));
    hold_ = {.id = request.id, .timer = runtime_.deadlines.set(end, *this, 0)};
  }
  runtime_.env.answer(id, TextReply{"OK"});
}

void BackupDesk::release() {
  if (!hold_) return;
  runtime_.deadlines.cancel(hold_->timer);
  hold_.reset();
  runtime_.release_writes();
}

Task<> BackupDesk::create(RequestId id, BackupRequest request) {
  if (request.id != 0 && !hold_) co_return refuse(id, kLapsedWords);
  if (obstacle() != nullptr) {
    release();
    co_return refuse(id, obstacle());
  }
  BackupStep& step = request.step;
  const std::string name =
      ordered_json(step.name).dump(-1, ' ', false, ordered_json::error_handler_t::replace);
  // With the cluster, the epoch and the ring, a restore knows which parts are enough.
  step.about = "{\"backup\":" + name + ",\"backup_id\":\"" + std::to_string(request.id) +
               "\",\"expiry_lead_ms\":" + std::to_string(time_.expiry_lead_ms()) +
               ",\"knows_time\":" + (time_.is_sure() ? "1," : "0,") + ring_.text().substr(1);
  co_await drains_.join();

  step.kind = BackupStep::kDraft;
  storage::StorageResult result = co_await result_of(runtime_, step);
  step.about.clear();  // the draft has it, and a ring is large
  const bool has_lapsed = request.id != 0 && !hold_;
  release();
  runtime_.submit(empty_write());          // as after any flush
  if (result.status.ok() && has_lapsed) {  // the draft may have later writes
    step.kind = BackupStep::kDiscard;
    co_await result_of(runtime_, step);
    co_return refuse(id, kLapsedWords);
  }

  // It is read back a piece at a time, so that scans go on.
  step.kind = BackupStep::kCheck;
  while (result.status.ok() && std::get<storage::BackupList>(result.value).is_draft)
    result = co_await result_of(runtime_, step);
  answer(id, result);
}

const char* BackupDesk::obstacle() const {
  // The owners that the backup names must have all data of their partitions.
  if (cluster_.view->unsettled_count() > 0)
    return "data is moving between members (torc migration); back up when it has moved";
  return disk_.is_doubtful ? kDoubtWords : nullptr;
}

void BackupDesk::refuse(RequestId id, std::string why) {
  runtime_.env.answer(id, ErrorReply{ErrorReply::kBusy, std::move(why)});
}

void BackupDesk::answer(RequestId id, const storage::StorageResult& result) {
  if (!result.status.ok()) {
    const bool is_full = result.status.code() == StatusCode::kDiskFull;
    return runtime_.env.answer(id, ErrorReply{is_full ? ErrorReply::kDiskFull : ErrorReply::kError,
                                              result.status.message()});
  }
  const auto& list = std::get<storage::BackupList>(result.value);
  ordered_json backups = ordered_json::array();
  for (const auto& backup : list.backups) {
    backups.push_back(
        {{"name", backup.name}, {"bytes", backup.bytes}, {"is_whole", backup.is_whole}});
  }
  ordered_json answer = {
      {"me", cluster_.name_of(cluster_.self)},
      {"cluster_id", NodeId{cluster_.view->topology().body().cluster_id()}.to_string()},
      {"epoch", cluster_.view->layout_epoch()},
      {"path", list.path},
      {"is_damaged", !disk_.unreadable.empty()},
      {"backups", std::move(backups)}};
  if (!list.about.empty()) answer["about"] = list.about;
  runtime_.env.answer(
      id, TextReply{answer.dump(-1, ' ', false, ordered_json::error_handler_t::replace)});
}

}  // namespace torc::node
