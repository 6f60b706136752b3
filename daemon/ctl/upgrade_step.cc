#include "daemon/ctl/upgrade_step.h"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <cstdint>
#include <cstring>

#include "daemon/ctl/cluster_status.h"
#include "daemon/ctl/counted.h"
#include "daemon/ctl/machines.h"
#include "daemon/ctl/wording.h"

namespace torc::ctl {
namespace {

using Json = nlohmann::json;

// 0 if the daemon has not told it.
uint64_t count_in(const Json& object, const char* field) {
  const Json value = object.value(field, Json());
  return value.is_number_unsigned() ? value.get<uint64_t>() : 0;
}

// A member that is out and down is upgraded whenever it returns.
bool takes_part(const Json& member) {
  return text_field(member, "state") != "out" || text_field(member, "liveness") == "alive";
}

std::string newer_of(const std::string& one, const std::string& other) {
  return strverscmp(one.c_str(), other.c_str()) > 0 ? one : other;
}

// The names of the members that run another release, or have not told theirs.
std::vector<std::string> others_than(const std::string& release, const Json& status) {
  std::vector<std::string> names;
  for (const Json& member : status["members"]) {
    if (takes_part(member) && text_field(member, "version") != release)
      names.push_back(text_field(member, "name"));
  }
  return names;
}

bool is_silent(const Json& member) {
  return takes_part(member) && member.value("keys", Json()).is_null();
}

// What keeps the cluster from doing without one more member, apart from a lack of copies.
std::string obstacle_in(const Json& status) {
  for (const Json& member : status["members"]) {
    if (is_silent(member)) return text_field(member, "name") + " does not answer";
  }
  if (status.value("settled", Json()) != true)
    return status.at("unsettled_because").at(0).get<std::string>();
  if (const auto served = service_of(status); !served) return served.error();
  for (const Json& condition : status.value("conditions", Json::array())) {
    const std::string id = text_field(condition, "id");
    if (id == "clock_off" || id == "time_unknown") return text_field(condition, "text");
  }
  if (count_in(status, "copies_missing") > 0) return text_field(status, "service");
  if (const uint64_t left = count_in(status, "to_compare"); left > 0)
    return "the copies of " + counted(left, "partition") + " are being compared";
  return {};
}

// With fewer than three copies, a majority of a key's owners is all of them.
bool has_spare_copies(const Json& status) {
  const auto owners = std::ranges::count_if(
      status["members"], [](const Json& member) { return count_in(member, "partitions") > 0; });
  return owners >= 3 && count_in(status, "replication") >= 3;
}

// The first of the members, and the others of them that share its machine.
std::vector<std::string> first_with_neighbours(std::vector<std::string> names,
                                               const Machines& machines) {
  if (names.empty()) return names;
  for (const auto& [ip, neighbours] : machines) {
    if (!neighbours.contains(names.front())) continue;
    std::erase_if(names, [&](const std::string& name) { return !neighbours.contains(name); });
    return names;
  }
  return {names.front()};
}

}  // namespace

UpgradeStep next_upgrade_step(const Json& status, const std::string& own_release,
                              const placement::RingSnapshot* ring) {
  UpgradeStep step{.obstacle = obstacle_in(status)};
  uint64_t newest_level = 0;  // the previous release does not tell those of the members
  bool may_be_marked = false;
  for (const Json& member : status["members"]) {
    step.release = newer_of(step.release, text_field(member, "version"));
    newest_level = std::max(newest_level, count_in(member, "feature_level"));
    may_be_marked |= member.value("is_marked", Json()) == true || is_silent(member);
  }
  const bool is_under_way = !others_than(step.release, status).empty();
  step.is_finalized =
      newest_level == 0 ? !is_under_way : newest_level <= count_in(status, "feature_level");
  step.can_go_back = !step.is_finalized && !may_be_marked;
  // An upgrade that has begun is ended first, whatever release this tool has.
  if (step.is_finalized && !is_under_way) step.release = newer_of(step.release, own_release);
  step.outdated = others_than(step.release, status);
  const Machines machines = machines_of(status);
  step.restarts_machines =
      ring != nullptr && has_shared_machine(machines) && bears_loss_of_any_machine(status, *ring);
  step.next_members =
      first_with_neighbours(step.outdated, step.restarts_machines ? machines : Machines());
  if (step.obstacle.empty() && count_in(status, "failures_survived") == 0) {
    step.lacks_spare_copies = !has_spare_copies(status);
    step.obstacle = step.lacks_spare_copies
                        ? "keys have fewer than three copies, so each restart stops some of them"
                        : text_field(status, "service");
  }
  using enum UpgradeStep::Kind;
  const bool must_wait = !step.obstacle.empty() && !step.lacks_spare_copies;
  if (!step.outdated.empty()) {
    step.kind = must_wait ? kWait : kUpgrade;
  } else if (!step.is_finalized) {
    step.kind = must_wait ? kWait : kFinalize;
  }
  return step;
}

std::string UpgradeStep::to_string() const {
  switch (kind) {
    case Kind::kWait:
      return "wait until it is safe to restart a member: `torc upgrade --wait`";
    case Kind::kUpgrade:
      if (next_members.size() > 1) {
        return "install torc " + release + " on the machine of " +
               absl::StrJoin(next_members, ", ") + ", and restart these daemons";
      }
      return "install torc " + release + " on " + outdated.front() + ", and restart its daemon";
    case Kind::kFinalize:
      return can_go_back ? "once you no longer want to go back: `torc upgrade finalize`"
                         : "the last attempt has not ended: `torc upgrade finalize`";
    case Kind::kDone:
      break;
  }
  return "nothing: all members run torc " + release;
}

}  // namespace torc::ctl
