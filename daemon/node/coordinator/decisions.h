// Decisions: finds out what has become of the transaction whose intent an attempt has met. That
// attempt has the key's lock, so the transaction has lost it: one that has not committed by now is
// aborted, by a fence on its decision. Owned by the Coordinator.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/base/runtime.h"
#include "daemon/node/coordinator/command.h"
#include "daemon/node/coordinator/copies.h"

namespace torc::node {

class Decisions {
 public:
  // The value of a decision, as far as it matters; nullopt: no intent of it is to be committed.
  using Value = std::optional<std::string>;

  Decisions(Runtime& runtime, std::function<void(Command&&)> run)
      : runtime_(runtime), run_(std::move(run)) {}

  // Null if it is not known. Valid until the next call.
  const Value* find(const std::string& key) const;
  void note(const std::string& key, Value value);
  // `then` is called later: it is known, or this is the error.
  void settle(const std::string& key, std::function<void(const ErrorReply*)> then);

 private:
  Runtime& runtime_;
  std::function<void(Command&&)> run_;
  std::map<std::string, Value> known_;
  std::map<std::string, std::vector<std::function<void(const ErrorReply*)>>> waiting_;
};

// A copy that nobody holds. REQUIRES: `intent` is whole.
Copy resolve(std::string_view key, const Copy& intent, const Decisions::Value& decision);

}  // namespace torc::node
