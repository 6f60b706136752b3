// JsonFormatter: a log message as one line of JSON with its time (RFC 3339, UTC), level and text.
// The line is valid and plain ASCII, whatever bytes the text has. It has no state.
#pragma once

#include <spdlog/formatter.h>

#include <memory>

namespace torc::shell {

class JsonFormatter final : public spdlog::formatter {
 public:
  void format(const spdlog::details::log_msg& message, spdlog::memory_buf_t& line) override;
  std::unique_ptr<spdlog::formatter> clone() const override;
};

}  // namespace torc::shell
