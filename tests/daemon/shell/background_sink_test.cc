#include "daemon/shell/background_sink.h"

#include <doctest/doctest.h>
#include <spdlog/sinks/base_sink.h>

#include <future>
#include <mutex>
#include <string>
#include <vector>

namespace torc::shell::background_sink_test {
namespace {

// Takes no line until it is opened.
struct HungSink : spdlog::sinks::base_sink<std::mutex> {
  void sink_it_(const spdlog::details::log_msg& message) override {
    opened.wait();
    lines.emplace_back(message.payload.begin(), message.payload.end());
  }
  void flush_() override {}

  std::promise<void> open;
  std::future<void> opened = open.get_future();
  std::vector<std::string> lines;
};

TEST_CASE("background sink: a log that hangs stops nobody, and later tells what it has missed") {
  constexpr size_t kMax = BackgroundSink::kWaitingMax;
  const auto hung = std::make_shared<HungSink>();
  {
    BackgroundSink sink(hung);
    for (size_t i = 0; i < kMax + 7; ++i)
      sink.log({"torcd", spdlog::level::info, std::to_string(i)});
    hung->open.set_value();
  }
  REQUIRE(hung->lines.size() == kMax + 1);
  CHECK(hung->lines[0] == "0");
  CHECK(hung->lines[kMax - 1] == std::to_string(kMax - 1));
  CHECK(hung->lines[kMax].starts_with("(7 lines were left out"));
}

TEST_CASE("background sink: a log that hangs does not keep the daemon from ending") {
  const auto hung = std::make_shared<HungSink>();
  auto ended = std::async(std::launch::async, [&] {
    BackgroundSink(hung).log({"torcd", spdlog::level::info, "last words"});
  });
  CHECK(ended.wait_for(10 * BackgroundSink::kFlushWaitMax) == std::future_status::ready);
  hung->open.set_value();
}

}  // namespace
}  // namespace torc::shell::background_sink_test
