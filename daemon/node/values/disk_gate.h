// DiskGate: which commands run while the disks of their keys are full. Like Valkey over its limit
// of memory, it lets through what adds no data, and a script whose first write adds none. Pure.
#pragma once

#include "daemon/node/base/interface/disk_room.h"

namespace torc::node {

class Call;
struct CommandFacts;

// This error aborts all steps (aborts.h). The coordinator replaces it with an error of its own.
constexpr const char* kNoRoomOnDisks = "DISKFULL the command would add data";

struct DiskGate {
  Admission admission = Admission::kAll;
  bool has_removed = false;  // The running step has made a write that adds no data.
  bool has_refused = false;

  // REQUIRES: the admission is less than kAll, and the command has not run yet.
  bool lets_pass(const CommandFacts& command, Call& call);
};

}  // namespace torc::node
