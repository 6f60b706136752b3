// Requests and replies in a few words, for the story of a verbose run. Pure.
#pragma once

#include <string>

#include "daemon/node/base/interface/request.h"
#include "daemon/node/base/proto/peer.pb.h"

namespace torc::sim {

std::string describe(const node::Request& request);
std::string describe(const pb::Envelope& message);
std::string describe(const node::Reply& reply);

}  // namespace torc::sim
