#include "daemon/node/health/availability.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "daemon/node/base/util/text.h"
#include "daemon/node/health/rack_dependence.h"

namespace torc::node {
namespace {

using Time = Refusals::Time;

std::string numbers(const std::vector<uint32_t>& partitions) {
  constexpr size_t kNamedMax = 5;
  std::string text;
  for (size_t i = 0; i < std::min(partitions.size(), kNamedMax); ++i) {
    text += (i == 0 ? "" : ", ") + std::to_string(partitions[i]);
  }
  if (partitions.size() <= kNamedMax) return text;
  return text + " and " + std::to_string(partitions.size() - kNamedMax) + " more";
}

}  // namespace

std::set<NodeId> probably_dead(const ClusterState& cluster) {
  const auto& members = cluster.view->topology().body().members();
  std::set<NodeId> silent;
  for (const pb::TopologyMember& member : members) {
    const NodeId id{member.id()};
    if (cluster.liveness_of(id) != membership::Liveness::kAlive && cluster.view->counts(id))
      silent.insert(id);
  }
  if (2 * silent.size() < cluster.view->counted_members()) silent.clear();
  return silent;
}

PartitionSet all_partitions(const ClusterView& view) {
  return PartitionSet(std::string(view.partitions() / 8 + 1, '\xff'), view.partitions());
}

Refusals refusals_of(const ClusterState& cluster, const TimeState& time, const DiskState& disk) {
  Refusals refusals{disk.unreadable, disk.is_disk_low, disk.pace};
  refusals.is_damaged = disk.is_damaged;
  refusals.lifetimes = time.refuses_lifetimes();
  if (time.is_time_ahead) refusals.time = Time::kAhead;
  if (time.has_no_time) refusals.time = Time::kUnknown;
  if (disk.is_doubtful) refusals.reads = all_partitions(*cluster.view);
  return refusals;
}

void note_flapping(const HealthState& health, NodeId teller, NodeId member,
                   std::map<NodeId, Refusals>& refusals) {
  // To one that keeps losing its connection, all others seem to.
  if (!health.flapping.contains(teller)) refusals[member].is_flapping = true;
}

void note_unreliable(const ClusterState& cluster, const HealthState& health,
                     std::map<NodeId, Refusals>& refusals) {
  for (const NodeId member : health.flapping) refusals[member].is_flapping = true;
  for (const NodeId member : health.with_bad_links) refusals[member].has_bad_link = true;
  for (const auto& [teller, members] : health.others_flapping) {
    if (health.without_streams.contains(teller)) continue;  // what it said last is old
    for (const NodeId member : members) note_flapping(health, teller, member, refusals);
  }
  for (const auto& [member, cuts] : health.others_without_streams) {
    if (health.without_streams.contains(member)) continue;  // likewise
    for (const NodeId other : cuts) {
      if (other != cluster.self) refusals[other].is_cut = true;
    }
  }
  for (const auto& [member, others] : health.others_with_bad_links) {
    if (health.without_streams.contains(member)) continue;  // likewise
    if (others.contains(cluster.self)) refusals[member].has_bad_link = true;
    // To one that is slow itself, all others seem to be.
    if (refusals[member].has_bad_link) continue;
    for (const NodeId other : others) refusals[other].has_bad_link_elsewhere = true;
  }
}

Availability availability_of(const ClusterView& view, const std::function<bool(NodeId)>& runs,
                             const std::map<NodeId, Refusals>& refusals) {
  Availability result;
  struct Owner {
    std::string_view name{};
    const Refusals* refuses = nullptr;  // null: it is down
    bool is_in_doubt = false;
    bool reads_nothing = false;  // in doubt, or with a table that does not open
  };
  const auto& members = view.topology().body().members();
  std::unordered_map<uint64_t, Owner> by_id(members.size());
  // Only a leaving member shares its name, and the search for that is slow.
  const bool are_names_distinct =
      std::ranges::count(members, pb::LEAVING, &pb::TopologyMember::role) == 0;
  const Refusals none;
  for (const pb::TopologyMember& member : members) {
    const NodeId id{member.id()};
    if (!view.counts(id)) continue;
    Owner& owner = by_id[id.value] = {member.name()};
    if (!runs(id)) {
      result.down.push_back(are_names_distinct ? member.name() : view.distinct_name(id));
      continue;
    }
    const auto refused = refusals.find(id);
    owner.refuses = refused == refusals.end() ? &none : &refused->second;
    if (const uint32_t refused_reads = owner.refuses->reads.size(); refused_reads > 0) {
      owner.reads_nothing = refused_reads == view.partitions();
      owner.is_in_doubt = owner.reads_nothing && !owner.refuses->is_damaged;
      (owner.is_in_doubt ? result.in_doubt : result.unable_to_read).push_back(member.name());
    } else if (owner.refuses->is_damaged) {
      result.damaged.push_back(member.name());
    }
    if (owner.refuses->pace == DiskPace::kStuck) result.stuck.push_back(member.name());
    if (owner.refuses->pace == DiskPace::kSlow) result.slow.push_back(member.name());
    if (owner.refuses->is_cut) result.cut.push_back(member.name());
    if (owner.refuses->is_flapping) result.flapping.push_back(member.name());
    if (owner.refuses->has_bad_link) {
      result.with_bad_links.push_back(member.name());
    } else if (owner.refuses->has_bad_link_elsewhere) {
      result.with_bad_links_elsewhere.push_back(member.name());
    }
    if (owner.refuses->lifetimes) result.without_lifetimes.push_back(member.name());
    if (owner.refuses->values) result.without_room.push_back(member.name());
    if (owner.refuses->time == Time::kUnknown) result.time_unknown.push_back(member.name());
    if (owner.refuses->time == Time::kAhead) result.time_ahead.push_back(member.name());
  }
  result.partitions = view.partitions();
  result.failures_survived = view.ring().replication();
  for (uint32_t partition = 0; partition < view.partitions(); ++partition) {
    bool has_majority = true;
    bool is_read = true;
    bool has_room = true;
    bool is_on_time = true;
    bool is_ahead = true;
    bool has_odd_disk = false;  // one that is full or stuck
    bool has_odd_time = false;
    // By name: an owner may be an old and a new one, or replace its former self.
    std::set<std::string_view> missing;
    // While its data moves, a partition needs majorities of both its old and its new owners.
    for (const auto owners : {view.owners(partition), view.next_owners(partition)}) {
      if (owners.empty()) continue;
      size_t up = 0;
      size_t read = 0;
      size_t undamaged = 0;
      size_t well_linked = 0;
      size_t quick = 0;
      size_t sound = 0;
      size_t roomy = 0;
      size_t on_time = 0;
      size_t ahead = 0;
      for (const NodeId id : owners) {
        const Owner& owner = by_id[id.value];
        const bool reads = owner.refuses != nullptr && !owner.refuses->reads.contains(partition);
        if (!reads) missing.insert(owner.name);
        if (owner.refuses == nullptr || owner.is_in_doubt) continue;
        ++up;
        read += reads;
        undamaged += reads && !owner.refuses->is_damaged;
        well_linked += reads && !owner.refuses->has_bad_link;
        quick += reads && owner.refuses->pace == DiskPace::kSound;
        sound += reads && owner.refuses->is_reliable();
        const bool is_stuck = owner.refuses->pace == DiskPace::kStuck;
        const bool takes_values = !owner.refuses->values && !is_stuck;
        has_odd_disk |= !takes_values;
        roomy += takes_values && !owner.reads_nothing;
        const Time time = owner.refuses->time;
        has_odd_time |= time == Time::kAhead || time == Time::kUnknown;
        if (!reads || is_stuck) continue;  // to decide, an owner reads the key and stores its floor
        on_time += time == Time::kRight;
        ahead += time == Time::kAhead;
      }
      const size_t quorum = owners.size() / 2 + 1;
      has_majority = has_majority && up >= quorum;
      is_read = is_read && read >= quorum;
      result.needs_damaged |= undamaged < quorum;
      result.needs_bad_link |= read >= quorum && well_linked < quorum;
      result.needs_slow_disk |= read >= quorum && quick < quorum;
      has_room = has_room && roomy >= quorum;
      const size_t agreed = std::max(on_time, ahead);
      is_on_time = is_on_time && on_time >= quorum;
      is_ahead = is_ahead && ahead >= quorum;
      const size_t able = std::min({sound, roomy, agreed});
      result.failures_survived = std::min(result.failures_survived,
                                          static_cast<uint32_t>(able < quorum ? 0 : able - quorum));
    }
    result.copies_missing += missing.size();
    result.unavailable += !is_read;
    result.full += has_majority && has_odd_disk && !has_room;
    // Old and new owners must agree with each other, too.
    result.without_time += has_majority && has_odd_time && !is_on_time && !is_ahead;
    if (has_majority && !is_read) result.unreadable.push_back(partition);
  }
  return result;
}

std::string service_lost(const ClusterView& before, const ClusterView& after,
                         const std::function<bool(NodeId)>& runs) {
  const Availability then = availability_of(after, runs);
  if (then.unavailable <= availability_of(before, runs).unavailable) return {};
  return std::to_string(then.unavailable) + " of " + std::to_string(then.partitions) +
         " partitions could then be neither read nor written, since " + list_of(then.down) +
         (then.down.size() == 1 ? " is" : " are") +
         " down: start, replace or remove what is down first";
}

void Availability::note_streams(const ClusterState& cluster, const HealthState& health) {
  const std::set<NodeId> dead = probably_dead(cluster);
  for (const NodeId id : health.without_streams) {
    if (cluster.named_in_topology(id) == nullptr || dead.contains(id)) continue;
    std::string name = cluster.view->distinct_name(id);
    if (std::ranges::count(down, name) > 0) without_streams.push_back(std::move(name));
  }
}

ConditionBits Availability::conditions(const ClusterView& view) const {
  ConditionBits bits;
  bits.set(std::to_underlying(Condition::kKeysUnavailable), !serves_all());
  bits.set(std::to_underlying(Condition::kMemberDown), has_member_down());
  bits.set(
      std::to_underlying(Condition::kCopiesMissing),
      serves_all() && (!in_doubt.empty() || !unable_to_read.empty() || !without_streams.empty()));
  bits.set(std::to_underlying(Condition::kTooFewMembers),
           view.transition_id() == 0 && view.shortfall() > 0);
  bits.set(std::to_underlying(Condition::kDependsOnRack), rack_dependence(view).has_value());
  return bits;
}

std::string Availability::to_string() const {
  std::string who;
  const auto add = [&who](const std::vector<std::string>& names, const char* one,
                          const char* several) {
    if (names.empty()) return;
    who += (who.empty() ? "" : ", and ") + list_of(names) + (names.size() == 1 ? one : several);
  };
  std::vector<std::string> silent = down;
  for (const std::string& name : without_streams) std::erase(silent, name);
  add(silent, " is down", " are down");
  add(without_streams, " cannot be reached by TCP", " cannot be reached by TCP");
  add(cut, " is cut off from some members", " are cut off from some members");
  add(flapping, " keeps failing", " keep failing");
  add(with_bad_links, " gets messages late, or only small ones",
      " get messages late, or only small ones");
  add(with_bad_links_elsewhere, " has a bad link to another member",
      " have bad links to other members");
  add(without_lifetimes, " refuses new lifetimes", " refuse new lifetimes");
  add(stuck, " waits for its disk", " wait for their disks");
  add(slow, " has a disk so slow that writes can time out",
      " have disks so slow that writes can time out");
  add(in_doubt, " serves no reads until its disk is confirmed after a start, or repaired",
      " serve no reads until their disks are confirmed after a start, or repaired");
  add(unable_to_read, " cannot read all of its data", " cannot read all of their data");
  add(damaged, " has a damaged store", " have damaged stores");
  add(without_room, " cannot store new values", " cannot store new values");
  add(time_unknown, " does not know the time", " do not know the time");
  add(time_ahead, " expires keys ahead of the clocks", " expire keys ahead of the clocks");
  if (unavailable > unreadable.size()) {
    return std::to_string(unavailable - unreadable.size()) + " of " + std::to_string(partitions) +
           " partitions can be neither read nor written at quorum" +
           (unreadable.empty() ? ""
                               : ", and reads and writes can fail in " +
                                     std::to_string(unreadable.size()) + " more") +
           ": " + who;
  }
  if (unavailable > 0) {
    return std::string("some keys cannot be read at quorum, in ") +
           (unreadable.size() == 1 ? "partition " : "the partitions ") + numbers(unreadable) +
           ": " + who + ". Writes can fail, too";
  }
  if (full > 0) {
    return std::to_string(full) + " of " + std::to_string(partitions) +
           " partitions take no new values at quorum, and reads can fail: " + who;
  }
  if (without_time > 0) {
    return std::to_string(without_time) + " of " + std::to_string(partitions) +
           " partitions cannot decide which keys have expired: " + who;
  }
  if (!without_lifetimes.empty())
    return "keys can be read, but some can be written only without a new lifetime: " + who;
  if (needs_bad_link) return "requests at quorum can time out: " + who;
  if (needs_slow_disk) return "writes at quorum can time out: " + who;
  if (needs_damaged) return "some keys may be unreadable at quorum, though none is known: " + who;
  const std::string next = failures_survived == 0 ? "one more failure can make keys unavailable"
                           : failures_survived == 1
                               ? "one more member may fail"
                               : std::to_string(failures_survived) + " more members may fail";
  return (who.empty() ? "" : who + ", but ") + "all keys can be read and written; " + next;
}

}  // namespace torc::node
