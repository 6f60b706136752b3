#include "daemon/shell/json_formatter.h"

#include <doctest/doctest.h>
#include <spdlog/sinks/ostream_sink.h>

#include <chrono>
#include <memory>
#include <sstream>
#include <string>

#include "daemon/shell/limited_sink.h"

namespace torc::shell::json_formatter_test {
namespace {

struct Log {
  Log() { sink.set_formatter(std::make_unique<JsonFormatter>()); }
  void say(const std::string& words, int at_ms) {
    const spdlog::log_clock::time_point at{std::chrono::milliseconds(at_ms)};
    sink.log({at, {}, "torcd", spdlog::level::warn, words});
  }

  std::ostringstream text;
  LimitedSink sink{std::make_shared<spdlog::sinks::ostream_sink_st>(text)};
};

TEST_CASE("json formatter: any bytes make one line") {
  Log log;
  log.say("\"a\"\n\x1b\xff\xc3\xa9", 86'401'007);
  CHECK(log.text.str() == R"({"time":"1970-01-02T00:00:01.007Z","level":"warning",)"
                          R"("message":"\"a\"\n\u001b\ufffd\u00e9"})"
                          "\n");
}

TEST_CASE("json formatter: the line about lines that were left out is JSON, too") {
  Log log;
  for (uint64_t i = 0; i < LimitedSink::kLinesPerSecondMax + 2; ++i) log.say("flood", 0);
  log.say("later", 1000);
  CHECK(log.text.str().contains("\"message\":\"(2 more lines like these were left out)\"}\n"));
}

}  // namespace
}  // namespace torc::shell::json_formatter_test
