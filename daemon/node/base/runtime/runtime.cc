#include "daemon/node/base/runtime/runtime.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "daemon/node/base/messages/payload.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/base/state/time_state.h"
#include "storage/engine/engine.h"

namespace torc::node {

int64_t Runtime::time_ms() const {
  const uint64_t last = hlc.read(0);
  const std::optional<int64_t> ms = time_.cluster_ms();
  if (!ms) return last == 0 ? now.wall_ms : 0;
  if (last == 0) return *ms;
  return *ms > std::min(storage::Hlc::to_ms(last) + kClockLeadMsMax, kClockMsMax) ? 0 : *ms;
}

bool Runtime::observe(uint64_t seen) {
  // A cluster that has reached the limit goes on, but steps of a century would use up the range.
  constexpr int64_t kStepMsMax = 3'600'000;
  const bool is_plausible = seen <= storage::Hlc::from_ms(kClockMsMax + kClockLeadMsMax);
  if (!is_plausible && storage::Hlc::to_ms(seen) - storage::Hlc::to_ms(clock()) > kStepMsMax)
    return false;
  hlc.observe(seen);
  return true;
}

bool Runtime::send(const Address& to, Channel channel, pb::Envelope& message, Permit permit) {
  // No two datagrams have the same clock, so that one which is sent again can be told.
  if (channel == Channel::kDatagram) tick();
  message.set_from(cluster_.self.value);
  message.set_sender(config.peer.to_bytes());
  message.set_hlc(clock());
  const uint32_t version = version_for(message);
  message.set_version(version > kOldestVersion ? version : 0);
  message.set_majority_floor(time_.majority_floor.at(monotonic_ms()));
  message.set_disk_mark(disk_.is_doubtful ? 0 : disk_mark.stored);
  message.set_disk_start(disk_mark.start);
  message.set_is_stalling(is_stalling);
  if (tells_of_users(message) && member_with_users)
    message.set_member_with_users(member_with_users->value);
  const size_t bytes = payload_of(message).bytes;
  if (is_large(bytes)) {
    parcels.offer(to, message, std::move(permit));
    return true;
  }
  return env.send(to, channel == Channel::kStream ? stream_for(bytes) : channel, message);
}

uint32_t Runtime::version_for(const pb::Envelope& message) const {
  // A daemon that is refused, or was removed, may be of the previous release, and has to hear why.
  const bool is_for_outsider = message.has_join_refused() || message.has_addresses();
  if (cluster_.view == nullptr || is_for_outsider) return kOldestVersion;
  return keeps(Rule::kHoldBackNew) ? cluster_.view->version() : config.newest_version;
}

void Runtime::note_unknown(NodeId from, std::string_view what) {
  ++metrics.unknown_inputs;
  if (now.at < next_unknown_warning_) return;
  next_unknown_warning_ = now.at + std::chrono::minutes(1);
  env.log(LogLevel::kError, cluster_.name_of(from) + " has sent " + std::string(what) +
                                " that this release cannot read; torc upgrade shows the releases");
}

Channel Runtime::stream_for(size_t payload_bytes) const {
  if (is_large(payload_bytes)) return Channel::kBulk;
  return payload_bytes > kTinyBytesMax ? Channel::kMedium : Channel::kStream;
}

void Runtime::send_to(NodeId member, const Address& to, Channel channel, pb::Envelope& message,
                      Permit permit) {
  if (member != cluster_.self) {
    send(to, channel, message, std::move(permit));
    return;
  }
  message.set_from(member.value);
  own_messages.push_back(std::move(message));
}

bool Runtime::has_just_lost(NodeId member) const {
  const auto at = streams_lost_at.find(member);
  return at != streams_lost_at.end() && now.at < at->second + std::chrono::seconds(1);
}

void Runtime::answer(RequestId id, Reply&& reply, Instant deadline, bool is_strict) {
  constexpr Duration kNear = std::chrono::seconds(2);
  auto* const error = std::get_if<ErrorReply>(&reply);
  if (error == nullptr) {
    outcomes.has_served = true;
    if (auto* const done = std::get_if<StepsReply>(&reply)) {
      for (pb::Supply& supply : *done->outcome.mutable_supplies())
        supplies.push_back(std::move(supply));
      done->outcome.clear_supplies();
    }
  } else if (deadline != kNever &&
             (error->code == ErrorReply::kTimeout || error->code == ErrorReply::kUnavailable)) {
    error->deadline = deadline;
    const bool is_out_of_time = now.at + kNear >= deadline;
    outcomes.has_timeout |= is_out_of_time;
    outcomes.has_quorum_timeout |= is_out_of_time && !is_strict;
  }
  this->reply(id, std::move(reply));
}

void Runtime::warn_of_client(std::string_view text) {
  if (now.at < next_client_warning_) return;
  next_client_warning_ = now.at + std::chrono::seconds(1);
  env.log(LogLevel::kWarning, text);
}

void Runtime::stop_damaged(const std::string& why) {
  if (config.self_repair && !why.contains(storage::kBadSectorWords))
    return env.stop(ExitCode::kDataLost, why);
  env.stop(ExitCode::kFailed, why + ". " + std::string(storage::kDamageAdvice));
}

void Runtime::submit(StorageOp op, Stored then) {
  submit(callbacks_, callbacks_.waiting.insert(std::move(then)), std::move(op));
}

void Runtime::submit_or_hold(storage::StorageRequest request) {
  if (storage::lane_of(request) != storage::Lane::kWrites) return env.submit(std::move(request));
  held_writes_.push_back(std::move(request));
}

void Runtime::release_writes() {
  holds_writes_ = false;
  for (storage::StorageRequest& request : std::exchange(held_writes_, {}))
    env.submit(std::move(request));
}

void Runtime::complete(storage::StorageResult& result) {
  const uint64_t asker = result.tag >> kCookieBits;
  assert(asker < askers_.size());
  disk_mark.stored = std::max(disk_mark.stored, result.disk_mark);
  askers_[asker]->on_storage_done(result.tag & ((uint64_t{1} << kCookieBits) - 1), result);
}

uint64_t Runtime::tag_of(Part& part) {
  auto at = std::ranges::find(askers_, &part);
  if (at == askers_.end()) at = askers_.insert(at, &part);
  return static_cast<uint64_t>(at - askers_.begin()) << kCookieBits;
}

}  // namespace torc::node
