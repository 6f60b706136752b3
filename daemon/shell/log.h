// The daemon's log: how its sinks are put together, and its last words. All that it writes to
// standard error has one format. Called by the main thread.
#pragma once

#include <string>

namespace torc::shell {

// Standard error gets JSON from now on. REQUIRES: start_log() has not been called.
void use_json_log();

// Makes it spdlog's default logger. `level`: debug, info, warning or error.
void start_log(const std::string& level);

// Why the process ends, after all other lines and whatever the level; also before start_log(),
// and from any thread.
void say_last_words(const std::string& words);

}  // namespace torc::shell
