#include "daemon/shell/log.h"

#include <spdlog/spdlog.h>
#include <unistd.h>

#include <memory>
#include <utility>

#include "daemon/shell/background_sink.h"
#include "daemon/shell/json_formatter.h"
#include "daemon/shell/limited_sink.h"
#include "daemon/shell/recent_log.h"
#include "daemon/shell/stderr_sink.h"

namespace torc::shell {
namespace {

bool& is_log_json() {
  static bool is_json = false;
  return is_json;
}

std::shared_ptr<StderrSink> stderr_sink(const char* text_pattern) {
  auto sink = std::make_shared<StderrSink>();
  if (is_log_json()) {
    sink->set_formatter(std::make_unique<JsonFormatter>());
  } else {
    sink->set_pattern(text_pattern);
  }
  return sink;
}

}  // namespace

void use_json_log() {
  is_log_json() = true;
}

void start_log(const std::string& level) {
  constexpr const char* kPattern = "%Y-%m-%d %H:%M:%S.%e %l %v";
  recent_log()->set_pattern(kPattern);
  const auto to_stderr = std::make_shared<BackgroundSink>(stderr_sink(kPattern));
  const spdlog::sinks_init_list sinks = {std::make_shared<LimitedSink>(to_stderr), recent_log()};
  auto logger = std::make_shared<spdlog::logger>("torcd", sinks);
  logger->set_level(spdlog::level::from_str(level));
  spdlog::set_default_logger(std::move(logger));
}

void say_last_words(const std::string& words) {
  spdlog::default_logger()->flush();
  ::alarm(5);  // ends the process if standard error hangs
  stderr_sink("%v")->log({"torcd", spdlog::level::err, words});
  ::alarm(0);
}

}  // namespace torc::shell
