// CausalStory: a Story with the commands of causal keys. For the scenarios.
#pragma once

#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/scenarios/story.h"

namespace torc::sim {

using Values = std::vector<std::string>;

struct CausalStory : Story {
  CausalStory() { form(); }
  explicit CausalStory(ClusterOptions options) : Story(std::move(options)) { form(); }

  static node::CausalPutRequest putv(std::string key, std::optional<std::string> value,
                                     std::string context) {
    node::CausalPutRequest put{.key = std::move(key), .values = {}, .context = std::move(context)};
    if (value) put.values.push_back(*std::move(value));
    return put;
  }
  std::string setv(size_t i, const std::string& key, const std::string& value,
                   const std::string& context = "") {
    return heard(call(i, putv(key, value, context)));
  }
  std::string delv(size_t i, const std::string& key, const std::string& context) {
    return heard(call(i, putv(key, std::nullopt, context)));
  }
  node::CausalReply getv(size_t i, const std::string& key) {
    const auto reply = call(i, node::RecordRequest{key, {}, node::ValueKind::kCausal});
    REQUIRE(reply);
    const auto* causal = std::get_if<node::CausalReply>(&*reply);
    REQUIRE_MESSAGE(causal != nullptr, heard(reply));
    return *causal;
  }
};

inline bool is_wrong_type(const std::optional<node::Reply>& reply) {
  if (const auto* done = reply ? std::get_if<node::StepsReply>(&*reply) : nullptr)
    return done->outcome.steps(0).error().starts_with("WRONGTYPE");
  const auto* error = reply ? std::get_if<node::ErrorReply>(&*reply) : nullptr;
  return error != nullptr && error->code == node::ErrorReply::kWrongType;
}

}  // namespace torc::sim
