#include "daemon/resp/command_timer.h"

#include <algorithm>
#include <chrono>
#include <cstring>
#include <utility>

namespace torc::resp {
namespace {

// As in Redis: of more words, the last that is shown says how many are left out.
constexpr size_t kLoggedWordsMax = 32;
constexpr size_t kLoggedWordBytesMax = 128;

constexpr char kTimed = 1;
constexpr char kSecret = 2;
constexpr char kLocal = 4;

bool takes(const SlowLog* log, uint64_t amount) {
  const int64_t threshold = log != nullptr ? log->settings().threshold : -1;
  return threshold >= 0 && std::cmp_greater_equal(amount, threshold);
}

size_t kept_words(size_t words) {
  return words <= kLoggedWordsMax ? words : kLoggedWordsMax - 1;
}

void append_size(size_t size, std::string& out) {
  const auto number = static_cast<uint32_t>(size);
  out.append(reinterpret_cast<const char*>(&number), sizeof number);
}

}  // namespace

void CommandTimer::on_command(const Arguments& arguments, size_t request_bytes, Timing timing) {
  if (connection_.info.logs.slow == nullptr) return;
  if (words_.empty()) restart();
  words_.push_back(static_cast<char>((timing.is_timed ? kTimed : 0) |
                                     (timing.is_secret ? kSecret : 0) |
                                     (timing.is_local ? kLocal : 0)));
  if (timing.is_secret) return;
  append_size(request_bytes, words_);
  const size_t words = arguments.size();
  append_size(words, words_);
  for (size_t i = 0; i < kept_words(words); ++i) {
    append_size(arguments[i].size(), words_);
    words_.append(arguments[i].substr(0, kLoggedWordBytesMax));
  }
}

void CommandTimer::restart() {
  if (const SlowLog* const slow_log = connection_.info.logs.slow)
    batch_since_us_ = since_us_ = slow_log->now_us();
}

std::optional<uint64_t> CommandTimer::on_answer(size_t reply_bytes) {
  if (words_.empty()) return std::nullopt;  // an error of the protocol answers no command
  const CommandLogs& logs = connection_.info.logs;
  const uint64_t began_us = std::exchange(since_us_, logs.slow->now_us());
  const uint64_t duration_us = since_us_ - began_us;
  const char timing = words_[taken_++];
  const bool is_timed = (timing & kTimed) != 0;
  if ((timing & kSecret) == 0) {
    const size_t request_bytes = take_number();
    const size_t words = take_number();
    std::optional<SlowCommand> command;
    const auto offer = [&](SlowLog* log, uint64_t amount) {
      if (!takes(log, amount)) return;
      if (!command) command = take_command(words);
      command->amount = amount;
      command->times = divide(duration_us, (timing & kLocal) != 0);
      log->add(*command);
    };
    if (is_timed) offer(logs.slow, duration_us);
    offer(logs.large_requests, request_bytes);
    offer(logs.large_replies, reply_bytes);
    for (size_t i = 0; !command && i < kept_words(words); ++i) take_word();
  }
  counted_spent_ = batch_spent_;
  earlier_spent_ = {};
  // No more is moved than was taken.
  if (taken_ >= words_.size() - taken_) words_.erase(0, std::exchange(taken_, 0));
  if (!is_timed) return std::nullopt;
  return since_us_ - batch_since_us_;
}

// The Node reads its clock once for each turn of its loop, so its figures can exceed the duration.
SlowTimes CommandTimer::divide(uint64_t duration_us, bool is_local) const {
  if (is_local) return {.running_us = duration_us};
  const auto at_most = [](Duration time, uint64_t us_max) {
    return std::min(static_cast<uint64_t>(time / std::chrono::microseconds(1)), us_max);
  };
  const node::TimeSpent spent = uncounted_spent();
  const uint64_t running_us = at_most(spent.running, duration_us);
  const uint64_t key_us = at_most(spent.waiting_for_key, duration_us - running_us);
  return {
      .key_us = key_us, .daemons_us = duration_us - running_us - key_us, .running_us = running_us};
}

void CommandTimer::trim() {
  if (words_.empty()) words_.shrink_to_fit();
}

uint32_t CommandTimer::take_number() {
  uint32_t number = 0;
  std::memcpy(&number, words_.data() + taken_, sizeof number);
  taken_ += sizeof number;
  return number;
}

CommandTimer::Word CommandTimer::take_word() {
  const size_t bytes = take_number();
  const auto kept = std::string_view(words_).substr(taken_, std::min(bytes, kLoggedWordBytesMax));
  taken_ += kept.size();
  return {kept, bytes};
}

SlowCommand CommandTimer::take_command(size_t words) {
  const auto more = [](size_t count, const char* noun) {
    return "... (" + std::to_string(count) + " more " + noun + ")";
  };
  SlowCommand command{.remote = connection_.info.remote,
                      .client_name = connection_.names.name.substr(0, kLoggedWordBytesMax)};
  for (size_t i = 0; i < kept_words(words); ++i) {
    const auto [kept, bytes] = take_word();
    std::string& word = command.words.emplace_back(kept);
    if (bytes > kept.size()) word += more(bytes - kept.size(), "bytes");
  }
  if (words > kept_words(words))
    command.words.push_back(more(words - kept_words(words), "arguments"));
  return command;
}

}  // namespace torc::resp
