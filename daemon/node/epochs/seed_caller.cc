#include "daemon/node/epochs/seed_caller.h"

#include <algorithm>
#include <ranges>

#include "daemon/node/epochs/joiner.h"
#include "daemon/node/health/availability.h"

namespace torc::node {

void SeedCaller::on_deadline(uint64_t /*cookie*/) {
  call();
  const int members = cluster_.view->topology().body().members_size();
  const Duration longest = probably_dead(cluster_).empty() ? wait_ : kWaitPerMember * members;
  runtime_.deadlines.set(runtime_.now.at + std::min(wait_, longest), *this, 0);
  wait_ = std::min(wait_ * 2, kLongestWait);
}

bool SeedCaller::is_whole() const {
  const auto& members = cluster_.view->topology().body().members();
  return std::ranges::all_of(members, [this](const pb::TopologyMember& member) {
    return cluster_.is_live({member.id()});
  });
}

void SeedCaller::call() {
  // Its disk may be from before the others joined, and they cannot call it at a new address.
  const bool may_be_old = cluster_.view->has_one_member() && wait_ <= kAloneWaitMax;
  if (is_whole() && !may_be_old) return;
  for (const Address& seed : runtime_.config.join) greet(seed);
  search();
}

void SeedCaller::search() {
  pb::Envelope message;
  pb::MemberSearch& search = *message.mutable_member_search();
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    if (cluster_.is_live({member.id()})) continue;
    if (const uint32_t start = marks_.seen({member.id()}).start) {
      search.add_starts(start);
    } else {
      search.add_unseen(member.id());
    }
    if (search.starts_size() + search.unseen_size() == kSearchedMax) break;
  }
  for (const Address& seed : runtime_.config.left) runtime_.send(seed, Channel::kDatagram, message);
}

void SeedCaller::on_search(const pb::Envelope& message) {
  if (cluster_.is_live({message.from()}) || runtime_.now.at < answer_at_) return;
  const pb::MemberSearch& search = message.member_search();
  const auto is_own = [this](uint32_t start) { return doubt_.knows_start(start); };
  if (std::ranges::none_of(search.starts() | std::views::take(kSearchedMax), is_own) &&
      std::ranges::count(search.unseen(), cluster_.self.value) == 0)
    return;
  answer_at_ = runtime_.now.at + kAnswerInterval;
  greet(Address::from_bytes(message.sender()));
}

void SeedCaller::on_join(const pb::JoinRequest& join) {
  const membership::Topology& topology = cluster_.view->topology();
  const NodeId former{join.former_id()};
  // Its directory may be a copy from before an earlier repair.
  const bool is_heir =
      former ? topology.find(former) != nullptr || topology.find_removed(former) != nullptr
             : (join.replace() || join.may_replace()) &&
                   topology.find(join.member().name()) != nullptr;
  // Callers that are not missed here may be clones.
  if (!is_heir || is_whole()) return;
  // It would give up before the next call.
  const Address heir = Address::from_bytes(join.member().peer());
  if (std::ranges::count(runtime_.config.join, heir) > 0) greet(heir);
  for (const std::string& bytes : join.callers() | std::views::take(Joiner::kSeedsMax)) {
    const Address caller = Address::from_bytes(bytes);
    if (caller && std::ranges::count(runtime_.config.left, caller) == 0) greet(caller);
  }
}

void SeedCaller::greet(const Address& seed) {
  const auto& members = cluster_.view->topology().body().members();
  const bool is_met = std::ranges::any_of(members, [&](const pb::TopologyMember& member) {
    const NodeId id{member.id()};
    return cluster_.is_live(id) && cluster_.address_of(id) == seed;
  });
  if (!is_met && seed != runtime_.config.peer) cluster_.gossip->greet(seed);
}

}  // namespace torc::node
