#include "daemon/node/base/context.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "daemon/node/base/needed_level.h"
#include "storage/engine.h"

namespace torc::node {

size_t value_bytes(const pb::Envelope& message) {
  switch (message.message_case()) {
    case pb::Envelope::kMerge:
      return message.merge().key().size() + message.merge().record().size();
    case pb::Envelope::kRead:
      return message.read().key().size();
    case pb::Envelope::kReadReply:
      return message.read_reply().record().size();
    case pb::Envelope::kPageReply: {
      size_t bytes = 0;
      for (const auto& key : message.page_reply().keys())
        bytes += key.key().size() + key.record().size();
      return bytes;
    }
    case pb::Envelope::kHandoff:
      return message.handoff().key().size() + message.handoff().record().size();
    case pb::Envelope::kAtomicBundle:
    case pb::Envelope::kAtomicReply:
      return message.ByteSizeLong();
    default:
      return 0;
  }
}

int64_t NodeContext::monotonic_ms() const {
  return std::chrono::duration_cast<std::chrono::milliseconds>(now.at.time_since_epoch()).count();
}

std::optional<int64_t> NodeContext::cluster_ms() const {
  if (!cluster_ahead_ms) return std::nullopt;
  return monotonic_ms() + *cluster_ahead_ms;
}

int64_t NodeContext::time_ms() const {
  const uint64_t last = hlc.read(0);
  const std::optional<int64_t> ms = cluster_ms();
  if (!ms || is_time_weak) return last == 0 ? now.wall_ms : 0;
  if (last == 0) return *ms;
  return *ms > std::min(storage::Hlc::to_ms(last) + kClockLeadMsMax, kClockMsMax) ? 0 : *ms;
}

bool NodeContext::observe(uint64_t seen) {
  // A cluster that has reached the limit goes on, but steps of a century would use up the range.
  constexpr int64_t kStepMsMax = 3'600'000;
  const bool is_plausible = seen <= storage::Hlc::from_ms(kClockMsMax + kClockLeadMsMax);
  if (!is_plausible && storage::Hlc::to_ms(seen) - storage::Hlc::to_ms(clock()) > kStepMsMax)
    return false;
  hlc.observe(seen);
  return true;
}

bool NodeContext::send(const Address& to, Channel channel, pb::Envelope& message) {
  const FeatureLevel level = view != nullptr ? level_of(view->topology()) : FeatureLevel::kFirst;
  if (level < kFeatureLevelMax && needed_level(message) > level) return false;
  // No two datagrams have the same clock, so that one which is sent again can be told.
  if (channel == Channel::kDatagram) tick();
  message.set_from(self.value);
  message.set_sender(config.peer.to_bytes());
  message.set_hlc(clock());
  message.set_feature_level(std::to_underlying(config.feature_level));
  message.set_majority_floor(majority_floor.at(monotonic_ms()));
  message.set_disk_mark(is_doubtful ? 0 : disk_mark.stored);
  message.set_disk_start(disk_mark.start);
  if (channel == Channel::kStream) channel = stream_for(value_bytes(message));
  return env.send(to, channel, message);
}

void NodeContext::answer(RequestId id, Reply reply, Instant deadline, bool is_strict) {
  constexpr Duration kNear = std::chrono::seconds(2);
  const auto* const error = std::get_if<ErrorReply>(&reply);
  if (error == nullptr) {
    outcomes.has_served = true;
  } else {
    const bool is_out_of_time = error->code == ErrorReply::kTimeout && now.at + kNear >= deadline;
    outcomes.has_timeout |= is_out_of_time;
    outcomes.has_quorum_timeout |= is_out_of_time && !is_strict;
    count_error(reply);
  }
  env.answer(id, std::move(reply));
}

void NodeContext::count_error(const Reply& reply) {
  const auto* const error = std::get_if<ErrorReply>(&reply);
  metrics.unavailable += error != nullptr && error->code == ErrorReply::kUnavailable;
  metrics.timeouts += error != nullptr && error->code == ErrorReply::kTimeout;
}

Channel NodeContext::stream_for(size_t value_bytes) const {
  if (value_bytes > config.summary_bytes_min) return Channel::kBulk;
  return value_bytes > kTinyBytesMax ? Channel::kMedium : Channel::kStream;
}

int64_t NodeContext::expiry_lead_ms() const {
  // A guess can go on from a time that was stored 10 s before the floor
  // (ClockWatch::kKeepInterval).
  const int64_t usual_ms_max = is_time_sure ? 2000 : 12'000;
  int64_t now_ms = best_time_ms();
  if (!cluster_ahead_ms || is_time_weak) {
    if (!reached_ahead_ms) return 0;
    now_ms = std::max(now_ms, monotonic_ms() + *reached_ahead_ms);  // its clock may be behind
  }
  const bool is_alone = view->has_one_member();
  const RunningFloor& floor = is_alone ? own_floor : majority_floor;
  const int64_t lead_ms = static_cast<int64_t>(floor.at(monotonic_ms())) - now_ms;
  return lead_ms > usual_ms_max ? lead_ms : 0;
}

Address NodeContext::address_of(NodeId id) const {
  if (id == self) return config.peer;
  if (const auto told = dismissal_addresses.find(id); told != dismissal_addresses.end())
    return told->second;
  if (const membership::MemberInfo* heard = heard_of(id)) return heard->peer;
  return last_address_of(id);
}

Address NodeContext::last_address_of(NodeId id) const {
  if (const auto met = last_met.find(id); met != last_met.end()) return met->second;
  const pb::TopologyMember* named = named_in_topology(id);
  if (named == nullptr && dismissal != nullptr) named = dismissal->find(id);
  return named != nullptr ? Address::from_bytes(named->peer()) : Address{};
}

Address NodeContext::client_address_of(NodeId id) const {
  if (id == self) return config.client;
  const membership::MemberInfo* heard = heard_of(id);
  if (heard != nullptr && heard->incarnation > 0) return heard->client;
  // Where a member was before it moved, a copy of it may run.
  const pb::TopologyMember* named = named_in_topology(id);
  if (named == nullptr || address_of(id) != Address::from_bytes(named->peer())) return {};
  return Address::from_bytes(named->client());
}

membership::Liveness NodeContext::liveness_of(NodeId id) const {
  if (id == self) return membership::Liveness::kAlive;
  const membership::MemberInfo* heard = heard_of(id);
  return heard != nullptr ? heard->liveness : membership::Liveness::kDead;
}

bool NodeContext::is_disk_stuck(NodeId id) const {
  const auto told = refusals.find(id);
  return told != refusals.end() && told->second.pace == DiskPace::kStuck;
}

const std::set<NodeId>& NodeContext::cuts_of(NodeId id) const {
  static const std::set<NodeId> kNone;
  if (id == self) return without_streams;
  const auto told = others_without_streams.find(id);
  return told == others_without_streams.end() ? kNone : told->second;
}

bool NodeContext::may_live(NodeId id) const {
  const membership::MemberInfo* heard = heard_of(id);
  return heard == nullptr || heard->incarnation == 0 || membership::is_live(heard->liveness);
}

std::string NodeContext::name_of(NodeId id) const {
  const pb::TopologyMember* named = named_in_topology(id);
  return named != nullptr ? named->name() : id.to_string();
}

bool NodeContext::is_elsewhere(NodeId id, const Address& address) const {
  const membership::MemberInfo* heard = heard_of(id);
  return heard != nullptr && heard->incarnation > 0 && heard->peer != address;
}

const membership::MemberInfo* NodeContext::heard_of(NodeId id) const {
  return gossip != nullptr ? gossip->find(id) : nullptr;
}

const pb::TopologyMember* NodeContext::named_in_topology(NodeId id) const {
  return view != nullptr ? view->topology().find(id) : nullptr;
}

void NodeContext::complete(storage::StorageResult& result) {
  const uint64_t asker = result.tag >> kCookieBits;
  assert(asker < askers_.size());
  disk_mark.stored = std::max(disk_mark.stored, result.disk_mark);
  askers_[asker]->on_storage_done(result.tag & ((uint64_t{1} << kCookieBits) - 1), result);
}

uint64_t NodeContext::tag_of(Part& part) {
  auto at = std::ranges::find(askers_, &part);
  if (at == askers_.end()) at = askers_.insert(at, &part);
  return static_cast<uint64_t>(at - askers_.begin()) << kCookieBits;
}

void NodeContext::alarm(std::string text) {
  if (std::find(alarms.begin(), alarms.end(), text) != alarms.end()) return;
  env.log(LogLevel::kError, "ALARM: " + text);
  if (alarms.size() == kAlarmsMax) return;
  alarms.push_back(std::move(text));
  metrics.alarms = alarms.size();
}

void NodeContext::withdraw(std::string_view text) {
  const auto raised = std::find(alarms.begin(), alarms.end(), text);
  if (raised == alarms.end()) return;
  env.log(LogLevel::kInfo, "no longer: " + *raised);
  alarms.erase(raised);
  metrics.alarms = alarms.size();
}

void NodeContext::note_read(uint32_t partition, const Status& status, bool is_whole) {
  if (status.ok()) {
    if (is_whole) unreadable.erase(partition);
    return;
  }
  const bool is_lost =
      status.code() == StatusCode::kCorruption || status.code() == StatusCode::kIoError;
  if (!is_lost || view == nullptr || partition >= view->partitions()) return;
  if (unreadable.bytes().empty()) unreadable = PartitionSet(view->partitions());
  unreadable.insert(partition);
}

void NodeContext::stop_damaged(const std::string& why) {
  if (config.self_repair && !why.contains(storage::kBadSectorWords))
    return env.stop(ExitCode::kDataLost, why);
  env.stop(ExitCode::kFailed, why + ". " + std::string(storage::kDamageAdvice));
}

bool NodeContext::has_just_lost(NodeId member) const {
  const auto at = streams_lost_at.find(member);
  return at != streams_lost_at.end() && now.at < at->second + std::chrono::seconds(1);
}

void NodeContext::warn_of_client(std::string_view text) {
  if (now.at < next_client_warning) return;
  next_client_warning = now.at + std::chrono::seconds(1);
  env.log(LogLevel::kWarning, text);
}

void NodeContext::restate(std::string& raised, std::string text) {
  if (text == raised) return;
  if (!raised.empty()) withdraw(raised);
  raised = std::move(text);
  if (!raised.empty()) alarm(raised);
}

}  // namespace torc::node
