// `torcd --check`: reads the settings, users, keys and certificates as a start would, and names
// every problem. It neither opens the store nor listens, so the daemon may be running. Used by
// main.
#pragma once

#include "daemon/main/config.h"

namespace torc {

// Prints its findings. False if the daemon would not start, or would turn away clients that the
// files are meant to admit.
bool check_files(CheckedConfig checked, const Machine& machine);

}  // namespace torc
