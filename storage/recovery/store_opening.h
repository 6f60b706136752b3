// Opens a store as its examination has found it (verdict.h), so that one with a loss or damage
// loses nothing more by that. Used by RocksEngine and CheckpointReader.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/options.h>

#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "storage/common/status.h"
#include "storage/recovery/log_holes.h"
#include "storage/recovery/verdict.h"

namespace torc::storage {

// `format` is what its file FORMAT says. kUnsupported: another format; kDiskFull: no room to open
// it; kCorruption: it holds only a part of a store.
Status check_before_opening(const std::string& dir, std::optional<uint32_t> format);

// The error for a store that is behind or unreadable: the reason, and what can be done.
Status refusal_of(const std::string& dir, const Examination& found);

// Makes `options` replay the log records that the examination has counted, and no others. They
// point to the result, which must outlive the store.
std::unique_ptr<LogHoles> replay_as_examined(const Examination& found, rocksdb::Options& options);

// Opening deletes the logs, and the tables that are not listed. This gives the name NAME.kept to
// doubtful tables and, if the store is behind and the file system has hard links, to its logs.
// Returns these names. They are store files, and become durable with that deletion.
Result<std::vector<std::filesystem::path>> keep_doubtful_files(const std::string& dir,
                                                               const Examination& found);

// kInUse: another process has it open.
Result<std::unique_ptr<rocksdb::DB>> open_db(rocksdb::Options options, const std::string& dir,
                                             const Examination& found);
// For an opening that has failed after its examination. A bad sector is no verdict: it may pass.
Status opening_error(const std::string& dir, Status error);

}  // namespace torc::storage
