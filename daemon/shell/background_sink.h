// BackgroundSink: a log sink that passes its lines on in a thread of its own, so that a log on a
// disk that hangs, or a pipe that nobody reads, stops no other thread. May be used from any thread.
#pragma once

#include <spdlog/sinks/sink.h>

#include <chrono>
#include <cstddef>
#include <memory>
#include <string>
#include <thread>

namespace torc::shell {

class BackgroundSink final : public spdlog::sinks::sink {
 public:
  // More are left out, and a line says how many.
  static constexpr size_t kWaitingMax = 4096;
  static constexpr std::chrono::seconds kFlushWaitMax{2};

  explicit BackgroundSink(spdlog::sink_ptr next);
  // Flushes. A thread that still waits for the log is left to itself.
  ~BackgroundSink() override;

  void log(const spdlog::details::log_msg& message) override;
  // Waits until all lines were passed on, for kFlushWaitMax at most.
  void flush() override;
  void set_pattern(const std::string& pattern) override;
  void set_formatter(std::unique_ptr<spdlog::formatter> formatter) override;

 private:
  struct Shared;  // with the thread

  bool wait_until_written();

  const std::shared_ptr<Shared> shared_;
  std::thread thread_;
};

}  // namespace torc::shell
