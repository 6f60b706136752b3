#include "daemon/node/limits/size_board.h"

#include <algorithm>
#include <utility>

#include "daemon/node/health/availability.h"

namespace torc::node {

// ---- What this member stores

void SizeBoard::note(const SizedKey& key) {
  samples_.at(storage::database_of(key.name)).note(key, tends(key.partition), runtime_.now.at);
}

void SizeBoard::recount(uint64_t past_ms, bool is_able, bool is_ready) {
  const ClusterView& view = *cluster_.view;
  is_able_ = is_able;
  is_ready_ = is_ready;
  std::erase_if(heard_, [&](const auto& heard) { return !view.topology().find(heard.first); });
  if (is_able) {
    heard_[cluster_.self] = {own_report(), runtime_.now.at};
  } else {
    heard_.erase(cluster_.self);
  }
  tended_.resize(view.partitions());
  read_at_.resize(view.partitions());
  for (uint32_t partition = 0; partition < view.partitions(); ++partition)
    tended_[partition] = tender_of(partition) == cluster_.self;
  tended_count_ = static_cast<uint32_t>(std::ranges::count(tended_, true));
  disks_lack_room_ = do_disks_lack_room();

  const auto fate_of = [&](uint32_t partition, Instant noted_at) {
    // A key that a read has not found is gone, unless its store was still on its way to the disk.
    constexpr Duration kStoreTimeMax = std::chrono::seconds(5);
    if (noted_at + kStoreTimeMax < read_at_[partition] ||
        !contains(view.owners(partition), cluster_.self)) {
      return SizeSample::Fate::kGoes;
    }
    return tended_[partition] ? SizeSample::Fate::kCounts : SizeSample::Fate::kStays;
  };
  for (SizeSample& sample : samples_) sample.recount(past_ms, fate_of);
}

const pb::SizeReport* SizeBoard::fresh_report_of(NodeId member) const {
  const auto heard = heard_.find(member);
  if (heard == heard_.end() || runtime_.now.at - heard->second.at > kTendsFor) return nullptr;
  return &heard->second.report;
}

NodeId SizeBoard::tender_of(uint32_t partition) const {
  NodeId first{};
  for (const NodeId owner : cluster_.view->owners(partition)) {
    const pb::SizeReport* const report = fresh_report_of(owner);
    if (report == nullptr) continue;
    if (report->is_ready()) return owner;
    if (!first) first = owner;
  }
  return first;
}

// One full disk among three refuses no write, so it slows none either.
bool SizeBoard::do_disks_lack_room() const {
  const auto lacks_room = [this](const auto& heard) {
    return heard.second.report.lacks_room() && fresh_report_of(heard.first) != nullptr;
  };
  const auto has_room = [this](NodeId member) {
    const pb::SizeReport* const report = fresh_report_of(member);
    return report != nullptr && !report->lacks_room();
  };
  return std::ranges::any_of(heard_, lacks_room) &&
         availability_of(*cluster_.view, has_room).unavailable != 0;
}

bool SizeBoard::has_drifted(Database database) const {
  constexpr uint64_t kSteps = 32;  // All members together keep back this part of the limit.
  const ClusterView& view = *cluster_.view;
  const uint64_t bytes = own_bytes(database);
  const uint64_t reported = reported_bytes_.at(database);
  return std::max(bytes, reported) - std::min(bytes, reported) >
         view.limit_of(database).max_bytes() / kSteps / view.counted_members();
}

bool SizeBoard::needs_reading() const {
  constexpr uint64_t kKeysInLimitMin = 256;
  return std::ranges::any_of(cluster_.view->limits(), [this](const pb::DatabaseLimit& limit) {
    return samples_.at(limit.database()).is_coarser_than(limit.max_bytes() / kKeysInLimitMin);
  });
}

// ---- What the cluster stores

pb::SizeReport SizeBoard::own_report() const {
  const ClusterView& view = *cluster_.view;
  pb::SizeReport report;
  report.set_partitions(tended_count_);
  report.set_is_ready(is_ready_);
  report.set_lacks_room(disk_.room().free < 2 * disk_.room().reserve);
  for (const pb::DatabaseLimit& limit : view.limits()) {
    const Database database = limit.database();
    const Evictions& evicted = evictions.at(database);
    pb::SizeReport::Share& share = *report.add_shares();
    share.set_database(database);
    share.set_flush(view.last_flush(database));
    share.set_bytes(own_bytes(database));
    share.set_evicted(evicted.keys);
    if (evicted.oldest_use) share.set_oldest_use(*evicted.oldest_use);
  }
  return report;
}

void SizeBoard::send(const pb::SizeReport& report) {
  pb::Envelope message;
  *message.mutable_size_report() = report;
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    const NodeId id{member.id()};
    if (id != cluster_.self && cluster_.may_live(id))
      runtime_.send(cluster_.address_of(id), Channel::kStream, message);
  }
}

bool SizeBoard::on_report(NodeId from, const pb::SizeReport& report) {
  const pb::SizeReport* const last = fresh_report_of(from);
  const bool is_news = last == nullptr || last->is_ready() != report.is_ready();
  heard_[from] = {report, runtime_.now.at};
  return is_news;
}

void SizeBoard::judge(bool is_tick) {
  const auto& limits = cluster_.view->limits();
  const auto has_news = [this](const pb::DatabaseLimit& limit) {
    return has_drifted(limit.database());
  };
  if (is_able_) {
    heard_[cluster_.self] = {own_report(), runtime_.now.at};
    if (is_tick || std::ranges::any_of(limits, has_news)) {
      send(heard_[cluster_.self].report);
      for (Database database = 0; database < kDatabases; ++database)
        reported_bytes_.at(database) = own_bytes(database);
    }
  }
  DatabaseUse& use = cluster_.databases;
  use.measured = use.full = use.slowed = {};
  for (const pb::DatabaseLimit& limit : limits) {
    constexpr uint64_t kSlackParts = 8;  // A cache may exceed its limit by one such part unslowed.
    const Database database = limit.database();
    add_up(database);
    const uint64_t bytes = use.bytes.at(database);
    if (limit.evicts()) {
      use.slowed[database] =
          disks_lack_room_ || bytes > limit.max_bytes() + limit.max_bytes() / kSlackParts;
    } else {
      use.full[database] = bytes >= limit.max_bytes();
    }
  }
}

void SizeBoard::add_up(Database database) {
  struct Sum {
    double bytes = 0;
    uint32_t partitions = 0;

    void add(const pb::SizeReport& report, const pb::SizeReport::Share& share) {
      bytes += static_cast<double>(share.bytes());
      partitions += report.partitions();
    }
  };
  const ClusterView& view = *cluster_.view;
  DatabaseUse& use = cluster_.databases;
  Sum of_all;
  Sum of_ready;
  uint64_t& oldest_use = oldest_uses_.at(database) = UINT64_MAX;
  uint64_t& evicted_keys = use.evicted_keys.at(database) = 0;
  for (const auto& [member, heard] : heard_) {
    const auto& shares = heard.report.shares();
    const auto share = std::ranges::find(shares, database, &pb::SizeReport::Share::database);
    if (share == shares.end()) continue;
    evicted_keys += share->evicted();
    const Duration age = runtime_.now.at - heard.at;
    if (age > kCountsFor || share->flush() < view.last_flush(database)) continue;
    of_all.add(heard.report, *share);
    if (heard.report.is_ready()) of_ready.add(heard.report, *share);
    if (age <= kTendsFor && share->has_oldest_use())
      oldest_use = std::min(oldest_use, share->oldest_use());
  }
  use.measured[database] = of_ready.partitions >= view.partitions();
  const Sum& sum = use.measured[database] ? of_ready : of_all;
  // Partitions that two members tend must not count twice.
  use.bytes.at(database) = static_cast<uint64_t>(sum.bytes * view.partitions() /
                                                 std::max(sum.partitions, view.partitions()));
}

}  // namespace torc::node
