#include "daemon/node/operators/backup_desk.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "daemon/node/operators/ring_json.h"

namespace torc::node {

using nlohmann::ordered_json;

void BackupDesk::on_request(RequestId id, BackupRequest request) {
  const auto refuse = [&](const char* why) {
    runtime_.env.answer(id, ErrorReply{ErrorReply::kBusy, why});
  };
  if (running_.size() == kRunningMax) return refuse("too many requests about backups are running");
  const bool creates = request.step.kind == storage::BackupStep::kCreate;
  if (creates) {
    // The owners that the backup names must have all data of their partitions.
    if (cluster_.view->unsettled_count() > 0) {
      return refuse("data is moving between members (torc migration); back up when it has moved");
    }
    if (disk_.is_doubtful) return refuse(kDoubtWords);
    const std::string name = ordered_json(request.step.name)
                                 .dump(-1, ' ', false, ordered_json::error_handler_t::replace);
    request.step.about = "{\"backup\":" + name + ",\"backup_id\":\"" + std::to_string(request.id) +
                         "\",\"expiry_lead_ms\":" + std::to_string(time_.expiry_lead_ms()) +
                         ",\"knows_time\":" + (time_.is_sure() ? "1," : "0,") +
                         ring_.text().substr(1);
  }
  running_.emplace(++last_cookie_, Running{id, creates});
  runtime_.submit(*this, last_cookie_, std::move(request.step));
}

void BackupDesk::on_storage_done(uint64_t cookie, storage::StorageResult& result) {
  if (cookie == 0) return;
  const auto [id, creates] = running_.extract(cookie).mapped();
  // A backup begins a new log, which lacks what a start needs until any write (logged_keys.h).
  if (creates) runtime_.submit(*this, 0, storage::WriteMeta{{}, {"backup"}});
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
      {"epoch", cluster_.view->epoch()},
      {"path", list.path},
      {"takes_id", true},
      {"is_damaged", !disk_.unreadable.empty()},
      {"backups", std::move(backups)}};
  if (!list.about.empty()) answer["about"] = list.about;
  runtime_.env.answer(
      id, TextReply{answer.dump(-1, ' ', false, ordered_json::error_handler_t::replace)});
}

}  // namespace torc::node
