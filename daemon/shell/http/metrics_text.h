// Writes a MetricsSnapshot in the Prometheus text format. Names begin with torc_, and with process_
// for what every program has. Pure.
#pragma once

#include <string>

#include "daemon/shell/http/process_figures.h"
#include "daemon/shell/http/status_board.h"

namespace torc::shell {

std::string metrics_text(const MetricsSnapshot& snapshot, const ProcessFigures& process);

}  // namespace torc::shell
