// StuckWrites: finds the writes that meet the one exception to the order of a pipeline
// (docs/CONSISTENCY.md): an owner restarts while the write is stuck on its way to both others. That
// is, a member that was asked to hold the key starts, and no other disk has the write by then. It
// judges by messages and disks, never by a Node's own state; one for each Cluster.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "tests/sim/cluster.h"

namespace torc::sim {

class StuckWrites {
 public:
  using Ticket = uint64_t;

  explicit StuckWrites(Cluster& cluster);
  StuckWrites(const StuckWrites&) = delete;
  StuckWrites& operator=(const StuckWrites&) = delete;
  ~StuckWrites();

  // Node i is sent this request. Only a write of one key can become stuck.
  Ticket begin(size_t i, const node::Request& request);
  // The request has its reply. Returns its key if it has met the exception.
  std::optional<std::string> end(Ticket ticket);

 private:
  struct Write {
    size_t coordinator;
    std::string key;
    uint64_t ballot = 0;         // of its hold; 0: none was asked for
    std::set<Address> owners{};  // that were asked for the hold
    bool is_stuck = false;
  };

  void on_sent(size_t from, const Address& to, const pb::Envelope& message);
  void on_start(size_t i);
  bool has_reached(const Write& write, size_t i);

  Cluster& cluster_;
  std::map<Ticket, Write> writes_;
  Ticket last_ticket_ = 0;
};

}  // namespace torc::sim
