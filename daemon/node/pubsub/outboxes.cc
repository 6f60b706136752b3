#include "daemon/node/pubsub/outboxes.h"

#include <algorithm>
#include <utility>

namespace torc::node {
namespace {

size_t memory_of(const pb::Publication& publication) {
  return sizeof publication + publication.channel().size() + publication.payload().size();
}

}  // namespace

void Outboxes::add(NodeId member, std::shared_ptr<const pb::Publication> publication) {
  Outbox& outbox = outboxes_[member];
  // Publishers wait for any other member. Scripts do not, so there is a limit for those, too.
  if (outbox.bytes >= (is_silent(member, outbox) ? 1 : 4) * kBytesMax) return;
  outbox.bytes += memory_of(*publication);
  outbox.waiting.push_back(std::move(publication));
  if (outbox.batch == 0) send(member, outbox);
}

bool Outboxes::is_silent(NodeId member, const Outbox& outbox) const {
  const Instant now = runtime_.now.at;
  return outbox.sent.is_overdue(now) &&
         now - runtime_.parcels.moved_at(cluster_.address_of(member)) >= kPubsubPatience;
}

bool Outboxes::is_behind() const {
  return std::ranges::any_of(outboxes_, [this](const auto& entry) {
    return entry.second.bytes > kBatchBytes && !is_silent(entry.first, entry.second);
  });
}

size_t Outboxes::bytes_for(NodeId member) const {
  const auto found = outboxes_.find(member);
  return found != outboxes_.end() ? found->second.bytes : 0;
}

void Outboxes::send(NodeId member, Outbox& outbox) {
  if (outbox.batch == 0) {
    outbox.sequence = ++last_sequence_;
    size_t bytes = 0;
    for (outbox.batch = 1; outbox.batch < outbox.waiting.size(); ++outbox.batch) {
      bytes += memory_of(*outbox.waiting[outbox.batch]);
      if (bytes > kBatchBytes) break;
    }
  }
  if (timer_ == 0) timer_ = runtime_.deadlines.set(runtime_.now.at + kPubsubResend, *this, 0);
  outbox.sent.on_sent(runtime_.now.at);
  const Address to = cluster_.address_of(member);
  if (runtime_.parcels.is_on_offer(to, pb::Envelope::kPublications, outbox.sequence)) return;
  pb::Envelope message;
  pb::Publications& batch = *message.mutable_publications();
  batch.set_start(interests_.start());
  batch.set_sequence(outbox.sequence);
  if (const Interests::Copy* const copy = interests_.copy_of(member))
    batch.set_known_start(copy->of.start);
  for (size_t i = 0; i < outbox.batch; ++i) *batch.add_publications() = *outbox.waiting[i];
  runtime_.send(to, Channel::kStream, message);
}

bool Outboxes::take(const pb::Envelope& message) {
  const pb::Publications& batch = message.publications();
  const NodeId from{message.from()};
  Inbox& inbox = inboxes_[from];
  if (inbox.of.is_replaced_by(batch.start(), message))
    inbox = {.of = {batch.start(), message.hlc()}};
  if (inbox.of.start != batch.start()) return false;
  if (batch.known_start() != interests_.start()) interests_.on_unknown_at(from);
  pb::Envelope ack;
  ack.mutable_publications_ack()->set_start(batch.start());
  ack.mutable_publications_ack()->set_number(batch.sequence());
  runtime_.send(Address::from_bytes(message.sender()), Channel::kStream, ack);
  if (batch.sequence() <= inbox.sequence) return false;
  inbox.sequence = batch.sequence();
  return true;
}

void Outboxes::on_ack(const pb::Envelope& message) {
  const pb::PubsubAck& ack = message.publications_ack();
  const auto found = outboxes_.find({message.from()});
  if (found == outboxes_.end() || ack.start() != interests_.start() ||
      ack.number() != found->second.sequence)
    return;
  Outbox& outbox = found->second;
  for (; outbox.batch > 0; --outbox.batch) {
    outbox.bytes -= memory_of(*outbox.waiting.front());
    outbox.waiting.pop_front();
  }
  outbox.sent = {};
  if (!outbox.waiting.empty()) return send(found->first, outbox);
  outboxes_.erase(found);
}

void Outboxes::on_deadline(uint64_t /*cookie*/) {
  std::erase_if(outboxes_, [this](const auto& entry) {
    return cluster_.named_in_topology(entry.first) == nullptr || !cluster_.may_live(entry.first);
  });
  timer_ =
      outboxes_.empty() ? 0 : runtime_.deadlines.set(runtime_.now.at + kPubsubResend, *this, 0);
  for (auto& [member, outbox] : outboxes_) {
    if (outbox.sent.may_send(runtime_.now.at)) send(member, outbox);
  }
}

}  // namespace torc::node
