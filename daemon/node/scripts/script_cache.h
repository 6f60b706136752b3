// ScriptCache: this daemon's copy of the cluster's scripts (values/script_record.h). A copy counts
// for kLease from when it was asked for, so SCRIPT FLUSH need only wait that long. While the key
// cannot be read, the last copy goes on counting. Driven by its inner requests.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "daemon/node/base/runtime.h"

namespace torc::node {

class ScriptCache {
 public:
  static constexpr Duration kLease = std::chrono::seconds(1);
  // With the error, if there was one.
  using Then = std::function<void(const ErrorReply*)>;

  explicit ScriptCache(Runtime& runtime) : runtime_(runtime) {}

  bool is_fresh() const { return runtime_.now.at < fresh_until_; }
  // Null if the copy has none with this digest.
  const std::string* find(const std::string& sha) const;
  // By digest.
  const std::map<std::string, std::string>& all() const { return scripts_; }

  // By a read that begins after now.
  void refresh(Then then);
  // REQUIRES: the script compiles.
  void add(std::string script, bool is_for_good, Instant deadline, Then then);
  void flush(Then then);

 private:
  void read();
  void take(const GetReply& read);

  Runtime& runtime_;
  std::map<std::string, std::string> scripts_;  // by digest
  storage::Version version_{};                  // of the record that they are from; zero: unknown
  Instant fresh_until_{};
  bool is_reading_ = false;
  std::vector<Then> waiting_;  // for the next read
};

}  // namespace torc::node
