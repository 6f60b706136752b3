// StderrSink: writes log lines to standard error with write(2). spdlog's own sink holds the lock of
// stdio while it waits for a full pipe, and exit() takes that lock. Used by one thread at a time.
#pragma once

#include <spdlog/details/null_mutex.h>
#include <spdlog/sinks/base_sink.h>
#include <unistd.h>

#include <cerrno>

namespace torc::shell {

class StderrSink final : public spdlog::sinks::base_sink<spdlog::details::null_mutex> {
 private:
  // After an error the rest of the line is dropped.
  void sink_it_(const spdlog::details::log_msg& message) override {
    spdlog::memory_buf_t line;
    formatter_->format(message, line);
    for (size_t sent = 0; sent < line.size();) {
      const ssize_t bytes = ::write(STDERR_FILENO, line.data() + sent, line.size() - sent);
      if (bytes > 0) {
        sent += static_cast<size_t>(bytes);
      } else if (bytes == 0 || errno != EINTR) {
        return;
      }
    }
  }
  void flush_() override {}
};

}  // namespace torc::shell
