#include "daemon/node/operators/status_desk.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "daemon/node/base/state/partition_bytes.h"
#include "daemon/node/base/util/text.h"
#include "daemon/node/epochs/autopilot.h"
#include "daemon/node/health/availability.h"
#include "daemon/node/operators/autopilot_json.h"
#include "daemon/node/operators/cluster_keys.h"
#include "daemon/node/operators/migration_json.h"
#include "daemon/node/operators/status_json.h"

namespace torc::node {

void StatusDesk::start() {
  // Start at random, so that a reply to a request from before a restart matches no operation.
  last_operation_ = runtime_.env.random() | 1;
  started_at_ = runtime_.now.at;
  disk_.awaits_damage_report = true;
  on_deadline(0);
  counter_.start();
}

bool StatusDesk::has_room_for(RequestId id) {
  if (running() < kOperationsMax) return true;
  runtime_.reply(id, ErrorReply{ErrorReply::kUnavailable, "too many status requests are running"});
  return false;
}

void StatusDesk::on_size(RequestId id, const SizeRequest& request) {
  report(kSize,
         {.id = id, .database = request.database, .is_cluster_port = request.is_cluster_port});
}

void StatusDesk::count_keys(bool is_glance, bool is_cluster_port, KeysSink sink) {
  if (running() >= kOperationsMax) return sink(std::nullopt);
  report(is_glance ? kGlance : kSize,
         {.sink = std::move(sink), .is_cluster_port = is_cluster_port});
}

void StatusDesk::report(Kind kind, Client client) {
  if (!has_room_for(client.id)) return;
  lines_[kind].waiting.push_back(std::move(client));
  ++running_;
  if (lines_[kind].running < kReportsAtOnce) reports_.start(work_off(kind));
}

Task<> StatusDesk::work_off(Kind kind) {
  Line& line = lines_[kind];
  ++line.running;
  while (!line.waiting.empty()) {
    const std::vector<Client> clients = std::exchange(line.waiting, {});
    const StatusReplies replies = co_await poll(kind);
    end_report(kind, clients, replies);
    running_ -= clients.size();
  }
  --line.running;
}

void StatusDesk::end_report(Kind kind, const std::vector<Client>& clients,
                            const StatusReplies& replies) {
  std::optional<storage::KeyTally> of_cluster;
  std::optional<storage::KeyTally> of_own_slots;
  const Reply without_tally = [&]() -> Reply {
    if (kind == kStatus)
      return TextReply{status_json(runtime_, cluster_, time_, health_, disk_, replies)};
    if (kind == kMigration) return TextReply{migration_json(cluster_, replies)};
    of_cluster = cluster_keys(*cluster_.view, replies);
    if (std::ranges::any_of(clients, &Client::is_cluster_port))
      of_own_slots = cluster_keys(*cluster_.view, replies, cluster_.masters.get());
    return ErrorReply{ErrorReply::kTimeout, "no member could count its keys in time"};
  }();
  for (const Client& client : clients) {
    const auto& tally = client.is_cluster_port ? of_own_slots : of_cluster;
    if (client.sink) {
      client.sink(tally);
    } else if (tally) {
      const auto keys = static_cast<int64_t>(tally->of(client.database).keys);
      runtime_.reply(client.id, IntegerReply{keys});
    } else {
      runtime_.reply(client.id, Reply(without_tally));
    }
  }
}

void StatusDesk::on_autopilot(RequestId id) {
  const nlohmann::ordered_json json =
      autopilot_json(*cluster_.view, situation_of(runtime_, cluster_, time_, health_),
                     runtime_.config.peer.to_string());
  runtime_.env.answer(
      id, TextReply{json.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace)});
}

Task<std::optional<StatusReplies>> StatusDesk::ask_cluster(RequestId id) {
  if (!has_room_for(id)) co_return std::nullopt;
  ++running_;
  StatusReplies replies = co_await poll(kOther);
  --running_;
  co_return replies;
}

Task<StatusReplies> StatusDesk::poll(Kind kind) {
  const uint64_t operation = ++last_operation_;
  auto& [timer, replies] = polls_.try_emplace(operation, runtime_).first->second;
  bool lacks_counts = kind == kSize || kind == kGlance;
  const auto count_time = kind == kSize ? kCountTime : kGlanceTime;
  pb::Envelope message;
  pb::StatusRequest& request = *message.mutable_status();
  request.set_operation(operation);
  if (lacks_counts || kind == kStatus)
    request.set_count_ms(static_cast<uint32_t>(count_time.count()));
  size_t asked = 1;  // with this daemon
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    using enum membership::Liveness;
    const NodeId id{member.id()};
    const membership::Liveness liveness = cluster_.liveness_of(id);
    if (id == cluster_.self || liveness == kDead || liveness == kLeft) continue;
    ++asked;
    runtime_.send(cluster_.address_of(id), Channel::kStream, message);
  }
  take_question({.peer = {}, .operation = operation}, request);

  const Instant began = runtime_.now.at;
  Instant until = began + kPollTimeout + (lacks_counts ? count_time : Duration(0));
  while (replies.size() < asked && runtime_.now.at < until) {
    if (lacks_counts && !replies.empty() && has_enough_counts(*cluster_.view, replies)) {
      lacks_counts = false;
      until = std::min(until, runtime_.now.at + (runtime_.now.at - began) + kGrace);
    }
    co_await timer.wait(until);
  }
  std::erase_if(waiting_,
                [&](const Question& one) { return !one.peer && one.operation == operation; });
  if (replies.size() < asked && disk_.is_disk_stuck()) answer({{{}, operation}});
  co_return std::move(polls_.extract(operation).mapped().replies);
}

void StatusDesk::on_question(const pb::Envelope& message) {
  const Question question{Address::from_bytes(message.sender()), message.status().operation()};
  // With the last figures: a member that did not answer would count as sound.
  if (disk_.is_disk_stuck()) return answer({question});
  if (waiting_.size() + counter_.waiting() < kQuestionsMax)
    take_question(question, message.status());
}

void StatusDesk::take_question(Question question, const pb::StatusRequest& request) {
  auto go_on = [this, question = std::move(question)](const KeyCounter::Counts& counts) {
    if (!question.peer && !polls_.contains(question.operation)) return;
    waiting_.push_back(question);
    waiting_.back().counts = counts;
    ask_disk();
  };
  // A disk in doubt may lack keys.
  if (request.count_ms() == 0 || disk_.is_doubtful) return go_on(nullptr);
  counter_.count(std::min(std::chrono::milliseconds(request.count_ms()), kCountTime),
                 std::move(go_on));
}

void StatusDesk::on_reply(const pb::Envelope& message) {
  take_reply({message.from()}, message.status_reply());
}

void StatusDesk::take_reply(NodeId from, const pb::StatusReply& reply) {
  const auto at = polls_.find(reply.operation());
  if (at == polls_.end() || cluster_.named_in_topology(from) == nullptr) return;
  at->second.replies.insert_or_assign(from, reply);
  at->second.timer.wake();
}

void StatusDesk::answer(const std::vector<Question>& questions) {
  if (questions.empty()) return;
  pb::StatusReply reply = own_reply();
  for (const Question& question : questions) {
    reply.set_operation(question.operation);
    reply.clear_counts();
    if (question.counts) tell_counts(*cluster_.view, cluster_.self, *question.counts, reply);
    if (question.peer) {
      pb::Envelope message;
      *message.mutable_status_reply() = reply;
      runtime_.send(question.peer, Channel::kStream, message);
    } else {
      take_reply(cluster_.self, reply);
    }
  }
}

void StatusDesk::ask_disk() {
  if (std::exchange(disk_is_asked_, true)) return;
  asked_ = std::exchange(waiting_, {});
  runtime_.submit(*this, 0, storage::ReadUsage{});
}

void StatusDesk::on_storage_done(uint64_t /*cookie*/, storage::StorageResult& result) {
  disk_is_asked_ = false;
  const std::vector<Question> asked = std::exchange(asked_, {});
  if (result.status.ok()) {
    const auto& usage = std::get<storage::ReadUsageResult>(result.value);
    disk_.awaits_damage_report = false;
    disk_.is_damaged = !usage.damage.empty();
    is_damage_new_ |= damage_.empty() && disk_.is_damaged;
    runtime_.conditions.set(Symptom::kDamage, disk_.is_damaged, {.detail = usage.damage});
    damage_ = runtime_.conditions.sentence(Symptom::kDamage);
    runtime_.metrics.bytes = usage.bytes;
    runtime_.metrics.uncompressed_bytes = usage.uncompressed_bytes;
    answer(asked);
  } else {
    // The polls end at their deadlines, without this daemon's figures.
    runtime_.env.log(LogLevel::kError, "usage cannot be read: " + result.status.message());
  }
  if (!waiting_.empty()) ask_disk();
}

pb::StatusReply StatusDesk::own_reply() {
  const ClusterView& view = *cluster_.view;
  pb::StatusReply reply;
  reply.set_epoch(view.epoch());
  reply.set_digest(view.digest());
  reply.set_keys(runtime_.metrics.keys);
  reply.set_bytes(runtime_.metrics.bytes);
  reply.set_uncompressed_bytes(runtime_.metrics.uncompressed_bytes);
  tell_large_partitions(runtime_.metrics.partition_sizes.large, *reply.mutable_large_partitions());
  reply.set_unreadable(refusals_of(cluster_, time_, disk_).reads.bytes());
  tell_refusals(time_, disk_, reply);
  for (const NodeId member : health_.flapping) reply.add_flapping(member.value);
  reply.set_is_clock_wrong(std::abs(runtime_.now.wall_ms - time_.best_time_ms()) >
                           kClockErrorMsMax);
  time_.is_sure() ? reply.set_cluster_ms(*time_.cluster_ms())
                  : reply.set_wall_ms(runtime_.now.wall_ms);
  for (const Alarm& alarm : runtime_.conditions.standing()) {
    reply.add_alarms(alarm.to_string());
    pb::ConditionReport& report = *reply.add_conditions();
    report.set_id(std::string(row_of(alarm.condition).id));
    report.set_text(alarm.text);
    report.set_names(list_of(alarm.names));
    report.set_advice(alarm.advice);
  }
  reply.set_uptime_s(
      static_cast<uint64_t>((runtime_.now.at - started_at_) / std::chrono::seconds(1)));
  runtime_.env.describe_resources(reply);
  describe_moves_(reply);
  return reply;
}

void StatusDesk::on_deadline(uint64_t /*cookie*/) {
  runtime_.deadlines.set(runtime_.now.at + kGaugeInterval, *this, 0);
  ask_disk();
}

}  // namespace torc::node
