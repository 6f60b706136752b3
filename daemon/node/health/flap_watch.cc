#include "daemon/node/health/flap_watch.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "daemon/node/base/util/durable_counter.h"

namespace torc::node {

void FlapWatch::start(uint64_t restarts) {
  restarts_ = restarts;
  runtime_.submit(*this, 0, storage::ReadMeta{{std::string(kSteadyName)}});
  runtime_.deadlines.set(runtime_.now.at + std::chrono::seconds(kSteadySeconds), *this, kSteady);
  on_deadline(kLook);
}

void FlapWatch::on_storage_done(uint64_t /*cookie*/, storage::StorageResult& result) {
  const auto* const read = std::get_if<storage::ReadMetaResult>(&result.value);
  if (read == nullptr) return;
  const auto steady = decode_counter(read->values[0].value_or(""));
  if (!steady) return store_steady();
  keeps_restarting_ = restarts_ >= *steady + kReturnsMin;
  show_members();  // it may not run until the next look
}

void FlapWatch::store_steady() {
  keeps_restarting_ = false;
  runtime_.submit(*this, 0,
                  storage::WriteMeta{{{std::string(kSteadyName), encode_counter(restarts_)}}});
}

void FlapWatch::on_deadline(uint64_t cookie) {
  if (cookie == kSteady) return store_steady();
  runtime_.deadlines.set(runtime_.now.at + kInterval, *this, kLook);
  show_members();
  show_timeouts();
}

void FlapWatch::show_members() {
  std::erase_if(members_,
                [this](const auto& of) { return cluster_.named_in_topology(of.first) == nullptr; });
  health_.flapping.clear();
  std::vector<std::string> names;
  for (const pb::TopologyMember& named : cluster_.view->topology().body().members()) {
    if (membership::is_dataless(named)) continue;
    const NodeId id{named.id()};
    bool flaps = id == cluster_.self && keeps_restarting_;
    const membership::MemberInfo* const heard = cluster_.heard_of(id);
    if (id != cluster_.self && heard != nullptr && heard->start != 0) {
      const bool is_alive = heard->liveness == membership::Liveness::kAlive;
      Member& member = members_.try_emplace(id, heard->start, is_alive).first->second;
      const bool has_restarted = member.start != heard->start;
      const bool was_alive = std::exchange(member.is_alive, is_alive);
      if (is_alive && (has_restarted || !was_alive)) member.returns.note(runtime_.now.at);
      if (has_restarted) {
        auto& earlier = member.earlier_starts;
        // That process has run all along: those in between were copies.
        if (std::ranges::count(earlier, heard->start) > 0) member.returns = {};
        std::shift_right(earlier.begin(), earlier.end(), 1);
        earlier.front() = std::exchange(member.start, heard->start);
      }
      flaps = member.returns.recurs(runtime_.now.at);
    }
    if (!flaps) continue;
    health_.flapping.insert(id);
    names.push_back(named.name());
  }
  runtime_.conditions.set_names(Symptom::kRestarts, std::move(names));
}

void FlapWatch::show_timeouts() {
  const Outcomes outcomes = std::exchange(runtime_.outcomes, {});
  // Else the alarm about the service tells of it.
  if (outcomes.has_timeout && runtime_.metrics.partitions_unavailable == 0) {
    timeouts_.note(runtime_.now.at);
    if (outcomes.has_quorum_timeout) only_timeouts_.note(runtime_.now.at);
  }
  if (outcomes.has_served) only_timeouts_ = {};
  runtime_.conditions.set(Symptom::kTimeouts, timeouts_.recurs(runtime_.now.at));
  runtime_.conditions.set(Symptom::kOnlyTimeouts, only_timeouts_.recurs(runtime_.now.at));
}

}  // namespace torc::node
