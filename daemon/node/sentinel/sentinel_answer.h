// The answers to SENTINEL, in the forms of Redis. A pure function, for the Sentinel.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "daemon/node/base/interface/request.h"
#include "daemon/node/sentinel/candidates.h"

namespace torc::node {

// Libraries connect to each one that is listed. And so an answer needs no permit.
constexpr size_t kSentinelsListedMax = 16;

struct SentinelFacts {
  std::string_view name;  // of the master
  NodeId self{};
  uint64_t epoch = 0;
  std::span<const Candidate> ranked{};  // by rank_for(); empty if this daemon cannot tell

  // Null if there is none.
  const Candidate* master() const {
    return !ranked.empty() && ranked.front().serves ? &ranked.front() : nullptr;
  }
};

// Without a master, each answer is the one that makes libraries ask their next Sentinel.
Reply sentinel_answer(const SentinelRequest& request, const SentinelFacts& facts);

}  // namespace torc::node
