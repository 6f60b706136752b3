#include "daemon/node/health/stream_watch.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "daemon/node/base/state/partition_bytes.h"
#include "daemon/node/health/availability.h"

namespace torc::node {

bool StreamWatch::is_probed(NodeId member) const {
  const pb::TopologyMember* const named = cluster_.named_in_topology(member);
  return member != cluster_.self && named != nullptr && !membership::is_dataless(*named) &&
         cluster_.is_live(member);
}

void StreamWatch::tell_findings(pb::StreamProbe& probe) const {
  for (const NodeId member : health_.without_streams) probe.add_without_streams(member.value);
  for (const NodeId member : health_.flapping) probe.add_flapping(member.value);
  for (const NodeId member : health_.with_bad_links) probe.add_with_bad_links(member.value);
  probe.set_stored_bytes(runtime_.metrics.bytes);
  tell_large_partitions(runtime_.metrics.partition_sizes.large, *probe.mutable_large_partitions());
  if (const auto room = runtime_.metrics.room_for_moves) probe.set_room_for_moves(*room);
  if (runtime_.users_digest) probe.set_users_digest(*runtime_.users_digest);
}

void StreamWatch::take_findings(NodeId member, const pb::StreamProbe& probe) {
  const auto take = [&](const auto& ids, std::map<NodeId, std::set<NodeId>>& told) {
    told.erase(member);
    if (!is_probed(member)) return;
    for (const uint64_t id : ids) {
      if (cluster_.named_in_topology({id}) != nullptr) told[member].insert({id});
    }
  };
  take(probe.without_streams(), health_.others_without_streams);
  take(probe.flapping(), health_.others_flapping);
  take(probe.with_bad_links(), health_.others_with_bad_links);
  if (probe.has_room_for_moves() && is_probed(member)) {
    health_.disks[member] = {probe.stored_bytes(), probe.room_for_moves(),
                             large_partitions_in(probe.large_partitions())};
  }
}

void StreamWatch::on_probe(const pb::Envelope& message) {
  const pb::StreamProbe& probe = message.stream_probe();
  take_findings({message.from()}, probe);
  if (!probe.is_answer()) {
    pb::Envelope answer;
    answer.mutable_stream_probe()->set_is_answer(true);
    answer.mutable_stream_probe()->set_stream(probe.stream());
    answer.mutable_stream_probe()->set_sent_ms(probe.sent_ms());
    tell_findings(*answer.mutable_stream_probe());
    runtime_.send(Address::from_bytes(message.sender()), Channel::kStream, answer);
    return;
  }
  const auto asked = unanswered_.find({message.from()});
  if (asked == unanswered_.end() || probe.stream() >= kStreams) return;
  Unanswered& unanswered = asked->second;
  const auto took_at_most = [&](Duration limit) {
    return probe.sent_ms() >= runtime_.monotonic_ms() - limit / std::chrono::milliseconds(1);
  };
  if (took_at_most(kAnswerMax)) {
    if (probe.stream() == 0) unanswered.in_time = 0;
    if (took_at_most(kInterval)) unanswered.promptly[probe.stream()] = 0;
  }
}

void StreamWatch::on_liveness_changed() {
  const auto start_of = [this](NodeId member) {
    const membership::MemberInfo* const heard = cluster_.heard_of(member);
    return heard != nullptr ? heard->start : 0;
  };
  for (const auto& [member, unanswered] : unanswered_) {
    if (!cluster_.is_live(member))
      before_death_[member] = {start_of(member),
                               {.in_time = unanswered.in_time, .stalls = unanswered.stalls}};
  }
  std::erase_if(unanswered_, [this](const auto& of) { return !is_probed(of.first); });
  std::erase_if(before_death_, [&](const auto& of) {
    return cluster_.named_in_topology(of.first) == nullptr || of.second.start != start_of(of.first);
  });
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    const NodeId id{member.id()};
    if (!is_probed(id)) continue;
    Unanswered& unanswered = unanswered_[id];
    const auto before = before_death_.extract(id);
    if (!before) continue;
    unanswered = before.mapped().unanswered;
    if (unanswered.in_time < kUnansweredMax) continue;
    health_.without_streams.insert(id);
    send(id, 0);
  }
}

void StreamWatch::on_deadline(uint64_t /*cookie*/) {
  runtime_.deadlines.set(runtime_.now.at + kInterval, *this, 0);
  const auto is_unprobed = [this](const auto& of) { return !is_probed(of.first); };
  std::erase_if(health_.others_without_streams, is_unprobed);
  std::erase_if(health_.others_flapping, is_unprobed);
  std::erase_if(health_.disks, is_unprobed);
  std::erase_if(health_.others_with_bad_links, is_unprobed);
  on_liveness_changed();
  if (!unanswered_.empty()) {
    const auto next = unanswered_.upper_bound(last_);
    if (next == unanswered_.end()) ++round_;
    last_ = (next != unanswered_.end() ? next : unanswered_.begin())->first;
  }
  const std::set<NodeId> were_cut = std::exchange(health_.without_streams, {});
  const std::set<NodeId> were_bad = std::exchange(health_.with_bad_links, {});
  const std::set<NodeId> dead = probably_dead(cluster_);
  std::vector<std::string> names;
  std::vector<std::string> slow;
  for (const auto& [member, unanswered] : unanswered_) {
    if (unanswered.in_time >= kUnansweredMax) {
      health_.without_streams.insert(member);
      if (!dead.contains(member)) names.push_back(cluster_.name_of(member));
    } else if (std::ranges::max(unanswered.promptly) >= kUnansweredMax ||
               unanswered.stalls.recurs(runtime_.now.at)) {
      health_.with_bad_links.insert(member);
      slow.push_back(cluster_.name_of(member));
    }
  }
  // Only now, since each probe carries the whole set.
  const bool has_news = were_cut != health_.without_streams || were_bad != health_.with_bad_links;
  // Suspects too, since others may refute each suspicion.
  for (auto& [member, unanswered] : unanswered_) {
    if (dead.contains(member)) continue;
    if (has_news || member == last_ || unanswered.is_any()) probe(member, unanswered);
  }
  // Members do not answer the one of two twins that they do not count.
  if (twin_.is_contested()) names.clear();
  runtime_.conditions.set_names(Symptom::kNoStreams, std::move(names));
  runtime_.conditions.set_names(Symptom::kSlowStreams, std::move(slow));
}

void StreamWatch::probe(NodeId member, Unanswered& unanswered) {
  const bool counts = unanswered.in_time++ == 0;
  // Heavy loss stalls a stream again and again, with answers in between. A suspect may be paused.
  if (cluster_.liveness_of(member) == membership::Liveness::kAlive) {
    constexpr uint32_t kStalled = kAnswerMax / kInterval + 1;
    if (unanswered.in_time == kStalled) unanswered.stalls.note(runtime_.now.at);
    if (unanswered.in_time > kStalled) unanswered.stalls.prolong(runtime_.now.at);
  }
  const bool probes_all = member == last_ && round_ % kRoundsPerLarge == 0;
  for (uint32_t stream = 0; stream < kStreams; ++stream) {
    if (stream != 0 && !probes_all && unanswered.promptly[stream] == 0) continue;
    if (counts) ++unanswered.promptly[stream];
    send(member, stream);
  }
}

void StreamWatch::send(NodeId member, uint32_t stream) {
  pb::Envelope message;
  pb::StreamProbe& probe = *message.mutable_stream_probe();
  probe.set_sent_ms(runtime_.monotonic_ms());
  probe.set_stream(stream);
  tell_findings(probe);
  if (stream != 0) probe.mutable_padding()->resize(kPaddingBytes);
  runtime_.send(cluster_.address_of(member), static_cast<Channel>(stream), message);
}

}  // namespace torc::node
