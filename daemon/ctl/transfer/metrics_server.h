// Serves the metrics of a follower over HTTP (libmicrohttpd), under any path. It has a thread of
// its own, so it answers also while the follower waits for a server.
#pragma once

#include <expected>
#include <memory>
#include <string>

#include "daemon/ctl/endpoint.h"
#include "daemon/ctl/transfer/lag.h"

struct MHD_Daemon;

namespace torc::ctl {

// It serves as long as the result lives, which `lag` must outlive.
std::expected<std::shared_ptr<MHD_Daemon>, std::string> serve_metrics(const Endpoint& address,
                                                                      Lag& lag);

}  // namespace torc::ctl
