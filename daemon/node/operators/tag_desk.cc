#include "daemon/node/operators/tag_desk.h"

#include <utility>

#include "daemon/node/base/util/text.h"
#include "daemon/node/epochs/durable_state.h"
#include "daemon/node/epochs/join_check.h"
#include "daemon/node/identity/identity.pb.h"

namespace torc::node {

void TagDesk::start(const std::string& stored) {
  membership::Tags tags = runtime_.config.tags;
  if (pb::StoredTags changed; !stored.empty() && changed.ParseFromString(stored)) {
    if (changed.given() == membership::encode_tags(tags)) {
      tags = membership::change_tags({}, changed.tags()).value_or(tags);
    } else {
      runtime_.submit(storage::WriteMeta{{}, {std::string(DurableState::kTagsName)}});
    }
  }
  cluster_.gossip->set_tags(std::move(tags), runtime_.now.at);
}

void TagDesk::on_request(RequestId id, const TagRequest& request) {
  const pb::TopologyMember* const member = cluster_.view->topology().find(request.member);
  if (member == nullptr) {
    return runtime_.env.answer(
        id, ErrorReply{ErrorReply::kError,
                       "no member is called '" + printable(request.member, kNameBytesMax) + "'"});
  }
  const NodeId tagged{member->id()};
  if (!cluster_.may_live(tagged)) {
    return runtime_.env.answer(
        id,
        ErrorReply{ErrorReply::kUnavailable,
                   member->name() + " is down, and only a member that runs can change its tags"});
  }
  // Random, so that a reply to an earlier process of this daemon answers nothing.
  const uint64_t operation = runtime_.env.random();
  waiting_.emplace(operation, id);
  runtime_.deadlines.set(runtime_.now.at + request_timeout(*cluster_.view), *this, operation);
  if (tagged == cluster_.self) {
    return change(request.changes,
                  [this, operation](const std::string& error) { finish(operation, error); });
  }
  pb::Envelope message;
  message.mutable_tag_order()->set_operation(operation);
  message.mutable_tag_order()->set_member(tagged.value);
  message.mutable_tag_order()->set_changes(request.changes);
  runtime_.send(cluster_.address_of(tagged), Channel::kStream, message);
}

void TagDesk::on_order(const pb::Envelope& message) {
  const pb::TagOrder& order = message.tag_order();
  const NodeId from{message.from()};
  if (order.member() != cluster_.self.value || cluster_.named_in_topology(from) == nullptr) return;
  change(order.changes(), [this, from, operation = order.operation()](const std::string& error) {
    pb::Envelope reply;
    reply.mutable_tag_reply()->set_operation(operation);
    reply.mutable_tag_reply()->set_error(error);
    runtime_.send(cluster_.address_of(from), Channel::kStream, reply);
  });
}

void TagDesk::change(const std::string& changes, Done done) {
  auto tags = membership::change_tags(cluster_.tags_of(cluster_.self), changes);
  if (!tags) return done(tags.error());
  pb::StoredTags stored;
  stored.set_given(membership::encode_tags(runtime_.config.tags));
  stored.set_tags(membership::encode_tags(*tags));
  cluster_.gossip->set_tags(*std::move(tags), runtime_.now.at);
  runtime_.submit(
      storage::WriteMeta{{{std::string(DurableState::kTagsName), stored.SerializeAsString()}}},
      [then = std::move(done)](const storage::StorageResult& result) {
        if (result.status.ok()) return then("");
        then("the tags are set, but only until the member restarts: " + result.status.message());
      });
}

void TagDesk::on_reply(const pb::TagReply& reply) {
  finish(reply.operation(), printable(reply.error(), 2 * membership::kTagsBytesMax));
}

void TagDesk::finish(uint64_t operation, const std::string& error) {
  const auto waiting = waiting_.extract(operation);
  if (waiting.empty()) return;
  if (error.empty()) return runtime_.env.answer(waiting.mapped(), PutReply{});
  runtime_.env.answer(waiting.mapped(), ErrorReply{ErrorReply::kError, error});
}

void TagDesk::on_deadline(uint64_t cookie) {
  const auto waiting = waiting_.extract(cookie);
  if (waiting.empty()) return;
  runtime_.env.answer(waiting.mapped(),
                      ErrorReply{ErrorReply::kTimeout,
                                 "the member has not answered; its tags may have changed or not"});
}

}  // namespace torc::node
