// CausalHistory: checks what clients of causal keys read against what was written. A value whose
// write was acknowledged before a read began is in its result, unless a write that had seen the
// value replaces it; when such a write was acknowledged before, the value is not. Pure; it uses
// only the order of the calls.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace torc::sim {

class CausalHistory {
 public:
  using Id = size_t;

  // A write of `value`, or with an empty one a deletion, under the context of a read that returned
  // `seen`. One that is never ended has an unknown outcome. REQUIRES: `value` was never written.
  Id begin_write(const std::string& key, const std::string& value, std::vector<std::string> seen);
  void acknowledge(Id write) { writes_[write].acknowledged_at = ++events_; }
  // It may come back after it was replaced. It still may not be lost.
  void let_return(const std::string& value) { returning_.insert(value); }
  // It was refused in words that say it never takes effect.
  void refuse(Id write) { writes_[write].refused = true; }

  // The moment before a read, for read(). A read below a majority counts as begun at 0.
  uint64_t begin_read() { return ++events_; }
  void read(const std::string& key, uint64_t began_at, const std::vector<std::string>& values);

  // The first violation in words; empty while there is none.
  const std::string& violation() const { return violation_; }

 private:
  struct Write {
    std::string value;
    std::vector<std::string> seen;
    uint64_t acknowledged_at = UINT64_MAX;
    bool refused = false;
  };

  void fail(const std::string& key, const std::string& value, const char* what);

  std::vector<Write> writes_;
  std::set<std::string> returning_;
  std::map<std::string, std::vector<Id>> by_key_;
  uint64_t events_ = 0;
  std::string violation_;
};

}  // namespace torc::sim
