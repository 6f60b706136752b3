#include "tests/sim/causal_history.h"

#include <utility>

namespace torc::sim {

CausalHistory::Id CausalHistory::begin_write(const std::string& key, const std::string& value,
                                             std::vector<std::string> seen) {
  writes_.push_back({.value = value, .seen = std::move(seen)});
  by_key_[key].push_back(writes_.size() - 1);
  return writes_.size() - 1;
}

void CausalHistory::read(const std::string& key, uint64_t began_at,
                         const std::vector<std::string>& values) {
  std::set<std::string> expected;  // acknowledged before
  std::set<std::string> possible;
  std::set<std::string> replaced;  // perhaps
  std::set<std::string> gone;      // for certain
  for (const Id id : by_key_[key]) {
    const Write& write = writes_[id];
    if (write.refused) continue;
    const bool is_certain = write.acknowledged_at < began_at;
    if (!write.value.empty()) {
      possible.insert(write.value);
      if (is_certain) expected.insert(write.value);
    }
    replaced.insert(write.seen.begin(), write.seen.end());
    if (is_certain) gone.insert(write.seen.begin(), write.seen.end());
  }
  const std::set<std::string> found(values.begin(), values.end());
  if (found.size() != values.size()) fail(key, "", "a value twice");
  for (const std::string& value : found) {
    if (!possible.contains(value)) fail(key, value, "a value that was never written");
    if (gone.contains(value) && !returning_.contains(value))
      fail(key, value, "a value that was replaced comes back");
  }
  for (const std::string& value : expected) {
    if (!found.contains(value) && !replaced.contains(value)) {
      fail(key, value, "an acknowledged value is lost");
    }
  }
}

void CausalHistory::fail(const std::string& key, const std::string& value, const char* what) {
  if (violation_.empty()) violation_ = "causal key " + key + ": " + what + ": '" + value + "'";
}

}  // namespace torc::sim
