// OpenTransactions: takes the decisions and the records with a lock out of the joined stores of one
// moment, and judges each transaction as recovery would. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "storage/records/record.h"

namespace torc::storage {

// In one store; empty: absent.
using RecordLookup = std::function<std::string(const std::string& engine_key)>;

class OpenTransactions {
 public:
  // False: it is to stop.
  using Visitor =
      std::function<bool(std::string_view key, const RecordView& record, uint32_t partition)>;

  // For each record. True: it has a lock, and is kept for resolve().
  bool add(std::string_view key, const RecordView& record, uint32_t partition);
  // Visits those with their new state if that has committed, else with the old one. `stores` are
  // searched for intents that a weak write hides.
  void resolve(std::span<const RecordLookup> stores, const Visitor& visit);

 private:
  struct Locked {
    std::string encoded;
    uint32_t partition;
  };

  bool has_intent(const std::string& key, const std::string& decision,
                  std::span<const RecordLookup> stores) const;

  std::map<std::string, Locked> locked_;          // by key
  std::map<std::string, std::string> decisions_;  // their values, by key
  std::set<std::string> proofs_;
  std::set<uint32_t> weak_partitions_;  // with a weak write
};

}  // namespace torc::storage
