// The answer to TORC.AUTOPILOT, which the status has, too: {out_after_s, is_held, hold_s, next:
// {step, members, in_s, held_by, advice}, text}. What does not apply is null. Pure.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string_view>

#include "daemon/node/epochs/autopilot_rules.h"

namespace torc::node {

// `peer` is the peer address that advice names.
nlohmann::ordered_json autopilot_json(const ClusterView& view, const Situation& situation,
                                      std::string_view peer);

}  // namespace torc::node
