// Requests of one step on one key, and short names for their answers. For the scenarios.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "tests/scenarios/story.h"
#include "tests/sim/calls.h"

namespace torc::sim {

inline node::AtomicRequest one_step(const std::string& key, pb::AtomicStep::Kind kind,
                                    const std::string& value = {}) {
  node::AtomicRequest request{.key = key, .command = {}};
  pb::AtomicStep& step = *request.command.add_steps();
  step.set_kind(kind);
  step.set_value(value);
  return request;
}

inline node::AtomicRequest incr_request(const std::string& key, node::Level level = {}) {
  node::AtomicRequest request = one_step(key, pb::AtomicStep::ADD);
  request.command.mutable_steps(0)->set_number(1);
  request.level = level;
  return request;
}

inline node::AtomicRequest setnx_request(const std::string& key, const std::string& value) {
  node::AtomicRequest request = one_step(key, pb::AtomicStep::SET, value);
  request.command.mutable_steps(0)->set_condition(pb::AtomicStep::ABSENT);
  return request;
}

inline node::AtomicRequest pexpire_request(const std::string& key, int64_t ms) {
  node::AtomicRequest request = one_step(key, pb::AtomicStep::EXPIRE);
  request.command.mutable_steps(0)->set_expires_in_ms(ms);
  return request;
}

// It takes promises like any write, and its condition never holds.
inline node::AtomicRequest vain_request(const std::string& key) {
  node::AtomicRequest request = one_step(key, pb::AtomicStep::DELETE);
  request.command.mutable_steps(0)->set_condition(pb::AtomicStep::EQUAL);
  request.command.mutable_steps(0)->set_expected("what no key holds");
  return request;
}

// On one key, or on several.
inline node::Request calls_on(Words keys, const std::vector<Words>& commands) {
  std::vector<pb::AtomicStep> steps;
  steps.reserve(commands.size());
  for (const Words& words : commands) steps.push_back(call_step(words));
  return request_on(std::move(keys), steps);
}

// As heard(). Of commands and scripts: the words of all replies. Of another step: its error, its
// number, or else "done" or "not done".
inline std::string heard_of(const std::optional<node::Reply>& reply) {
  if (!reply || !std::holds_alternative<node::AtomicReply>(*reply)) return heard(reply);
  const pb::AtomicOutcome& all = std::get<node::AtomicReply>(*reply).outcome;
  if (all.is_changed()) return "changed";
  const pb::StepOutcome& outcome = all.steps(0);
  if (!outcome.error().empty()) return outcome.error();
  if (outcome.value().ends_with("\r\n")) {
    std::string text;
    for (const pb::StepOutcome& step : all.steps()) {
      for (const std::string& word : words_in(step.value()))
        text += (text.empty() ? "" : " ") + word;
    }
    return text.empty() ? "(empty)" : text;
  }
  if (outcome.number() != 0) return std::to_string(outcome.number());
  return outcome.is_done() ? "done" : "not done";
}

}  // namespace torc::sim
