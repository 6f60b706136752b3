// ScriptCache: this daemon's copy of the cluster's scripts (values/script_record.h). While the key
// cannot be read, the last copy goes on counting: a digest never stands for another text. Driven by
// its inner requests.
#pragma once

#include <map>
#include <string>

#include "daemon/node/scripts/leased_copy.h"
#include "storage/types/stored_scripts.h"

namespace torc::node {

class ScriptCache final : public LeasedCopy {
 public:
  explicit ScriptCache(Runtime& runtime)
      : LeasedCopy(runtime, storage::scripts_key(), InOutage::kCounts) {}

  // Null if the copy has none with this digest.
  const std::string* find(const std::string& sha) const;
  // By digest.
  const std::map<std::string, std::string>& all() const { return scripts_; }

  // REQUIRES: the script compiles.
  void add(std::string script, bool is_for_good, Instant deadline, Then then);
  void flush(Then then);

 private:
  void take(std::string_view value) override;

  std::map<std::string, std::string> scripts_;  // by digest
};

}  // namespace torc::node
