#include "daemon/node/operators/backup_desk.h"

#include <cassert>
#include <nlohmann/json.hpp>
#include <utility>

#include "daemon/node/operators/ring_json.h"

namespace torc::node {
namespace {

enum BackupCookie : uint8_t { kNobodyWaits, kDrained, kCreationStep, kFirstRequest };

// The tool knows these two.
constexpr const char* kOtherBackupWords = "another backup is being made";
constexpr const char* kLapsedWords = "its hold on the writes has lapsed";

}  // namespace

using nlohmann::ordered_json;
using storage::BackupStep;

void BackupDesk::on_request(RequestId id, BackupRequest request) {
  if (request.hold_ms) return hold(id, request);
  if (request.step.kind == BackupStep::kCreate) return create(id, std::move(request));
  if (running_.size() == kRunningMax)
    return refuse(id, "too many requests about backups are running");
  if (request.step.kind == BackupStep::kPrepare && obstacle() != nullptr)
    return refuse(id, obstacle());
  const uint64_t cookie = kFirstRequest + requests_++;
  running_.emplace(cookie, Running{id, request.step.kind == BackupStep::kPrepare});
  runtime_.submit(*this, cookie, std::move(request.step));
}

void BackupDesk::hold(RequestId id, const BackupRequest& request) {
  if (request.hold_ms == 0U) {
    if (hold_ && hold_->id == request.id) release();
  } else if (hold_ || creation_) {
    return refuse(id, kOtherBackupWords);
  } else {
    // Writes keep their order, so this one completes after all that were submitted before.
    ++drains_;
    write_nothing(kDrained);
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

void BackupDesk::create(RequestId id, BackupRequest request) {
  if (creation_ || (hold_ && hold_->id != request.id)) return refuse(id, kOtherBackupWords);
  if (request.id != 0 && !hold_) return refuse(id, kLapsedWords);
  if (obstacle() != nullptr) {
    release();
    return refuse(id, obstacle());
  }
  const std::string name =
      ordered_json(request.step.name).dump(-1, ' ', false, ordered_json::error_handler_t::replace);
  // With the cluster, the epoch and the ring, a restore knows which parts are enough.
  request.step.about = "{\"backup\":" + name + ",\"backup_id\":\"" + std::to_string(request.id) +
                       "\",\"expiry_lead_ms\":" + std::to_string(time_.expiry_lead_ms()) +
                       ",\"knows_time\":" + (time_.is_sure() ? "1," : "0,") +
                       ring_.text().substr(1);
  creation_ = {.id = id, .step = std::move(request.step), .needs_hold = request.id != 0};
  if (drains_ == 0) enter(Creation::kDrafting, BackupStep::kDraft);
}

void BackupDesk::on_storage_done(uint64_t cookie, storage::StorageResult& result) {
  if (cookie == kNobodyWaits) return;
  if (cookie == kCreationStep) return advance(result);
  if (cookie == kDrained) {
    if (--drains_ == 0 && creation_) enter(Creation::kDrafting, BackupStep::kDraft);
    return;
  }
  // A flush begins a new log, which lacks what a start needs until any write (logged_keys.h).
  const auto [id, has_flushed] = running_.extract(cookie).mapped();
  if (has_flushed) write_nothing(kNobodyWaits);
  answer(id, result);
}

void BackupDesk::advance(const storage::StorageResult& result) {
  assert(creation_);
  const RequestId id = creation_->id;
  if (creation_->stage == Creation::kDrafting) {
    const bool has_lapsed = creation_->needs_hold && !hold_;
    release();
    write_nothing(kNobodyWaits);  // as after any flush
    if (result.status.ok() && has_lapsed) return enter(Creation::kDiscarding, BackupStep::kDiscard);
  }
  if (creation_->stage == Creation::kDiscarding) {
    refuse(id, kLapsedWords);
  } else if (result.status.ok() && std::get<storage::BackupList>(result.value).is_draft) {
    return enter(Creation::kChecking, BackupStep::kCheck);
  } else {
    answer(id, result);
  }
  creation_.reset();
}

void BackupDesk::enter(Creation::Stage stage, BackupStep::Kind kind) {
  assert(creation_);
  creation_->stage = stage;
  creation_->step.kind = kind;
  runtime_.submit(*this, kCreationStep, creation_->step);
  creation_->step.about.clear();  // the draft has it, and a ring is large
}

const char* BackupDesk::obstacle() const {
  // The owners that the backup names must have all data of their partitions.
  if (cluster_.view->unsettled_count() > 0)
    return "data is moving between members (torc migration); back up when it has moved";
  return disk_.is_doubtful ? kDoubtWords : nullptr;
}

void BackupDesk::write_nothing(uint64_t cookie) {
  runtime_.submit(*this, cookie, storage::WriteMeta{{}, {"backup"}});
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
