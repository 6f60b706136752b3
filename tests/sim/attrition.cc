#include "tests/sim/attrition.h"

#include <algorithm>
#include <ranges>
#include <string_view>
#include <utility>

namespace torc::sim {
namespace {

using namespace std::chrono_literals;

// Kept for the end, to make up for those that were destroyed last.
constexpr size_t kReservedSpares = 2;

std::string machine_name(size_t i) {
  return "n" + std::to_string(i + 1);
}

const pb::TopologyMember* member_on(const node::ClusterView& view, size_t i) {
  return view.topology().find(std::string_view(machine_name(i)));
}

}  // namespace

void AttritionFigures::add(const AttritionFigures& other) {
  destroyed += other.destroyed;
  arrived += other.arrived;
  gone_out += other.gone_out;
  come_back += other.come_back;
  dropped += other.dropped;
}

std::string AttritionFigures::to_string() const {
  return "machines: " + std::to_string(destroyed) + " destroyed, " + std::to_string(arrived) +
         " arrived; members: " + std::to_string(gone_out) + " went out, " +
         std::to_string(come_back) + " came back, " + std::to_string(dropped) + " were dropped";
}

Attrition::Attrition(Cluster& cluster, size_t first_spare, Duration out_after, Random random)
    : cluster_(cluster), next_spare_(first_spare), out_after_(out_after), random_(random) {
  for (size_t i = first_spare; i < cluster_.size(); ++i) cluster_.switch_off(i);
}

void Attrition::start() {
  cluster_.queue().after(random_.between(200ms, 8s), [this] {
    if (has_ended_) return;
    act();
    start();
  });
}

void Attrition::act() {
  const auto view = cluster_.newest_view();
  if (view == nullptr) return;
  count(*view);
  const size_t i = random_.below(next_spare_);
  const uint64_t dice = random_.below(100);
  if (dice < 30) {
    if (next_spare_ + kReservedSpares >= cluster_.size()) return;
    if (random_.chance(300'000)) doom(next_spare_, 200);
    return arrive();
  }
  if (destroyed_.contains(i) || away_.contains(i)) return;
  if (dice < 65 && may_destroy(*view, i)) return destroy(i);
  if (away_.size() < 2) absent(i, dice < 90 ? 1 : 3);
}

void Attrition::count(const node::ClusterView& view) {
  for (const pb::TopologyMember& member : view.topology().body().members()) {
    if (membership::is_out(member)) {
      figures_.gone_out += out_.insert({member.id()}).second;
    } else {
      figures_.come_back += out_.erase({member.id()});
    }
  }
  figures_.dropped =
      std::ranges::count_if(view.topology().body().removed(), &pb::RemovedMember::is_dropped);
}

bool Attrition::may_destroy(const node::ClusterView& view, size_t i) const {
  const size_t replication = view.topology().body().parameters().replication();
  if (member_on(view, i) == nullptr || view.shortfall() > 0) return false;
  // An epoch that only this machine knows is lost with it, and the one before may not bear that.
  const auto knows = [&](size_t other) {
    return other != i && cluster_.node(other).running() &&
           cluster_.node(other).metrics().epoch == view.epoch();
  };
  if (std::ranges::none_of(std::views::iota(size_t{0}, next_spare_), knows)) return false;
  const size_t lost = 1 + std::ranges::count_if(destroyed_, [&](size_t one) {
                        const pb::TopologyMember* const member = member_on(view, one);
                        return member != nullptr && view.counts({member->id()});
                      });
  return 2 * lost < std::min(replication, membership::voters(view.topology()).size());
}

void Attrition::destroy(size_t i) {
  ++figures_.destroyed;
  cluster_.note(i, "is destroyed");
  destroyed_.insert(i);
  cluster_.switch_off(i);
}

void Attrition::absent(size_t i, int times) {
  if (has_ended_ || times == 0 || destroyed_.contains(i)) return;
  cluster_.note(i, "is switched off for a while");
  away_.insert(i);
  cluster_.switch_off(i);
  const Duration longest = out_after_ + (times > 1 ? 10s : 25s);
  cluster_.queue().after(random_.between(out_after_ + 3s, longest), [this, i, times] {
    if (away_.erase(i) == 0 || destroyed_.contains(i)) return;
    cluster_.switch_on(i);
    cluster_.queue().after(random_.between(500ms, 14s), [this, i, times] { absent(i, times - 1); });
  });
}

void Attrition::arrive() {
  ++figures_.arrived;
  cluster_.switch_on(next_spare_++);
}

void Attrition::doom(size_t i, int looks_left) {
  cluster_.queue().after(25ms, [this, i, looks_left] {
    if (has_ended_ || looks_left == 0 || destroyed_.contains(i)) return;
    may_destroy(*cluster_.newest_view(), i) ? destroy(i) : doom(i, looks_left - 1);
  });
}

void Attrition::end() {
  has_ended_ = true;
  for (const size_t i : std::exchange(away_, {})) {
    if (!destroyed_.contains(i)) cluster_.switch_on(i);
  }
  const size_t replication = cluster_.newest_view()->topology().body().parameters().replication();
  while (next_spare_ - destroyed_.size() < replication && next_spare_ < cluster_.size()) arrive();
}

std::string Attrition::what_is_missing() {
  if (!cluster_.settled()) return "the daemons do not settle";
  const auto view = cluster_.newest_view();
  count(*view);
  const auto owned = view->owned_counts();
  for (size_t i = 0; i < next_spare_; ++i) {
    const pb::TopologyMember* const member = member_on(*view, i);
    const bool votes = member != nullptr && membership::is_voter(*member);
    if (!destroyed_.contains(i) && !votes) return machine_name(i) + " runs, and has no vote";
    if (destroyed_.contains(i) && member != nullptr && (votes || owned.contains({member->id()})))
      return machine_name(i) + " is destroyed, and still counts";
  }
  if (view->transition_id() != 0) return "data moves";
  return view->shortfall() > 0 ? "some partitions lack an owner" : "";
}

}  // namespace torc::sim
