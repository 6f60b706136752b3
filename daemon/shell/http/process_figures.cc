#include "daemon/shell/http/process_figures.h"

#include <sys/resource.h>
#include <uv.h>

#include <chrono>
#include <filesystem>

namespace torc::shell {
namespace {

namespace fs = std::filesystem;

double seconds(const timeval& time) {
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
}

// Set before main() begins.
const double kStartedAtS =
    std::chrono::duration<double>(std::chrono::system_clock::now().time_since_epoch()).count();

}  // namespace

ProcessFigures read_process_figures() {
  ProcessFigures figures;
  figures.started_at_s = kStartedAtS;
  rusage usage{};
  if (getrusage(RUSAGE_SELF, &usage) == 0) {
    figures.cpu_s = seconds(usage.ru_utime) + seconds(usage.ru_stime);
  }
  size_t resident = 0;
  if (uv_resident_set_memory(&resident) == 0) figures.resident_bytes = resident;
  std::error_code error;
  for (fs::directory_iterator at("/proc/self/fd", error), end; !error && at != end;
       at.increment(error)) {
    ++figures.open_files;
  }
  rlimit files{};
  if (getrlimit(RLIMIT_NOFILE, &files) == 0) figures.open_files_max = files.rlim_cur;
  return figures;
}

}  // namespace torc::shell
