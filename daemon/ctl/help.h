// The layout of `torc --help`: commands in groups, flags with their types, and examples.
#pragma once

#include <CLI/CLI.hpp>

namespace torc::ctl {

// Call it when all commands have been added.
void arrange_help(CLI::App& app);

}  // namespace torc::ctl
