// What the system says about this process, for monitoring. Any thread.
#pragma once

#include <cstdint>

namespace torc::shell {

// Zero where the system does not tell.
struct ProcessFigures {
  double cpu_s = 0;         // used since the start
  double started_at_s = 0;  // since the Unix epoch
  uint64_t resident_bytes = 0;
  uint64_t open_files = 0;
  uint64_t open_files_max = 0;
};

ProcessFigures read_process_figures();

}  // namespace torc::shell
