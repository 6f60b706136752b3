// The answers to SENTINEL, in the forms of Redis. A pure function, for the Sentinel.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/base/interface/request.h"
#include "daemon/node/sentinel/candidates.h"

namespace torc::node {

// Libraries connect to each one that is listed. And so an answer needs no permit.
constexpr size_t kSentinelsListedMax = 16;

struct SentinelFacts {
  std::string_view name;  // --sentinel-name
  NodeId self{};
  uint64_t epoch = 0;
  std::span<const Candidate> ranked{};  // by rank_for(); empty if this daemon cannot tell

  // The daemon of the master with that number (master_names.h). Null if there is none.
  const Candidate* master(uint32_t number) const {
    if (number != 0) return choose_for_number(number, ranked);
    return !ranked.empty() && ranked.front().serves ? &ranked.front() : nullptr;
  }
};

// Without a master, each answer is the one that makes libraries ask their next Sentinel.
Reply sentinel_answer(const SentinelRequest& request, const SentinelFacts& facts);
// One line for each master, for the section Sentinel of INFO.
std::vector<std::string> master_summaries(const SentinelFacts& facts);

}  // namespace torc::node
