// What operators are told of a step of the autopilot. Pure.
#pragma once

#include <string>
#include <string_view>

#include "daemon/node/epochs/autopilot_rules.h"

namespace torc::node {

// As in the JSON: "out"; "too_few_racks".
std::string_view to_string(EpochChange::Steering::Kind kind);
std::string_view to_string(Guard guard);

// "n4 goes out"
std::string step_words(const ClusterView& view, const Step& step);
// Why it is held back, without a time, so that it stays the same. Empty if it is not.
std::string guard_words(const ClusterView& view, const Step& step);
// What ends that. `peer` is the peer address of a running member.
std::string guard_advice(const ClusterView& view, const Step& step, std::string_view peer);

}  // namespace torc::node
