#include "storage/damaged_log.h"

#include <filesystem>
#include <fstream>

#include "storage/data_dir.h"
#include "storage/engine.h"
#include "storage/store_files.h"
#include "storage/store_opening.h"

namespace torc::storage {

std::string damaged_log_in(const std::string& dir) {
  // "... /path/000012.log: dropping 4096 bytes; Corruption: ..." (db/db_impl/db_impl_open.cc)
  std::ifstream diary(std::filesystem::path(dir) / "LOG");
  std::string damaged;
  for (std::string line; std::getline(diary, line);) {
    const size_t end = line.find(".log: dropping ");
    if (end == line.npos) continue;
    const size_t begin = line.rfind('/', end) + 1;
    damaged = line.substr(begin, end - begin) + ".log";
  }
  return damaged;
}

Status explain_damage(const std::string& dir, Status error, const std::string& damaged_log) {
  if (error.code() != StatusCode::kCorruption) return error;
  const std::string advice(kDamageAdvice);
  if (error.message().contains(kBadSectorWords)) {
    return {StatusCode::kIoError, error.message() + ". This may pass. " + advice};
  }
  // A record with right checksums that is no write, as from a misplaced block. RocksDB does not
  // open the store then, even if the loss is accepted.
  const auto says = [&](const char* words) { return error.message().contains(words); };
  if (says("WriteBatch") || says(" XID") || says("commit timestamp")) {
    std::string logs;
    for (const auto& log : files_of(dir, ".log"))
      logs += (logs.empty() ? "" : " or ") + log.string();
    return {StatusCode::kCorruption,
            logs + " is damaged (" + error.message() +
                "): some of the newest writes are lost here, though they were acknowledged. " +
                advice + kRepairAdvice};
  }
  const std::string met = damaged_log_in(dir);  // empty if other damage came first
  const std::string path = std::filesystem::path(dir) / (met.empty() ? damaged_log : met);
  std::string words =
      (met.empty() ? "data directory " + dir : path) + " is damaged (" + error.message() + ")";
  if (met.empty() && damaged_log.empty()) return {StatusCode::kCorruption, words + ". " + advice};
  if (met.empty()) words += ", and so is " + path;
  return {StatusCode::kCorruption,
          words + ": the writes behind the damage are lost here, though they were acknowledged. " +
              advice + ". " + accept_loss_advice(dir)};
}

}  // namespace torc::storage
