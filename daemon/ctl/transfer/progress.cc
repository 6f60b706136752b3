#include "daemon/ctl/transfer/progress.h"

#include <unistd.h>

#include <algorithm>

#include "daemon/ctl/files.h"

namespace torc::ctl {
namespace {

constexpr std::chrono::milliseconds kTerminalInterval(200);
constexpr std::chrono::milliseconds kLogInterval(1000);
constexpr uint64_t kProgressColumns = 30;

}  // namespace

bool is_drawn() {
  static const bool is_terminal = ::isatty(STDERR_FILENO) != 0;
  return is_terminal;
}

bool Progress::is_due() const {
  return std::chrono::steady_clock::now() - shown_at_ >=
         (is_drawn() ? kTerminalInterval : kLogInterval);
}

void Progress::show(const std::string& line) {
  shown_at_ = std::chrono::steady_clock::now();
  erase_progress();
  if (is_drawn() || line != shown_) print(is_drawn() ? line : line + "\n", stderr);
  shown_ = line;
}

void Progress::show_bar(const char* doing, uint64_t done, uint64_t total) {
  if (!is_due()) return;
  total = std::max({total, done, uint64_t{1}});
  std::string bar(done * kProgressColumns / total, '#');
  bar.resize(kProgressColumns, '.');
  show(std::string(doing) + " [" + bar + "] " + std::to_string(done) + " of " +
       std::to_string(total) + " keys");
}

void print_notice(const std::string& line) {
  erase_progress();
  print(line + "\n", stderr);
}

void erase_progress() {
  if (is_drawn()) print("\r\x1b[K", stderr);
}

}  // namespace torc::ctl
