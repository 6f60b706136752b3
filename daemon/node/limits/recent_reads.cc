#include "daemon/node/limits/recent_reads.h"

#include <algorithm>
#include <map>

#include "storage/keys/key_codec.h"

namespace torc::node {

void RecentReads::resize(size_t bytes) {
  const size_t places = bytes / sizeof(uint64_t);
  if (places != table_.size()) table_ = std::vector<uint64_t>(places);
}

void RecentReads::note(std::string_view key) {
  unsent_.emplace_back(cluster_.view->partition_of(key), storage::position_of(key));
  if (unsent_.size() >= kUnsentMax) send();
}

void RecentReads::send() {
  std::ranges::sort(unsent_);
  unsent_.erase(std::ranges::unique(unsent_).begin(), unsent_.end());
  std::map<NodeId, pb::Envelope> messages;
  for (const auto& [partition, position] : unsent_) {
    for (const NodeId owner : cluster_.view->owners(partition))
      messages[owner].mutable_read_report()->add_positions(position);
  }
  unsent_.clear();
  for (auto& [owner, message] : messages) {
    if (owner == cluster_.self) {
      on_report(message.read_report());
    } else if (cluster_.may_live(owner)) {
      runtime_.send(cluster_.address_of(owner), Channel::kStream, message);
    }
  }
}

void RecentReads::on_report(const pb::ReadReport& report) {
  if (table_.empty()) return;
  const uint64_t time = runtime_.clock() + kLead;
  for (const uint32_t position : report.positions()) {
    for (const size_t place : places_of(position)) table_[place] = time;
  }
}

uint64_t RecentReads::last_read_of(std::string_view key) const {
  const auto [first, second] = places_of(storage::position_of(key));
  return std::min(table_[first], table_[second]);
}

std::array<size_t, 2> RecentReads::places_of(uint32_t position) const {
  constexpr uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;  // This is Knuth's multiplicative hash.
  return {position % table_.size(), (position * kGoldenRatio >> 32) % table_.size()};
}

}  // namespace torc::node
