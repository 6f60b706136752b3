// Progress: one line on standard error that says how far a long command is. A terminal has it
// redrawn in place; a log gets it when it has changed, at most once a second. One thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

namespace torc::ctl {

class Progress {
 public:
  // Whether it is time for show().
  bool is_due() const;
  void show(const std::string& line);
  // "copying [#####.....] 500 of 1000 keys", if it is due. `total` is an estimate.
  void show_bar(const char* doing, uint64_t done, uint64_t total);

 private:
  std::chrono::steady_clock::time_point shown_at_ = std::chrono::steady_clock::now();
  std::string shown_;
};

// Whether standard error is a terminal.
bool is_drawn();
// Prints a line on standard error that stays, in the place of that of a Progress.
void print_notice(const std::string& line);
void erase_progress();

}  // namespace torc::ctl
