// Requests of one step on one key, and short names for their answers. For the scenarios.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "tests/scenarios/story.h"
#include "tests/sim/calls.h"

namespace torc::sim {

inline node::StepsRequest incr_request(const std::string& key, node::Level level = {}) {
  node::StepsRequest request = call_request({"INCR", key});
  request.level = level;
  return request;
}

inline node::StepsRequest setnx_request(const std::string& key, const std::string& value) {
  return call_request({"SETNX", key, value});
}

inline node::StepsRequest pexpire_request(const std::string& key, int64_t ms) {
  return call_request({"PEXPIRE", key, std::to_string(ms)});
}

// It takes promises like any write, and its condition never holds.
inline node::StepsRequest vain_request(const std::string& key) {
  return call_request({"DELIFEQ", key, "what no key holds"});
}

// On one key, or on several.
inline node::Request calls_on(Words keys, const std::vector<Words>& commands) {
  std::vector<pb::Step> steps;
  steps.reserve(commands.size());
  for (const Words& words : commands) steps.push_back(call_step(words));
  return request_on(std::move(keys), steps);
}

// As heard(). Of steps: the error of the first, or else the words of all replies.
inline std::string heard_of(const std::optional<node::Reply>& reply) {
  if (!reply || !std::holds_alternative<node::StepsReply>(*reply)) return heard(reply);
  const pb::StepListOutcome& all = std::get<node::StepsReply>(*reply).outcome;
  if (all.is_changed()) return "changed";
  if (!all.steps(0).error().empty()) return all.steps(0).error();
  std::string text;
  for (const pb::StepOutcome& step : all.steps()) {
    for (const std::string& word : words_in(step.value())) text += (text.empty() ? "" : " ") + word;
  }
  return text.empty() ? "(empty)" : text;
}

}  // namespace torc::sim
