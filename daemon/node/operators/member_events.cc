#include "daemon/node/operators/member_events.h"

#include <nlohmann/json.hpp>

#include "daemon/node/operators/owners_reply.h"

namespace torc::node {

void MemberEvents::look() {
  const ClusterView& view = *cluster_.view;
  const auto& members = view.topology().body().members();
  const uint64_t before = std::exchange(epoch_, view.epoch());
  const bool was_moving = std::exchange(is_moving_, view.transition_id() != 0);
  if (before == 0) {
    for (const pb::TopologyMember& member : members) told_[{member.id()}] = present(member);
    return;
  }
  if (before != epoch_) tell("epoch");
  // First, since a new member may have the name of one that has gone.
  for (auto at = told_.begin(); at != told_.end();) {
    const auto here = at++;
    auto& [id, member] = *here;
    if (view.topology().find(id) != nullptr) continue;
    if (member.joins_by) tell("joined", id, member);
    member.state = "removed";
    tell("removed", id, member);
    told_.erase(here);
  }
  for (const pb::TopologyMember& member : members) {
    const auto [told, is_new] = told_.try_emplace({member.id()});
    if (is_new) {
      told->second.joins_by = runtime_.now.at + kUnheardMax;
      runtime_.deadlines.set(*told->second.joins_by, *this, 0);
    }
    follow(told->first, told->second, present(member));
  }
  if (was_moving != is_moving_) tell(is_moving_ ? "move_begun" : "move_ended");
}

void MemberEvents::look_at(NodeId member) {
  if (epoch_ != cluster_.view->epoch()) return look();
  if (const pb::TopologyMember* const named = cluster_.named_in_topology(member))
    follow(member, told_.at(member), present(*named));
}

MemberEvents::Member MemberEvents::present(const pb::TopologyMember& member) const {
  const NodeId id{member.id()};
  return {.name = member.name(),
          .state = state_of(member),
          .liveness = cluster_.liveness_of(id),
          .peer = cluster_.address_of(id).to_string(),
          .client = client_text(cluster_, id),
          .tags = cluster_.tags_of(id)};
}

void MemberEvents::follow(NodeId id, Member& told, Member now) {
  const Member was = std::exchange(told, std::move(now));
  if (was.joins_by) {
    if (cluster_.is_live(id) || runtime_.now.at >= *was.joins_by) return tell("joined", id, told);
    told.joins_by = was.joins_by;
    return;
  }
  if ((was.state == "out") != (told.state == "out") && told.state != "leaving")
    tell(told.state == "out" ? "out" : "in", id, told);
  // One that is back at a new address may never have been missed.
  if (was.liveness != told.liveness || was.peer != told.peer || was.client != told.client)
    tell(membership::to_string(told.liveness), id, told);
  if (was.tags != told.tags) tell("tags", id, told);
}

void MemberEvents::tell(const char* event) {
  tell_(nlohmann::ordered_json{{"event", event}, {"epoch", epoch_}}.dump());
}

void MemberEvents::tell(const char* event, NodeId id, const Member& member) {
  const nlohmann::ordered_json line = {
      {"event", event},        {"epoch", epoch_},
      {"name", member.name},   {"id", id.to_string()},
      {"state", member.state}, {"liveness", membership::to_string(member.liveness)},
      {"peer", member.peer},   {"client", member.client},
      {"tags", member.tags},
  };
  tell_(line.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace));
}

}  // namespace torc::node
