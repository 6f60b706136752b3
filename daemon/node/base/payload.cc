#include "daemon/node/base/payload.h"

namespace torc::node {
namespace {

Payload payload_of_merge(const pb::MergeRequest& merge) {
  return {merge.key().size() + merge.record().size(), merge.operation()};
}

// A block is a piece that was pulled already. It exceeds its limit only as a single record.
Payload payload_of_block(const pb::CopyReply& reply) {
  return {reply.records() == 1 ? reply.block().size() : 0, reply.session()};
}

}  // namespace

Payload payload_of(const pb::Envelope& message) {
  switch (message.message_case()) {
    case pb::Envelope::kMerge:
      return payload_of_merge(message.merge());
    case pb::Envelope::kHandoff:
      return payload_of_merge(message.handoff());
    case pb::Envelope::kRead:
      return {message.read().key().size(), message.read().operation()};
    case pb::Envelope::kReadReply:
      return {message.read_reply().record().size(), message.read_reply().operation()};
    case pb::Envelope::kPageReply: {
      size_t bytes = 0;
      for (const auto& key : message.page_reply().keys())
        bytes += key.key().size() + key.record().size();
      return {bytes, message.page_reply().operation()};
    }
    case pb::Envelope::kAtomicBundle:
      return {message.ByteSizeLong(), message.atomic_bundle().id()};
    case pb::Envelope::kAtomicReply:
      return {message.ByteSizeLong(), message.atomic_reply().id()};
    case pb::Envelope::kInterests:
      return {message.ByteSizeLong(), message.interests().version()};
    case pb::Envelope::kPublications:
      return {message.ByteSizeLong(), message.publications().sequence()};
    case pb::Envelope::kCopyReply:
      return payload_of_block(message.copy_reply());
    case pb::Envelope::kCatchUpReply:
      return payload_of_block(message.catch_up_reply());
    default:
      return {};
  }
}

}  // namespace torc::node
