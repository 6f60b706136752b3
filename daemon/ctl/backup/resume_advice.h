// ResumeAdvice: the command that goes on with an interrupted `torc restore`. While one exists,
// SIGINT, SIGTERM and SIGHUP print it before they end the tool. Only one may exist at a time.
#pragma once

#include <array>
#include <csignal>
#include <string>
#include <vector>

namespace torc::ctl {

class ResumeAdvice {
 public:
  // `typed`: the command line, with the program's name. Writes that have been sent can take effect
  // for another `wait_s`.
  ResumeAdvice(std::vector<std::string> typed, int wait_s);
  ~ResumeAdvice();
  ResumeAdvice(const ResumeAdvice&) = delete;
  ResumeAdvice& operator=(const ResumeAdvice&) = delete;

  // Two lines, without an end; the second one is for a shell.
  const std::string& words() const { return words_; }

 private:
  static constexpr std::array kSignals = {SIGINT, SIGTERM, SIGHUP};

  std::string words_;
  std::string last_words_;  // what a signal prints
  std::array<void (*)(int), kSignals.size()> former_handlers_{};
};

}  // namespace torc::ctl
