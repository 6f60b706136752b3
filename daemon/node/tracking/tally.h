// Tally: counts the owners' reports of each write, so that a client in mode BCAST is usually told
// once. A read can miss a write until a majority holds it, so only the reports behind that are
// dropped. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "daemon/node/base/messages/change.h"
#include "daemon/node/base/state/cluster_view.h"

namespace torc::node {

class Tally {
 public:
  // `author`: the connection that has made all that is to be told; 0: none is known.
  using Tell = std::function<void(std::string_view key, uint32_t author)>;
  explicit Tally(Tell tell) : tell_(std::move(tell)) {}

  // False: it is no news.
  bool add(const ClusterView& view, NodeId owner, const ChangeHead& change, std::string_view key,
           uint32_t author);
  // Whether a majority has lately reported a later state of the key.
  bool is_outdated(std::string_view key, uint64_t stamp) const;
  // Tells what has waited for a majority since the call before, and forgets old writes.
  void on_tick();

 private:
  static constexpr size_t kBytesMax = 8 << 20;  // of each generation
  static constexpr size_t kCountBytes = 128;

  struct Count {
    uint64_t majority_stamp = 0;              // a majority holds it
    std::pair<uint64_t, uint64_t> version{};  // the newest
    uint32_t holders = 0;                     // of that: bits by their places among the owners
    uint32_t author = 0;
    bool is_untold = false;
  };
  using Counts = std::map<std::string, Count, std::less<>>;

  Count& count_of(std::string_view key);

  const Tell tell_;
  Counts young_;
  Counts old_;
  size_t young_bytes_ = 0;
};

}  // namespace torc::node
