// SharedRepairs: the write-backs of large values that are on their way. Reads that would send the
// same message to the same owner take the reply to the first one; else the readers of a key that is
// being written would fill the stream with copies. Each of them has just found that the owner lacks
// the record, so that reply is no older than the read. Filled by GetOperation.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/base/cluster_state.h"
#include "daemon/node/base/runtime.h"

namespace torc::node {

class SharedRepairs {
 public:
  // Beyond so many the oldest is forgotten; to those who wait for it, that is a lost message.
  static constexpr size_t kSentMax = 256;
  static constexpr Duration kKeptMax = std::chrono::seconds(5);  // likewise, after `until`

  // What identifies a pb::MergeRequest, apart from its operation.
  struct Repair {
    NodeId to;
    uint64_t epoch = 0;
    uint64_t closed = 0;
    std::string head;  // the record without its value
    std::string key;
    bool operator==(const Repair&) const = default;
  };

  // Others may share it before `until`.
  void on_sent(Repair repair, uint64_t operation, Instant until) {
    if (sent_.size() == kSentMax) sent_.pop_front();
    sent_.push_back({std::move(repair), operation, until});
  }
  // False: the operation must send it, as when it has waited for the last such message in vain.
  bool share(const Repair& repair, uint64_t operation, Instant now) {
    for (Sent& sent : std::views::reverse(sent_)) {
      if (sent.repair != repair) continue;
      const bool has_waited =
          sent.operation == operation || std::ranges::count(sent.others, operation) > 0;
      if (has_waited || now >= sent.until) return false;
      sent.others.push_back(operation);
      return true;
    }
    return false;
  }
  // The other operations for which this reply counts.
  std::vector<uint64_t> on_reply(NodeId from, uint64_t operation, Instant now) {
    std::vector<uint64_t> others;
    if (sent_.empty()) return others;
    std::erase_if(sent_, [&](const Sent& sent) {
      if (sent.operation != operation || sent.repair.to != from) return now > sent.until + kKeptMax;
      others.insert(others.end(), sent.others.begin(), sent.others.end());
      return true;
    });
    return others;
  }
  // What was sent there may be lost, so no more reads wait for it.
  void on_peer_lost(const Runtime& runtime, const ClusterState& cluster, const Address& peer) {
    for (Sent& sent : sent_) {
      if (cluster.address_of(sent.repair.to) == peer)
        sent.until = std::min(sent.until, runtime.now.at);
    }
  }
  // Replies to it may be about another record from now on.
  void forget(uint64_t operation) {
    std::erase_if(sent_, [&](const Sent& sent) { return sent.operation == operation; });
  }

 private:
  struct Sent {
    Repair repair;
    uint64_t operation = 0;
    Instant until;
    std::vector<uint64_t> others{};
  };

  std::deque<Sent> sent_;  // the oldest first
};

}  // namespace torc::node
