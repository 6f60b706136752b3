// LibraryCache: this daemon's copy of the cluster's libraries (values/library_record.h), which
// answers FUNCTION. A name can come to stand for other code, so no copy outlasts its lease. Driven
// by its inner requests.
#pragma once

#include <map>
#include <string>

#include "daemon/node/scripts/leased_copy.h"
#include "storage/types/stored_scripts.h"

namespace torc::node {

class LibraryCache final : public LeasedCopy {
 public:
  explicit LibraryCache(Runtime& runtime)
      : LeasedCopy(runtime, storage::libraries_key(), InOutage::kExpires) {}

  // The code of the library that has this function, whose name is in small letters; or null.
  const std::string* find(const std::string& function) const;

  void report(RequestId id, ScriptRequest request);
  // Answers when no daemon has a copy that counts with code that is gone.
  void change(RequestId id, ScriptRequest request);

 private:
  void take(std::string_view value) override;
  void store(RequestId id, const pb::LibraryChange& change);

  pb::Libraries libraries_;
  std::map<std::string, const std::string*> codes_;  // by function
};

}  // namespace torc::node
