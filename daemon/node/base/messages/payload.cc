#include "daemon/node/base/messages/payload.h"

namespace torc::node {
namespace {

template <typename Batch>
Payload payload_of_batch(const Batch& batch) {
  return {batch.large_round() != 0 ? batch.entries().size() : 0, batch.large_round()};
}

// A block is a piece that was pulled already. It exceeds its limit only as a single record.
Payload payload_of_block(const pb::CopyReply& reply) {
  return {reply.records() == 1 ? reply.block().size() : 0, reply.session()};
}

}  // namespace

Payload payload_of(const pb::Envelope& message) {
  switch (message.message_case()) {
    case pb::Envelope::kBatch:
      return payload_of_batch(message.batch());
    case pb::Envelope::kBatchReply:
      return payload_of_batch(message.batch_reply());
    case pb::Envelope::kHandoff:
      return {message.handoff().key().size() + message.handoff().record().size(),
              message.handoff().operation()};
    case pb::Envelope::kRangeReply:
      return {message.range_reply().keys().size(), message.range_reply().operation()};
    case pb::Envelope::kClientsReply:
      return {message.clients_reply().lines().size(), message.clients_reply().operation()};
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
