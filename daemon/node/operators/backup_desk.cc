#include "daemon/node/operators/backup_desk.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "daemon/node/base/util/durable_counter.h"
#include "daemon/node/epochs/durable_state.h"
#include "daemon/node/operators/ring_json.h"
#include "storage/engine/file_checksum.h"

namespace torc::node {
namespace {

// The tool knows these two.
constexpr const char* kOtherBackupWords = "another backup is being made";
constexpr const char* kLapsedWords = "its hold on the writes has lapsed";
// Scans wait behind each piece, and all requests wait while it is summed up.
constexpr uint32_t kSummedBytesAtOnce = 1 << 20;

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

void BackupDesk::start(const std::string& stored) {
  whole_at_s_ = decode_counter(stored);
}

std::optional<uint64_t> BackupDesk::age_s() const {
  if (!whole_at_s_) return std::nullopt;
  return std::max<int64_t>(time_.best_time_ms() / 1000 - static_cast<int64_t>(*whole_at_s_), 0);
}

// The tool tells an age and not a time, so that its own clock does not matter.
void BackupDesk::note_whole_backup(uint32_t age_s) {
  whole_at_s_ = std::max<int64_t>(time_.best_time_ms() / 1000 - age_s, 0);
  runtime_.submit(
      storage::WriteMeta{{{std::string(DurableState::kBackupName), encode_counter(*whole_at_s_)}}});
}

void BackupDesk::on_request(RequestId id, BackupRequest request) {
  if (request.hold_ms) return hold(id, request);
  if (request.whole_age_s) note_whole_backup(*request.whole_age_s);
  if (request.step.kind == BackupStep::kCreate) {
    if (!creation_.empty() || (hold_ && hold_->id != request.id))
      return refuse(id, kOtherBackupWords);
    return creation_.start(create(id, std::move(request)));
  }
  if (steps_.size() == kRunningMax)
    return refuse(id, "too many requests about backups are running");
  if (request.wants_checksum) return steps_.start(answer_checksum(id, std::move(request.step)));
  steps_.start(run(id, std::move(request.step)));
}

Task<> BackupDesk::answer_checksum(RequestId id, BackupStep step) {
  storage::FileChecksum checksum;
  for (step.bytes = kSummedBytesAtOnce;; step.offset += step.bytes) {
    storage::StorageResult result = co_await result_of(runtime_, step);
    if (!result.status.ok()) co_return answer(id, step.kind, std::move(result));
    const std::string& piece = std::get<storage::BackupList>(result.value).text;
    checksum.add(piece);
    if (piece.size() < step.bytes) break;
  }
  runtime_.env.answer(id, TextReply{checksum.text()});
}

Task<> BackupDesk::run(RequestId id, BackupStep step) {
  const BackupStep::Kind kind = step.kind;
  const bool flushes = kind == BackupStep::kPrepare;
  if (flushes && disk_.is_doubtful) co_return refuse(id, kDoubtWords);
  storage::StorageResult result = co_await result_of(runtime_, std::move(step));
  // A flush begins a new log, which lacks what a start needs until any write (logged_keys.h).
  if (flushes) runtime_.submit(empty_write());
  answer(id, kind, std::move(result));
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
  if (disk_.is_doubtful) {
    release();
    co_return refuse(id, kDoubtWords);
  }
  // The tool of the previous release would judge the parts by the owners that the move ends with.
  if (!request.knows_moves && cluster_.view->unsettled_count() > 0) {
    release();
    co_return refuse(id,
                     "data is moving between members (torc migration); back up when it has moved, "
                     "or with a newer torc");
  }
  BackupStep& step = request.step;
  const std::string name =
      ordered_json(step.name).dump(-1, ' ', false, ordered_json::error_handler_t::replace);
  // With the cluster, the epoch and the ring, a restore knows which parts are enough.
  step.about = "{\"backup\":" + name + ",\"backup_id\":\"" + std::to_string(request.id) +
               "\",\"expiry_lead_ms\":" + std::to_string(time_.expiry_lead_ms()) +
               ",\"knows_time\":" + (time_.is_sure() ? "1," : "0,") +
               ring_.present_text().substr(1);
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
  answer(id, step.kind, std::move(result));
}

void BackupDesk::refuse(RequestId id, std::string why) {
  runtime_.env.answer(id, ErrorReply{ErrorReply::kBusy, std::move(why)});
}

void BackupDesk::answer(RequestId id, BackupStep::Kind kind, storage::StorageResult result) {
  if (!result.status.ok()) {
    const bool is_full = result.status.code() == StatusCode::kDiskFull;
    return runtime_.env.answer(id, ErrorReply{is_full ? ErrorReply::kDiskFull : ErrorReply::kError,
                                              result.status.message()});
  }
  auto& list = std::get<storage::BackupList>(result.value);
  if (kind == BackupStep::kRead) return runtime_.env.answer(id, TextReply{std::move(list.text)});
  if (kind == BackupStep::kFiles) {
    nlohmann::json sizes = nlohmann::json::object();
    for (const auto& file : list.backups) sizes[file.name] = file.bytes;
    return runtime_.env.answer(id, TextReply{sizes.dump()});
  }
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
      {"sends_files", true},
      {"backups", std::move(backups)}};
  if (!list.text.empty()) answer["about"] = list.text;
  runtime_.env.answer(
      id, TextReply{answer.dump(-1, ' ', false, ordered_json::error_handler_t::replace)});
}

}  // namespace torc::node
