#include "daemon/node/clients/client_desk.h"

#include <algorithm>
#include <ranges>
#include <utility>

namespace torc::node {
namespace {

constexpr Duration kSurveyLook = std::chrono::milliseconds(100);
// This daemon, among those that ask and answer. It has no id while it starts.
constexpr NodeId kOwnShell{};

}  // namespace

void ClientDesk::on_request(RequestId id, ClientsRequest request) {
  const Instant now = runtime_.now.at;
  // Random, so that a reply to an earlier process of this daemon answers nothing.
  const uint64_t operation = runtime_.env.random();
  Survey survey{id, request.order.verb(), request.needs_one, now, {kOwnShell}};
  pb::Envelope message;
  *message.mutable_clients_order() = std::move(request.order);
  message.mutable_clients_order()->set_operation(operation);
  runtime_.env.select_clients(kOwnShell, message.clients_order());
  std::erase_if(silent_until_, [now](const auto& silent) { return silent.second <= now; });
  if (cluster_.view != nullptr && !request.is_cluster_port) {
    for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
      const NodeId other{member.id()};
      if (other == cluster_.self || !cluster_.may_live(other)) continue;
      runtime_.send(cluster_.address_of(other), Channel::kStream, message);
      if (!silent_until_.contains(other)) survey.awaited.insert(other);
    }
  }
  surveys_.emplace(operation, std::move(survey));
  runtime_.deadlines.set(now + kSurveyLook, *this, operation);
}

void ClientDesk::on_order(const pb::Envelope& message) {
  const NodeId from{message.from()};
  if (cluster_.named_in_topology(from) != nullptr)
    runtime_.env.select_clients(from, message.clients_order());
}

void ClientDesk::on_selected(NodeId asker, pb::ClientsReply reply) {
  if (asker == kOwnShell) return on_reply(kOwnShell, reply);
  pb::Envelope message;
  *message.mutable_clients_reply() = std::move(reply);
  runtime_.send(cluster_.address_of(asker), Channel::kStream, message);
}

void ClientDesk::on_reply(NodeId from, const pb::ClientsReply& reply) {
  silent_until_.erase(from);
  const auto found = surveys_.find(reply.operation());
  if (found == surveys_.end() || found->second.awaited.erase(from) == 0) return;
  Survey& survey = found->second;
  survey.count += reply.count();
  survey.bytes += reply.lines().size();
  if (survey.bytes <= kListBytesMax) survey.lines.emplace(from, reply.lines());
  finish_if_complete(reply.operation());
}

void ClientDesk::on_deadline(uint64_t cookie) {
  const auto found = surveys_.find(cookie);
  if (found == surveys_.end()) return;
  const Instant now = runtime_.now.at;
  const Instant began = found->second.began;
  std::erase_if(found->second.awaited, [&](NodeId member) {
    if (member == kOwnShell) return false;
    // A long list takes its time on a slow link.
    const auto moved_at = runtime_.parcels.moved_at(cluster_.address_of(member), cookie);
    if (now - moved_at.value_or(began) < kPatience) return !cluster_.may_live(member);
    silent_until_[member] = now + kPatience;
    return true;
  });
  runtime_.deadlines.set(now + kSurveyLook, *this, cookie);
  finish_if_complete(cookie);
}

void ClientDesk::finish_if_complete(uint64_t operation) {
  const Survey& survey = surveys_.at(operation);
  if (!survey.awaited.empty()) return;
  runtime_.reply(survey.id, reply_of(survey));
  surveys_.erase(operation);
}

Reply ClientDesk::reply_of(const Survey& survey) {
  if (survey.needs_one && survey.count == 0)
    return ErrorReply{ErrorReply::kError, "No such client"};
  if (survey.verb != pb::ClientsOrder::LIST)
    return IntegerReply{static_cast<int64_t>(survey.count)};
  if (survey.bytes > kListBytesMax) {
    return ErrorReply{ErrorReply::kTooBig, "the list of clients has more than " +
                                               std::to_string(kListBytesMax >> 20) +
                                               " MiB: use a filter, such as LADDR or USER"};
  }
  TextReply list;
  for (const std::string& lines : survey.lines | std::views::values) list.text += lines;
  return list;
}

}  // namespace torc::node
