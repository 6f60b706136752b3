#include "daemon/node/operators/recovery_advice.h"

#include <algorithm>
#include <vector>

#include "daemon/node/base/util/text.h"
#include "daemon/node/epochs/epoch_change.h"
#include "daemon/node/identity/spare_copies.h"

namespace torc::node {
namespace {

std::string remove_command(const std::vector<std::string>& names) {
  std::string command = "torc remove";
  for (const std::string& name : names) command += " " + shell_word(name);
  return command;
}

// Enough members would be left for all copies.
bool can_remove(const ClusterView& view, const std::vector<std::string>& names) {
  EpochChange change;
  change.steps.removes = names;
  pb::TopologyBody body = view.topology().next_body();
  return apply_change(view.topology(), change, body).empty();
}

}  // namespace

std::string recovery_advice(const ClusterView& view, const std::set<NodeId>& down,
                            const std::vector<std::string>& in_doubt, std::string_view peer) {
  std::vector<std::string> names;
  std::vector<std::string> staying;  // no change under way takes these out
  bool has_newcomer = false;
  for (const NodeId id : down) {
    const pb::TopologyMember& member = *view.topology().find(id);
    names.push_back(member.name());
    if (membership::takes_data(member)) staying.push_back(member.name());
    has_newcomer |= member.role() == pb::JOINING;
  }
  for (std::vector<std::string>* const list : {&names, &staying}) {
    std::ranges::sort(*list);
    list->erase(std::ranges::unique(*list).begin(), list->end());
  }
  const auto start = [](const std::vector<std::string>& members) {
    return "start torcd on " + list_of(members) +
           (members.size() == 1 ? ". If it is" : ". If they are") + " lost for good, ";
  };
  const auto runs = [&](NodeId member) { return !down.contains(member); };
  const auto has_copies = [&](NodeId member) { return has_spare_copies(view, member, runs); };
  if (!membership::holds_for_most_voters(view.topology(), runs) ||
      !std::ranges::all_of(down, has_copies)) {
    std::string advice = start(names) + "give up the data that no other member has: ";
    // A member in doubt has no vote, and nobody is left to confirm its disk.
    for (const std::string& name : in_doubt)
      advice += "`torc accept-loss " + shell_word(name) + "`, then ";
    return advice + "`" + remove_command(names) + " --force`";
  }
  if (staying.empty()) {
    const bool is_paused = view.topology().body().parameters().migration_paused();
    return "wait until the data of " + list_of(names) +
           " has moved: " + (is_paused ? "`torc migration --resume`, then " : "") +
           "`torc migration --watch`";
  }

  const std::string first = shell_word(staying.front());
  // torc-setup names the daemons of a machine MACHINE@1, MACHINE@2 and so on.
  const std::string machine = shell_word(staying.front().substr(0, staying.front().find('@')));
  std::string advice =
      start(staying) + (staying.size() == 1 ? "replace it" : "replace each") +
      ": start a new daemon with the members' cluster key, its own addresses and `--name " + first +
      " --replace --join " + shell_word(peer) + "`, as `torc-setup --replace " + machine +
      " ADDRESS` sets it up";
  if (can_remove(view, staying)) advice += "; or do without: `" + remove_command(staying) + "`";
  if (has_newcomer) advice += "; or end the move: `torc abort`";
  return advice;
}

}  // namespace torc::node
