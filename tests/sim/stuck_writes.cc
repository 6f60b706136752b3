#include "tests/sim/stuck_writes.h"

#include <algorithm>
#include <cassert>
#include <functional>
#include <ranges>
#include <utility>

#include "daemon/node/values/steps.h"
#include "storage/key_codec.h"
#include "storage/record.h"
#include "tests/sim/entries.h"

namespace torc::sim {

StuckWrites::StuckWrites(Cluster& cluster) : cluster_(cluster) {
  assert(!cluster_.watch_sends && !cluster_.watch_starts);
  cluster_.watch_sends = std::bind_front(&StuckWrites::on_sent, this);
  cluster_.watch_starts = std::bind_front(&StuckWrites::on_start, this);
}

StuckWrites::~StuckWrites() {
  cluster_.watch_sends = nullptr;
  cluster_.watch_starts = nullptr;
}

StuckWrites::Ticket StuckWrites::begin(size_t i, const node::Request& request) {
  ++last_ticket_;
  if (const auto* const put = std::get_if<node::PutRequest>(&request))
    writes_.emplace(last_ticket_, Write{.coordinator = i, .key = put->key});
  const auto* const atomic = std::get_if<node::AtomicRequest>(&request);
  if (atomic != nullptr && !node::only_reads(atomic->command))
    writes_.emplace(last_ticket_, Write{.coordinator = i, .key = atomic->key});
  return last_ticket_;
}

std::optional<std::string> StuckWrites::end(Ticket ticket) {
  auto write = writes_.extract(ticket);
  if (write.empty() || !write.mapped().is_stuck) return std::nullopt;
  return std::move(write.mapped().key);
}

void StuckWrites::on_sent(size_t from, const Address& to, const pb::Envelope& message) {
  if (writes_.empty()) return;
  for (const Entry& entry : entries_of(message)) {
    if (entry.head.verb != node::Verb::kAsk || entry.head.holds == 0) continue;
    for (Write& write : std::views::values(writes_)) {
      if (write.coordinator != from || write.key != entry.key) continue;
      write.ballot = entry.head.time;
      write.owners.insert(to);
    }
  }
}

void StuckWrites::on_start(size_t i) {
  for (Write& write : std::views::values(writes_)) {
    if (!write.owners.contains(cluster_.node(i).peer())) continue;
    const auto has_it = [&](size_t other) { return other != i && has_reached(write, other); };
    write.is_stuck |= std::ranges::none_of(std::views::iota(size_t{0}, cluster_.size()), has_it);
  }
}

// A retry, or a write on top of it, has a higher version.
bool StuckWrites::has_reached(const Write& write, size_t i) {
  const uint32_t partition = cluster_.newest_view()->partition_of(write.key);
  const auto held = cluster_.node(i).disk().read(storage::data_key(partition, write.key));
  if (!held) return false;
  const auto record = storage::RecordView::parse(*held);
  return record && record->version.hlc >= write.ballot;
}

}  // namespace torc::sim
