// DiskGate: which commands run while the disks of their keys are full, or their database is at its
// limit. Like Valkey over its limit of memory, it lets through what adds no data, and a script
// whose first write adds none. Pure.
#pragma once

#include "daemon/node/base/interface/disk_room.h"
#include "storage/keys/databases.h"

namespace torc::node {

class Call;
struct CommandFacts;

// This error aborts all steps (aborts.h). The coordinator replaces it with an error of its own.
constexpr const char* kNoRoomOnDisks = "DISKFULL the command would add data";

struct DiskGate {
  Admission admission = Admission::kAll;
  storage::DatabaseSet full_databases{};
  bool has_removed = false;  // The running step has made a write that adds no data.
  bool has_refused = false;
  bool has_met_limit = false;  // The refusal was for a database's limit, and not for the disks.

  bool is_open() const { return admission == Admission::kAll && full_databases.none(); }
  // REQUIRES: the command has not run yet.
  bool lets_pass(const CommandFacts& command, Call& call);
  // Judges a write that adds data to this database, and is no part of a script.
  bool lets_add(storage::Database database);
};

}  // namespace torc::node
