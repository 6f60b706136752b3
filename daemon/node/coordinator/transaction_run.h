// The second step of a transaction: runs its requests, in order, on the newest records of their
// keys, and makes the intents. Pure, so it can run on any thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/coordinator/run.h"

namespace torc::node {

using RequestPointer = std::shared_ptr<const TransactionRequest>;

struct KeyRun {
  std::string_view name{};  // in a request, or in `others`
  Copy base{};
  RunFacts facts{};

  std::string record{};  // to be stored; empty: nothing is
  bool is_intent = false;
  bool needs_checkpoint = false;
  uint64_t alive_until = 0;  // as in RequestHead
};

struct TransactionRun {
  std::vector<RequestPointer> requests;
  std::vector<KeyRun> keys;  // of all requests, by name
  // Of each request: the keys that it has used in some run without having named them.
  std::vector<std::set<std::string, std::less<>>> others;
  std::string decision;  // its key
  storage::TreeLimits limits;

  Run::Need need = Run::Need::kNothing;
  std::vector<Reply> replies;       // of the first requests; the work of one script is enough
  std::optional<ErrorReply> error;  // then nothing may be stored

  // All keys go by one time: the latest that this daemon or their owners have told. With more keys
  // it stays, unless one of them has expired since.
  void take_time(std::optional<uint64_t> now_ms, std::optional<uint64_t> begin_ms);
  // It can be repeated.
  Run::Need run(PageSet& pages, bool may_take_long);

 private:
  RunFacts facts_;  // but for those of a key
};

ErrorReply too_large_error(const std::string& verb, size_t bytes_max);

}  // namespace torc::node
