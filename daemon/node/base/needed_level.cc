#include "daemon/node/base/needed_level.h"

#include <algorithm>
#include <variant>

// The switches have no default, so that a new step or message does not compile without its level.
namespace torc::node {
namespace {

FeatureLevel level_of_step(const pb::AtomicStep& step) {
  switch (step.kind()) {
    case pb::AtomicStep::SET:
      return step.type() == 0 ? FeatureLevel::kFirst : FeatureLevel::kCollections;
    case pb::AtomicStep::GET:
    case pb::AtomicStep::DELETE:
    case pb::AtomicStep::ADD:
    case pb::AtomicStep::ADD_FLOAT:
    case pb::AtomicStep::APPEND:
    case pb::AtomicStep::EXPIRE:
      return FeatureLevel::kFirst;
    case pb::AtomicStep::SET_RANGE:
      return FeatureLevel::kSetRange;
    case pb::AtomicStep::CALL:
    case pb::AtomicStep::SCRIPT:
    case pb::AtomicStep::KEEP_SCRIPT:
      return FeatureLevel::kCollections;
    case pb::AtomicStep::LOCK:
    case pb::AtomicStep::DECIDE:
      return FeatureLevel::kTransactions;
    case pb::AtomicStep_Kind_AtomicStep_Kind_INT_MIN_SENTINEL_DO_NOT_USE_:
    case pb::AtomicStep_Kind_AtomicStep_Kind_INT_MAX_SENTINEL_DO_NOT_USE_:
      break;
  }
  return kFeatureLevelMax;
}

FeatureLevel level_of_command(const pb::AtomicCommand& command) {
  FeatureLevel level = command.has_unlock() ? FeatureLevel::kTransactions : FeatureLevel::kFirst;
  for (const pb::AtomicStep& step : command.steps()) level = std::max(level, level_of_step(step));
  return level;
}

}  // namespace

FeatureLevel needed_level(const Request& request) {
  const auto* const autopilot = std::get_if<AutopilotRequest>(&request);
  if (autopilot != nullptr && !autopilot->is_question()) return FeatureLevel::kSelfHealing;
  if (const auto* const transaction = std::get_if<TransactionRequest>(&request))
    return transaction->keys.empty() ? FeatureLevel::kCollections : FeatureLevel::kTransactions;
  if (is_one_of<ScriptRequest, FlushRequest, PublishRequest, SubscribeRequest>(request))
    return FeatureLevel::kCollections;
  if (is_one_of<TagRequest>(request)) return FeatureLevel::kMembers;
  const auto* const atomic = std::get_if<AtomicRequest>(&request);
  return atomic != nullptr ? level_of_command(atomic->command) : FeatureLevel::kFirst;
}

FeatureLevel needed_level(const pb::Envelope& message) {
  FeatureLevel level = FeatureLevel::kFirst;
  switch (message.message_case()) {
    case pb::Envelope::kAtomicBundle:
      for (const pb::AtomicCommand& command : message.atomic_bundle().commands())
        level = std::max(level, level_of_command(command));
      break;
    case pb::Envelope::kReadBatch:
    case pb::Envelope::kWriteBatch:
    case pb::Envelope::kParcelOffer:
      return FeatureLevel::kBatches;
    case pb::Envelope::kInterests:
    case pb::Envelope::kPublications:
      return FeatureLevel::kCollections;
    case pb::Envelope::kTagOrder:
      return FeatureLevel::kMembers;
    // Who answers these may not have heard of the level yet, but the asker has it.
    case pb::Envelope::kTagReply:
    case pb::Envelope::kInterestsAck:
    case pb::Envelope::kPublicationsAck:
    case pb::Envelope::kReadBatchReply:
    case pb::Envelope::kWriteBatchReply:
    case pb::Envelope::kParcelPull:
    case pb::Envelope::kParcelPiece:
    case pb::Envelope::kGossip:
    case pb::Envelope::kPushPull:
    case pb::Envelope::kTopologyPull:
    case pb::Envelope::kTopology:
    case pb::Envelope::kJoin:
    case pb::Envelope::kJoinRefused:
    case pb::Envelope::kMerge:
    case pb::Envelope::kMergeReply:
    case pb::Envelope::kRead:
    case pb::Envelope::kReadReply:
    case pb::Envelope::kStatus:
    case pb::Envelope::kStatusReply:
    case pb::Envelope::kPage:
    case pb::Envelope::kPageReply:
    case pb::Envelope::kAgreement:
    case pb::Envelope::kDuplicateIdentity:
    case pb::Envelope::kCopyRequest:
    case pb::Envelope::kCopyReply:
    case pb::Envelope::kCopyProgress:
    case pb::Envelope::kPlanQuestion:
    case pb::Envelope::kPlanAnswer:
    case pb::Envelope::kDigestRequest:
    case pb::Envelope::kPurgeRequest:
    case pb::Envelope::kDigestReply:
    case pb::Envelope::kRepairOrder:
    case pb::Envelope::kHandoff:
    case pb::Envelope::kDiskQuestion:
    case pb::Envelope::kDiskAnswer:
    case pb::Envelope::kAtomicReply:
    case pb::Envelope::kCatchUp:
    case pb::Envelope::kCatchUpReply:
    case pb::Envelope::kStreamProbe:
    case pb::Envelope::kMarksQuestion:
    case pb::Envelope::kMarksAnswer:
    case pb::Envelope::kRelayedIdentity:
    case pb::Envelope::kMemberSearch:
    case pb::Envelope::MESSAGE_NOT_SET:
      break;
  }
  return level;
}

}  // namespace torc::node
