// The words for a store that is too damaged to open: where it is, what is lost, and what can be
// done. RocksDB's own error does not name a damaged log, only its diary in the same directory does.
// Used by open_db() when it cannot open.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "storage/status.h"

namespace torc::storage {

// By a line of that diary.
std::optional<std::string> damaged_log_named_by(std::string_view line);
// The name of the log in which the last attempt to open this store met damage; empty if none.
std::string damaged_log_in(const std::string& dir);

// The error with which the store did not open, in better words when that is for damage.
// `damaged_log`: the name of a log that keeps the store from opening, whatever error came first.
Status explain_damage(const std::string& dir, Status error, const std::string& damaged_log = "");

}  // namespace torc::storage
