#include "daemon/node/time/expiry_clock.h"

#include <algorithm>
#include <array>
#include <functional>
#include <vector>

#include "daemon/node/base/durable_counter.h"

namespace torc::node {

uint64_t expiry_at(int64_t ms) {
  return static_cast<uint64_t>(std::max<int64_t>(ms, 1));
}

uint64_t expiry_in(int64_t in_ms, uint64_t now_ms) {
  if (in_ms <= 0) return 1;
  return std::min<uint64_t>(now_ms + static_cast<uint64_t>(in_ms), INT64_MAX);
}

void ExpiryClock::start(uint64_t stored_floor, uint64_t of_majority) {
  floor_ = stored_floor;
  go_on_from(stored_floor);
  time_.majority_floor.raise(of_majority, runtime_.monotonic_ms());
  lag_ = Lag{};
  on_deadline(0);
}

void ExpiryClock::on_deadline(uint64_t /*cookie*/) {
  runtime_.deadlines.set(runtime_.now.at + kLookInterval, *this, 0);
  const std::optional<uint64_t> now = cluster_ms();
  time_.is_time_ahead = false;
  if (!now) return;
  // It runs by the fastest monotonic clock of all members, so only while it is needed.
  if (time_.is_time_sure && now_at(time_.majority_floor) <= *now) time_.majority_floor = {};
  drop_lone_floor();
  const uint64_t ahead = ahead_ms();
  // All members rise to the floor of a majority, so up to that they agree.
  const uint64_t shared = std::max(*now, now_at(time_.majority_floor));
  const bool is_majority = cluster_.view != nullptr && cluster_.view->has_one_member();
  time_.is_time_ahead =
      may_end_keys() && !is_majority && (ahead > shared + kLoneMs || watch_.is_ahead_of_peer());
  if (ahead > *now) judge(ahead);  // a restart must not lose it
  const bool is_far = may_end_keys() && ahead > *now + kAheadMsMax;
  const uint64_t minutes = is_far ? (ahead - *now) / 60'000 + 1 : 0;
  runtime_.restate(ahead_alarm_, minutes == 0 ? ""
                                              : "the cluster's time was ahead, or most clocks are "
                                                "behind now: keys that expire at a given "
                                                "time end up to " +
                                                    std::to_string(minutes) + " min early");
}

void ExpiryClock::on_peer_floor(NodeId peer, uint64_t floor, uint64_t of_majority) {
  if (cluster_.named_in_topology(peer) == nullptr) return;
  peer_floors_[peer] = {{floor, runtime_.monotonic_ms()}, is_ahead(floor)};
  if (!watch_.has_just_woken()) note_heard(peer);  // this has not waited in a socket
  if (!is_ahead(floor)) return;                    // the time decides
  const size_t majority = membership::majority_of(cluster_.view->topology().body().members_size());
  on_majority_floor(peer, std::max(of_majority, may_end_keys() ? floor_of(majority) : 0));
}

void ExpiryClock::on_stream_probe(NodeId peer, uint64_t floor) {
  if (cluster_.named_in_topology(peer) == nullptr) return;
  const uint64_t known = now_at(time_.majority_floor);
  // What was sent before a sleep is lower by now.
  const bool is_late = is_ahead(known) && floor + ClockWatch::kClocksAgreeMs < known;
  if (!has_just_woken() && !is_late) note_heard(peer);
  on_majority_floor(peer, floor);
}

void ExpiryClock::on_majority_floor(NodeId peer, uint64_t floor) {
  if (cluster_.named_in_topology(peer) == nullptr || !is_ahead(floor)) return;
  time_.majority_floor.raise(floor, runtime_.monotonic_ms());
  go_on_from(now_at(time_.majority_floor));
}

void ExpiryClock::note_heard(NodeId peer) {
  if (!lag_) return;
  lag_->heard.insert(peer);
  const auto members = static_cast<size_t>(cluster_.view->topology().body().members_size());
  if (lag_->heard.size() >= std::min(members / 2, kHeardEnough)) lag_.reset();
}

bool ExpiryClock::lags() const {
  return lag_ && (*cluster_ms() < lag_->lead_ends_ms || is_ahead(now_at(time_.majority_floor)));
}

bool ExpiryClock::is_ahead(uint64_t floor) const {
  const std::optional<uint64_t> time = cluster_ms();
  return floor > (time ? *time + ClockWatch::kClocksAgreeMs : 0);
}

// One whose time is unknown, or still ahead, as after a pause, may yet raise its floor.
void ExpiryClock::on_peer_time(NodeId peer, int64_t ms) {
  if (!lone_since_ms_ || cluster_.named_in_topology(peer) == nullptr) return;
  if (ms <= 0 || ms - kLoneMs > time_.cluster_ms().value_or(0)) lone_since_ms_.reset();
}

void ExpiryClock::on_sleep(Duration slept) {
  const uint64_t time = cluster_ms().value_or(0);
  const uint64_t lead = std::max(now_at(time_.majority_floor), time) - time;
  const uint64_t ends =
      std::max(time + lead * RunningFloor::kSlowDown, lag_ ? lag_->lead_ends_ms : 0);
  lag_ = ends > time ? Lag{runtime_.now.at + ClockWatch::kDeafAfterSleep, ends} : Lag{};
  const int64_t ms = slept / std::chrono::milliseconds(1);
  time_.own_floor.seen_at_ms += ms;
  time_.majority_floor.seen_at_ms += ms;
  peer_floors_.clear();
}

std::optional<uint64_t> ExpiryClock::floor_at(NodeId member) const {
  if (member == cluster_.self) return ahead_ms();
  const auto told = peer_floors_.find(member);
  if (told == peer_floors_.end()) return std::nullopt;
  const auto& [floor, was_ahead] = told->second;
  // This daemon's monotonic clock may be fast: it does not take a floor past the time.
  return was_ahead ? now_at(floor)
                   : std::min(now_at(floor), std::max(floor.ms, cluster_ms().value_or(0)));
}

uint64_t ExpiryClock::floor_of(size_t members) const {
  std::vector<uint64_t> floors;
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    floors.push_back(floor_at({member.id()}).value_or(0));
  }
  std::ranges::sort(floors, std::greater());
  return floors[members - 1];
}

uint64_t ExpiryClock::shared_floor(size_t owners) const {
  return std::max({static_cast<uint64_t>(time_.best_time_ms()), now_at(time_.majority_floor),
                   floor_of(membership::majority_of(owners))});
}

bool ExpiryClock::has_told(NodeId member, int64_t since_ms) const {
  const auto told = peer_floors_.find(member);
  return told != peer_floors_.end() && told->second.floor.seen_at_ms >= since_ms + kLoneMs;
}

bool ExpiryClock::have_all_told(int64_t since_ms) const {
  return std::ranges::all_of(cluster_.view->topology().body().members(), [&](const auto& member) {
    return member.id() == cluster_.self.value || has_told({member.id()}, since_ms);
  });
}

bool ExpiryClock::seems_lone(uint64_t floor, size_t owners) const {
  if (floor <= static_cast<uint64_t>(time_.best_time_ms() + kLoneMs)) return false;  // as usual
  return floor > shared_floor(owners) + kLoneMs;
}

std::optional<uint64_t> ExpiryClock::share_of(std::span<SourceFloor> floors) {
  const int64_t now_ms = runtime_.monotonic_ms();
  const int64_t since_ms = std::exchange(waits_since_ms_, std::nullopt).value_or(now_ms);
  // A copy carries what the old owners alone have decided. Later reads ask the new ones, too.
  const size_t owners = cluster_.view->source_ring().owners(0).size();
  uint64_t needed = 0;
  bool waits = false;
  for (auto& [source, floor, told_at_ms] : floors) {
    if (seems_lone(floor, owners) && has_told(source, told_at_ms)) {
      floor = std::min(floor, *floor_at(source));  // it may have fallen
    }
    if (floor > floor_ && seems_lone(floor, owners)) {
      if (have_all_told(told_at_ms)) {
        floor = shared_floor(owners) + ClockWatch::kClocksAgreeMs;
      } else {
        waits = true;
      }
    }
    needed = std::max(needed, floor);
  }
  if (!waits || now_ms - since_ms >= kLoneWaitMsMax) return needed;
  waits_since_ms_ = since_ms;
  return std::nullopt;
}

void ExpiryClock::drop_lone_floor() {
  const std::optional<int64_t> since_ms = std::exchange(lone_since_ms_, std::nullopt);
  if (!time_.is_time_sure) return;
  const ClusterView& view = *cluster_.view;
  const size_t owners = std::min(view.source_ring().owners(0).size(), view.ring().owners(0).size());
  if (!seems_lone(ahead_ms(), owners)) return;
  lone_since_ms_ = since_ms.value_or(runtime_.monotonic_ms());
  if (!have_all_told(*lone_since_ms_) || proposed_ != 0) return;
  // With the floor of a member whose time is slightly ahead, it may have made a majority.
  const uint64_t kept = shared_floor(owners) + ClockWatch::kClocksAgreeMs;
  floor_ = std::min(floor_, kept);
  time_.own_floor = {kept, runtime_.monotonic_ms()};
  store(kept);
}

void ExpiryClock::go_on_from(uint64_t floor) {
  time_.own_floor.raise(floor, runtime_.monotonic_ms());
}

void ExpiryClock::on_view_changed(const ClusterView* before) {
  // A copy may have passed the floor on since the others told theirs.
  lone_since_ms_.reset();
  // The only member was a majority, and those that it lets in rise to its floor. An old copy from
  // its time alone skips epochs, and has no such say.
  if (before == nullptr || !before->has_one_member() || cluster_.view->has_one_member()) return;
  if (cluster_.view->epoch() != before->epoch() + 1) return;
  time_.majority_floor.raise(ahead_ms(), runtime_.monotonic_ms());
}

uint64_t ExpiryClock::ahead_ms() const {
  return now_at(time_.own_floor);
}

uint64_t ExpiryClock::floor_of_most(std::span<const NodeId> members, uint64_t untold) const {
  if (members.empty()) return 0;
  std::array<uint64_t, kOwnersMax> floors{};
  std::ranges::transform(members, floors.begin(),
                         [&](NodeId member) { return floor_at(member).value_or(untold); });
  std::ranges::sort(floors, std::greater());
  return floors[membership::majority_of(members.size()) - 1];
}

uint64_t ExpiryClock::past_for_all(std::span<const NodeId> owners) const {
  uint64_t lowest = floor_;
  for (const NodeId owner : owners) lowest = std::min(lowest, floor_at(owner).value_or(0));
  return std::max(lowest, std::min(floor_, *cluster_ms()));
}

std::optional<uint64_t> ExpiryClock::now_for(uint32_t partition) const {
  return may_end_keys() ? std::optional(time_for(partition, 0)) : std::nullopt;
}

uint64_t ExpiryClock::past_by(uint64_t floor, uint32_t partition) const {
  if (floor == 0) return 0;
  return floor <= now_for(partition).value_or(0) + ClockWatch::kClocksAgreeMs ? floor : 0;
}

bool ExpiryClock::may_be_behind(uint32_t partition) const {
  if (!may_end_keys()) return false;
  if (time_.refuses_lifetimes()) return true;
  uint64_t highest = ahead_ms();
  for (const NodeId owner : cluster_.view->owners(partition)) {
    if (owner != cluster_.self && lags()) return true;
    highest = std::max(highest, floor_at(owner).value_or(0));
  }
  return highest > *cluster_ms() + kLoneMs &&
         time_for(partition, highest) > time_for(partition, 0) + kLoneMs;
}

const char* ExpiryClock::behind_words() const {
  if (time_.refuses_lifetimes()) return kLowGuessWords;
  return "a member expires keys ahead of the clocks, and no lifetime can begin until all owners of "
         "the key, and most members, are heard: are they down, or has this daemon stalled? See "
         "torc status";
}

bool ExpiryClock::was_behind(uint64_t time, Duration ago) const {
  const auto passed_ms = static_cast<uint64_t>(ago / std::chrono::milliseconds(1));
  return now_at(time_.majority_floor) > time + passed_ms + ClockWatch::kClocksAgreeMs;
}

uint64_t ExpiryClock::time_for(uint32_t partition, uint64_t untold) const {
  uint64_t floor = floor_of_most(cluster_.view->owners(partition), untold);
  // A key that is past for the old owners or for the new ones cannot be read.
  floor = std::max(floor, floor_of_most(cluster_.view->next_owners(partition), 0));
  // Owners that are away rise to this when they return.
  return std::max({*cluster_ms(), floor, now_at(time_.majority_floor)});
}

std::optional<uint64_t> ExpiryClock::cluster_ms() const {
  const std::optional<int64_t> time = time_.cluster_ms();
  if (!time) return std::nullopt;
  return static_cast<uint64_t>(std::max<int64_t>(*time, 0));
}

std::optional<uint64_t> ExpiryClock::now_ms() const {
  const std::optional<uint64_t> time = cluster_ms();
  if (!time) return std::nullopt;
  return std::max(*time, ahead_ms());
}

ExpiryClock::Verdict ExpiryClock::judge(uint64_t expires_at) {
  if (expires_at <= floor_) return Verdict::kSettled;
  const std::optional<uint64_t> time = now_ms();
  if (!time) return Verdict::kUnknown;
  if (expires_at > *time || !may_end_keys() || watch_.awaits_confirmation())
    return Verdict::kSettled;
  // Up to now, so that what expired meanwhile needs no write of its own.
  if (proposed_ == 0) store(*time);
  return Verdict::kRising;
}

void ExpiryClock::raise(uint64_t floor) {
  if (proposed_ == 0 && floor > floor_) store(floor);
}

void ExpiryClock::store(uint64_t floor) {
  proposed_ = floor;
  storage::WriteMeta write{{{std::string(kFloorName), encode_counter(floor)}}};
  if (const uint64_t of_majority = std::min(floor, now_at(time_.majority_floor))) {
    write.values.emplace_back(kMajorityFloorName, encode_counter(of_majority));
  }
  runtime_.submit(*this, 0, std::move(write));
}

void ExpiryClock::on_storage_done(uint64_t /*cookie*/, storage::StorageResult& result) {
  const uint64_t proposed = std::exchange(proposed_, 0);
  if (result.status.ok()) {
    floor_ = proposed;
    go_on_from(proposed);
  }
  ended_ = true;
}

}  // namespace torc::node
