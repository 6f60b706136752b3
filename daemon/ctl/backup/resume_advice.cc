#include "daemon/ctl/backup/resume_advice.h"

#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cctype>
#include <cstring>
#include <string_view>

#include "daemon/ctl/endpoint.h"

namespace torc::ctl {
namespace {

std::atomic<const char*> words_at_signal = "";

void advise_and_end(int signal) {
  const char* const words = words_at_signal;
  [[maybe_unused]] const ssize_t written = ::write(STDERR_FILENO, words, std::strlen(words));
  std::signal(signal, SIG_DFL);
  std::raise(signal);
}

std::string shell_argument(const std::string& word) {
  const auto is_plain = [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
           std::string_view("+,-./:=@_").contains(c);
  };
  if (!word.empty() && std::ranges::all_of(word, is_plain)) return word;
  std::string text = "'";
  for (const char c : word) text += c == '\'' ? "'\\''" : std::string(1, c);
  return text + "'";
}

}  // namespace

ResumeAdvice::ResumeAdvice(std::vector<std::string> typed, int wait_s)
    : words_("What is restored stays. To resume, wait " + std::to_string(wait_s) +
             " s for the last writes, and run:\n ") {
  if (std::ranges::count(typed, "--merge") + std::ranges::count(typed, "--overwrite") == 0) {
    typed.insert(std::ranges::find(typed, "--"), "--merge");
  }
  for (const std::string& word : typed) words_ += " " + shell_argument(without_passwords(word));
  last_words_ = "\ntorc: the restore is interrupted\n" + words_ + "\n";
  words_at_signal = last_words_.c_str();
  for (size_t i = 0; i < kSignals.size(); ++i) {
    // A signal that is ignored, as under nohup, stays so.
    former_handlers_[i] = std::signal(kSignals[i], SIG_IGN);
    if (former_handlers_[i] != SIG_IGN) std::signal(kSignals[i], advise_and_end);
  }
}

ResumeAdvice::~ResumeAdvice() {
  for (size_t i = 0; i < kSignals.size(); ++i) std::signal(kSignals[i], former_handlers_[i]);
  words_at_signal = "";
}

}  // namespace torc::ctl
