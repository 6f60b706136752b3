// The settings of the event loop and the node that follow from the command line. Made by main
// each time that it opens the store.
#pragma once

#include "daemon/main/config.h"
#include "daemon/shell/event_loop.h"

namespace torc {

shell::EventLoopConfig loop_config(const Config& config);

}  // namespace torc
