#include "storage/recovery/damaged_log.h"

#include <filesystem>
#include <fstream>

#include "storage/engine.h"
#include "storage/recovery/special_files.h"
#include "storage/recovery/store_opening.h"
#include "storage/rocks/data_dir.h"
#include "storage/rocks/store_files.h"

namespace torc::storage {

std::optional<std::string> damaged_log_named_by(std::string_view line) {
  // "... /path/000012.log: dropping 4096 bytes; Corruption: ..." (db/db_impl/db_impl_open.cc)
  const size_t end = line.find(".log: dropping ");
  if (end == line.npos) return std::nullopt;
  const size_t begin = line.rfind('/', end) + 1;
  return std::string(line.substr(begin, end - begin)) + ".log";
}

std::string damaged_log_in(const std::string& dir) {
  std::ifstream diary = open_to_read(std::filesystem::path(dir) / "LOG");
  std::string damaged;
  for (std::string line; std::getline(diary, line);)
    damaged = damaged_log_named_by(line).value_or(damaged);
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
  const std::string is_damaged =
      " is damaged (" + (says("LogHoles") ? "its writes are out of sequence" : error.message()) +
      ")";
  // LogHoles sees a hole only at the record behind it, which may be in the next log.
  const std::string or_other = says("LogHoles") ? ", or the log before it is cut or gone" : "";
  const auto path_of = [&](const std::string& log) {
    return (std::filesystem::path(dir) / log).string();
  };
  const std::string loss =
      or_other +
      ": any new writes behind the damage are lost here, though they were acknowledged. " + advice +
      ". " + accept_loss_advice(dir);
  if (const std::string met = damaged_log_in(dir); !met.empty())
    return {StatusCode::kCorruption, path_of(met) + is_damaged + loss};
  // Other damage came first.
  const std::string rest =
      damaged_log.empty() ? ". " + advice : ", and so is " + path_of(damaged_log) + loss;
  return {StatusCode::kCorruption, "data directory " + dir + is_damaged + rest};
}

}  // namespace torc::storage
