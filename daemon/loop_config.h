// The settings of the event loop and the node that follow from the command line.
#pragma once

#include "daemon/config.h"
#include "daemon/shell/event_loop.h"

namespace torc {

shell::EventLoopConfig loop_config(const Config& config);

}  // namespace torc
