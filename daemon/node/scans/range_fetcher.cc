#include "daemon/node/scans/range_fetcher.h"

#include <algorithm>
#include <utility>

namespace torc::node {
namespace {

constexpr Duration kOthersAfterMin = std::chrono::milliseconds(5);

}  // namespace

void RangeFetcher::read(uint32_t partition, RangeQuery query, InnerRequests::Then then) {
  start({runtime_.inner.expect(std::move(then)), std::move(query), runtime_.now.at, Round(links_)},
        partition);
}

void RangeFetcher::start(Reading moved, uint32_t partition) {
  const uint64_t operation = ++last_id_;
  Reading& reading = readings_.emplace(operation, std::move(moved)).first->second;
  reading.round.address(partition, Rule::kJointReads, reading.query.left_out);
  reading.ranges.clear();
  const auto quorum = reading.round.quorum_of(reading.query.level);
  if (!quorum) return end(operation, ErrorReply{ErrorReply::kError, quorum.error()});
  const ReplicaSet living = reading.round.reachable();
  const Quorum::Group all{living, count_of(living)};
  reading.quorum = reading.query.wants_differences && living != 0 ? Quorum(all, all) : *quorum;
  ask(operation, reading);
}

void RangeFetcher::restart(bool all) {
  std::vector<uint64_t> outdated;
  for (const auto& [operation, reading] : readings_) {
    if (all || reading.round.is_outdated(cluster_.newest_view().last_flush(reading.query.database)))
      outdated.push_back(operation);
  }
  for (const uint64_t operation : outdated) {
    Reading reading = std::move(readings_.extract(operation).mapped());
    const uint32_t partition = reading.round.partition();
    start(std::move(reading), partition);
  }
}

ReplicaSet RangeFetcher::first_owners(const Reading& reading) const {
  const Round& round = reading.round;
  const ReplicaSet fastest = round.fastest(reading.quorum);
  bool has_silent = false;
  for_each_of(fastest,
              [&](uint32_t owner) { has_silent |= silent_.contains(round.link(owner).member); });
  return has_silent ? round.reachable() : fastest;
}

void RangeFetcher::ask(uint64_t operation, Reading& reading) {
  Round& round = reading.round;
  round.judge_liveness();
  if (!reading.quorum.is_met_by(round.reachable() | round.answered)) {
    if (auto error = round.redial(redialer_, reading.quorum, reading.began))
      return end(operation, *std::move(error));
    return wake_after(operation, reading, kRetrySoon);
  }
  const RangeQuery& query = reading.query;
  const Instant now = runtime_.now.at;
  const ReplicaSet owners = round.asked == 0 ? first_owners(reading)
                                             : round.reachable() & ~round.answered & ~round.failed;
  Duration usual{};
  for_each_of(owners, [&](uint32_t owner) {
    const NodeId member = round.link(owner).member;
    const Duration limit = round_trips_.limit(member, now);
    usual = std::max(usual, limit);
    // A second range behind one that is still in a queue would make a slow link slower.
    const Instant repeat_at =
        std::min(std::max(reading.began, heard_at_[member]) + std::max(limit, kResendAfter),
                 reading.began + request_timeout(*cluster_.view) / 2);
    if ((round.awaited() >> owner & 1) != 0 && now < repeat_at) return;
    pb::Envelope message;
    pb::RangeRequest& range = *message.mutable_range();
    range.set_operation(operation);
    range.set_epoch(round.epoch());
    range.set_partition(round.partition());
    range.set_from(query.from);
    range.set_count(query.keys_max);
    range.set_is_repeated((round.asked >> owner & 1) != 0);
    if (query.database) range.set_database(*query.database);
    if (query.after) range.set_after(*query.after);
    // Else a few live keys among many expired ones would take a round trip for each `count` of
    // those.
    if (!query.wants_differences) range.set_now_ms(expiry_.past_ms());
    runtime_.send_to(member, cluster_.address_of(member), Channel::kStream, message);
  });
  round.asked |= owners;
  wake_after(operation, reading,
             round.unasked() != 0
                 ? std::clamp(usual, kOthersAfterMin, kResendAfter)
                 : std::clamp(now - reading.began, kResendAfter, 4 * kResendAfter));
}

void RangeFetcher::on_reply(pb::Envelope& message) {
  pb::RangeReply& reply = *message.mutable_range_reply();
  silent_.erase(NodeId{message.from()});
  heard_at_[{message.from()}] = runtime_.now.at;
  const auto at = readings_.find(reply.operation());
  if (at == readings_.end()) return;
  Reading& reading = at->second;
  Round& round = reading.round;
  const auto owner = round.index_of({message.from()});
  if (!owner || (round.answered >> *owner & 1) != 0) return;
  if (reply.epoch() > cluster_.newest_view().epoch())
    hooks_.behind(Address::from_bytes(message.sender()), reply.epoch());
  if (reply.status() == pb::BUSY) {
    if (std::exchange(round.later, round.later | 1u << *owner) == 0)
      wake_after(at->first, reading, kRetrySoon);
    return;
  }
  (reply.status() == pb::OK ? round.answered : round.failed) |= 1u << *owner;
  if (reply.status() == pb::OK) {
    round_trips_.note({message.from()}, runtime_.now.at - reading.began, runtime_.now.at);
    storage::ReadRangeResult& range = reading.ranges.emplace_back();
    range.next = reply.next();
    range.keys = storage::RangeKeys(std::move(*reply.mutable_keys()));
    range.is_cut = reply.is_cut() && !range.keys.empty();
    reading.past_ms = std::max(reading.past_ms, expiry_.past_by(reply.expiry_floor()));
  }
  advance(at->first, reading);
}

void RangeFetcher::advance(uint64_t operation, Reading& reading) {
  const Round& round = reading.round;
  const RangeQuery& query = reading.query;
  const bool is_overdue = runtime_.now.at >= reading.began + request_timeout(*cluster_.view);
  if (!reading.quorum.is_met_by(round.all() & ~round.failed))
    return end(operation,
               ErrorReply{ErrorReply::kError, "storage failed: " + round.who_answered()});
  if (!reading.quorum.is_met_by(round.answered)) {
    if (is_overdue) end(operation, ErrorReply{ErrorReply::kTimeout, round.who_answered()});
    return;
  }
  if (query.wants_differences) return end(operation, find_differences(reading.ranges));
  // Below a majority a read promises nothing.
  if (!expiry_.now_ms() && round.majority().is_met_by(round.answered) &&
      expires_after(reading.ranges, expiry_.floor())) {
    if (is_overdue || time_.has_no_time) end(operation, no_time_error());
    return;
  }
  end(operation, join_ranges(reading.ranges, query, std::max(expiry_.past_ms(), reading.past_ms)));
}

void RangeFetcher::on_deadline(uint64_t cookie) {
  advance(cookie, readings_.at(cookie));
  const auto at = readings_.find(cookie);
  if (at == readings_.end()) return;
  Reading& reading = at->second;
  for_each_of(reading.round.awaited(),
              [&](uint32_t owner) { silent_.insert(reading.round.link(owner).member); });
  ask(cookie, reading);
}

void RangeFetcher::wake_after(uint64_t operation, Reading& reading, Duration delay) {
  runtime_.deadlines.cancel(reading.timer);
  reading.timer = runtime_.deadlines.set(
      std::min(runtime_.now.at + delay, reading.began + request_timeout(*cluster_.view)), *this,
      operation);
}

void RangeFetcher::end(uint64_t operation, Reply reply) {
  const auto ended = readings_.extract(operation);
  runtime_.deadlines.cancel(ended.mapped().timer);
  runtime_.reply(ended.mapped().id, std::move(reply));
}

}  // namespace torc::node
