#include "daemon/shell/json_formatter.h"

#include <spdlog/fmt/chrono.h>

#include <chrono>
#include <iterator>
#include <nlohmann/json.hpp>
#include <string>

namespace torc::shell {

void JsonFormatter::format(const spdlog::details::log_msg& message, spdlog::memory_buf_t& line) {
  const auto second = std::chrono::floor<std::chrono::seconds>(message.time);
  const auto rest = std::chrono::floor<std::chrono::milliseconds>(message.time - second);
  const nlohmann::json text = std::string(message.payload.data(), message.payload.size());
  fmt::format_to(std::back_inserter(line),
                 R"({{"time":"{:%FT%T}.{:03}Z","level":"{}","message":{}}})",
                 fmt::gmtime(spdlog::log_clock::to_time_t(second)), rest.count(),
                 spdlog::level::to_string_view(message.level),
                 text.dump(-1, ' ', true, nlohmann::json::error_handler_t::replace));
  line.push_back('\n');
}

std::unique_ptr<spdlog::formatter> JsonFormatter::clone() const {
  return std::make_unique<JsonFormatter>();
}

}  // namespace torc::shell
