#include "daemon/shell/background_sink.h"

#include <spdlog/details/log_msg_buffer.h>

#include <condition_variable>
#include <deque>
#include <mutex>
#include <utility>

namespace torc::shell {

struct BackgroundSink::Shared {
  explicit Shared(spdlog::sink_ptr sink) : next(std::move(sink)) {}

  void run() {
    std::unique_lock lock(mutex);
    while (true) {
      changed.wait(lock, [this] { return is_ended || !lines.empty(); });
      if (is_ended) return;
      // It stays in place while others are added.
      const spdlog::details::log_msg& line = lines.front();
      const size_t lost = lines.size() == 1 ? std::exchange(left_out, 0) : 0;
      lock.unlock();
      next->log(line);
      if (lost > 0) {
        next->log({line.logger_name, spdlog::level::warn,
                   "(" + std::to_string(lost) + " lines were left out: the log was too slow)"});
      }
      lock.lock();
      lines.pop_front();
      changed.notify_all();
    }
  }

  const spdlog::sink_ptr next;
  std::mutex mutex;  // of what follows
  std::condition_variable changed;
  std::deque<spdlog::details::log_msg_buffer> lines;  // the first is being written
  size_t left_out = 0;
  bool is_ended = false;
};

BackgroundSink::BackgroundSink(spdlog::sink_ptr next)
    : shared_(std::make_shared<Shared>(std::move(next))),
      thread_([shared = shared_] { shared->run(); }) {}

BackgroundSink::~BackgroundSink() {
  const bool is_written = wait_until_written();
  {
    const std::lock_guard lock(shared_->mutex);
    shared_->is_ended = true;
  }
  shared_->changed.notify_all();
  is_written ? thread_.join() : thread_.detach();
}

void BackgroundSink::log(const spdlog::details::log_msg& message) {
  const std::lock_guard lock(shared_->mutex);
  if (shared_->lines.size() >= kWaitingMax) {
    ++shared_->left_out;
    return;
  }
  shared_->lines.emplace_back(message);
  shared_->changed.notify_all();
}

void BackgroundSink::flush() {
  wait_until_written();
}

bool BackgroundSink::wait_until_written() {
  std::unique_lock lock(shared_->mutex);
  return shared_->changed.wait_for(lock, kFlushWaitMax, [this] { return shared_->lines.empty(); });
}

void BackgroundSink::set_pattern(const std::string& pattern) {
  shared_->next->set_pattern(pattern);
}

void BackgroundSink::set_formatter(std::unique_ptr<spdlog::formatter> formatter) {
  shared_->next->set_formatter(std::move(formatter));
}

}  // namespace torc::shell
