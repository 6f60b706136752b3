// What parts of this daemon ask of the Coordinator about one key, beside what clients do. Plain
// values.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "daemon/node/base/batch_entries.h"
#include "membership/instant.h"

namespace torc::node {

// Makes the living owners of a key equal. Answered with the number of owners that were written to.
struct HealRequest {
  std::string key;
  NodeId member{};  // it must be among them, as long as it is an owner; zero: nobody must
  std::vector<NodeId> left_out{};  // owners that are not asked
};

// The first step alone. Answered by a Grant, or returned if the key is busy. The lock stays until
// its lease ends, or a StoreRequest or Coordinator::tell() ends it.
struct AskRequest {
  std::string key;
  Duration lease{};  // zero: it only reads, without a ballot
  bool waits = false;
  bool needs_value = true;  // else the head will do
  Level level{};
};

// The third step alone. Answered by a PutReply, or returned if it is refused.
struct StoreRequest {
  std::string key;
  RequestHead head{};  // its verb, time and lease
  std::string record{};
  uint64_t epoch = UINT64_MAX;  // of the promises; it is refused if their round is outdated
  Level level{};
};

}  // namespace torc::node
