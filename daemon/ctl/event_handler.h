// Runs the command of `torc watch --exec`, and ends it with the tool. The event is its standard
// input and nothing else, so no shell reads it. For one thread.
#pragma once

#include <expected>
#include <string>
#include <string_view>

namespace torc::ctl {

// Runs `command` with /bin/sh and waits until it has ended. The error says how it has failed.
std::expected<void, std::string> run_handler(const std::string& command, std::string_view input);

// From now on SIGINT and SIGTERM go on to a command that runs, and end the tool at once with exit
// code 0. REQUIRES: standard output is not buffered.
void exit_on_stop_signals();

}  // namespace torc::ctl
