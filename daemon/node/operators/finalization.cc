#include "daemon/node/operators/finalization.h"

#include <string>
#include <utility>
#include <vector>

#include "daemon/node/base/util/text.h"

namespace torc::node {
namespace {

// A member needs two syncs for its mark. With the proposal, the client has its answer within 10 s.
constexpr Duration kMarkingTimeMax = std::chrono::seconds(3);
constexpr Duration kLookInterval = std::chrono::milliseconds(50);

// A member that is out and runs is about to come back, so it must not be left behind either.
std::vector<NodeId> members_to_mark(const ClusterState& cluster) {
  std::vector<NodeId> members;
  for (const pb::TopologyMember& member : cluster.view->topology().body().members()) {
    const NodeId id{member.id()};
    if (!membership::is_out(member) || cluster.is_live(id)) members.push_back(id);
  }
  return members;
}

// The names of those of the members for which `holds` is true, as "n1, n3".
template <typename Holds>
std::string names_where(const ClusterState& cluster, const std::vector<NodeId>& members,
                        Holds holds) {
  std::vector<std::string> names;
  for (const NodeId member : members) {
    if (holds(member)) names.push_back(cluster.name_of(member));
  }
  return list_of(std::move(names));
}

}  // namespace

Task<std::optional<EpochChange>> mark_all_stores(Runtime& runtime, const ClusterState& cluster,
                                                 StatusDesk& status, RequestId client) {
  const uint32_t version = runtime.config.newest_version;
  const EpochChange change{.finalization = {{cluster.view->layout_epoch(), version}}};
  const std::vector<NodeId> members = members_to_mark(cluster);
  const auto refuse = [&](ErrorReply::Code code, std::string words) {
    runtime.env.answer(client, ErrorReply{code, std::move(words)});
    return std::nullopt;
  };
  if (!runtime.keeps(Rule::kMarkAllFirst)) co_return change;

  std::optional<StatusReplies> replies = co_await status.ask_cluster(client);
  if (!replies) co_return std::nullopt;
  const auto is_silent = [&](NodeId member) { return !replies->contains(member); };
  // An earlier attempt may have got as far as the marks.
  const std::string marked = names_where(cluster, members, [&](NodeId member) {
    return !is_silent(member) && replies->at(member).marked_version() >= version;
  });
  const std::string outcome =
      marked.empty() ? "nothing has changed: "
                     : "it is not finalized, and " + marked + " can no longer go back: ";
  if (const std::string silent = names_where(cluster, members, is_silent); !silent.empty()) {
    co_return refuse(ErrorReply::kUnavailable,
                     outcome + "each member must run, but there is no answer from " + silent +
                         ". Start it, or remove it if it is lost");
  }
  const auto is_old = [&](NodeId member) { return replies->at(member).newest_version() < version; };
  if (const std::string old = names_where(cluster, members, is_old); !old.empty())
    co_return refuse(ErrorReply::kError, outcome + "upgrade " + old + " first");

  const auto is_unmarked = [&](NodeId member) {
    return is_silent(member) || replies->at(member).marked_version() < version;
  };
  for (const Instant until = runtime.now.at + kMarkingTimeMax;;) {
    const std::string unmarked = names_where(cluster, members, is_unmarked);
    if (unmarked.empty()) co_return change;
    if (runtime.now.at >= until) {
      co_return refuse(ErrorReply::kTimeout,
                       "the store of " + unmarked +
                           " is not marked yet, and the others may no longer go back to the "
                           "previous release; run torc upgrade finalize again");
    }
    for (const NodeId member : members) {
      if (!is_unmarked(member)) continue;
      pb::Envelope order;
      order.mutable_mark_order()->set_version(version);
      runtime.send_to(member, cluster.address_of(member), Channel::kStream, order);
    }
    co_await wait_for(runtime, kLookInterval);
    replies = co_await status.ask_cluster(client);
    if (!replies) co_return std::nullopt;
  }
}

}  // namespace torc::node
