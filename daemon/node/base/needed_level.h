// The feature level that a cluster must have before a command is taken or a message is sent. A new
// kind of record is gated by the steps and messages that make it. Pure.
#pragma once

#include "daemon/node/base/feature_level.h"
#include "daemon/node/base/peer.pb.h"
#include "daemon/node/base/request.h"
#include "membership/topology.h"

namespace torc::node {

FeatureLevel needed_level(const Request& request);
FeatureLevel needed_level(const pb::Envelope& message);

inline FeatureLevel level_of(const membership::Topology& topology) {
  return FeatureLevel{topology.body().feature_level()};
}
// Of the sender's program.
inline FeatureLevel level_of(const pb::Envelope& message) {
  return FeatureLevel{message.feature_level()};
}

}  // namespace torc::node
