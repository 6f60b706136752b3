// Validates the name, addresses, weight and rack of a daemon that wants to join. Pure.
#pragma once

#include <string>
#include <string_view>

#include "membership/address.h"
#include "membership/topology.pb.h"

namespace torc::node {

constexpr size_t kNameBytesMax = 255;
constexpr size_t kRackBytesMax = 255;
constexpr uint32_t kWeightMax = 1'000'000;

// What is wrong with the member; empty when it is valid.
std::string check_newcomer(const pb::TopologyMember& member);

// The same for a rack's name.
std::string check_rack(std::string_view rack);

}  // namespace torc::node
