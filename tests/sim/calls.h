// Steps and requests from the words of commands, as a session makes them. For tests.
#pragma once

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/base/interface/request.h"
#include "daemon/node/values/command_table.h"
#include "daemon/node/values/script_record.h"
#include "daemon/node/values/steps.h"
#include "storage/types/collection.h"

namespace torc::sim {

using Words = std::vector<std::string>;

inline std::string packed(const Words& words) {
  storage::CollectionWriter list;
  for (const std::string& word : words) list.add(word);
  return list.take();
}

inline pb::Step call_step(const Words& words) {
  pb::Step step;
  step.set_value(packed(words));
  step.set_is_read_only(!node::find_value_command(words.front())->writes());
  step.set_publishes(node::find_value_command(words.front())->publishes());
  return step;
}

inline pb::Step script_step(const std::string& script, const Words& keys = {},
                            const Words& arguments = {}) {
  Words words{std::to_string(keys.size())};
  words.insert(words.end(), keys.begin(), keys.end());
  words.insert(words.end(), arguments.begin(), arguments.end());
  pb::Step step;
  step.set_kind(pb::Step::SCRIPT);
  step.set_value(packed(words));
  step.set_script(script);
  step.set_sha(node::sha_of(script));
  return step;
}

inline pb::StepList command_from(const std::vector<Words>& calls) {
  pb::StepList command;
  for (const Words& words : calls) *command.add_steps() = call_step(words);
  return command;
}

// Of a command whose second word is its only key.
inline node::StepsRequest call_request(const Words& words) {
  return {words.at(1), command_from({words})};
}

// Runs the steps on one key, without a Node.
inline pb::StepListOutcome apply_to(node::KeyState& state, const pb::StepList& command,
                                    uint64_t now_ms = 0) {
  node::Key key{.state = std::move(state)};
  node::Keyspace keyspace{.keys = {&key, 1}, .now_ms = now_ms};
  pb::StepListOutcome outcome = node::apply(command, keyspace);
  state = std::move(key.state);
  return outcome;
}

// As a session makes it.
inline node::BlockingRequest blocking_request(const Words& words, const Words& keys,
                                              int64_t timeout_ms) {
  node::BlockingRequest request{.attempt = {}, .keys = keys, .timeout_ms = timeout_ms};
  for (const std::string& key : keys) request.attempt.keys.push_back({key});
  *request.attempt.command.add_steps() = call_step(words);
  if (!request.attempt.command.steps(0).is_read_only()) request.line = "workers";
  return request;
}

// A StepsRequest if there is one key, else a transaction.
inline node::Request request_on(Words keys, const std::vector<pb::Step>& steps) {
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  pb::StepList command;
  for (const pb::Step& step : steps) *command.add_steps() = step;
  if (keys.size() == 1) return node::StepsRequest{keys.front(), std::move(command)};
  node::TransactionRequest request{.keys = {}, .command = std::move(command)};
  for (std::string& key : keys) request.keys.push_back({std::move(key)});
  return request;
}

// The bulk strings and integers of a reply in RESP2, however they are nested. Null is "nil".
inline Words words_in(std::string_view resp) {
  Words words;
  while (!resp.empty()) {
    const char mark = resp.front();
    const std::string line(resp.substr(1, resp.find('\r') - 1));
    resp.remove_prefix(line.size() + 3);
    if (mark == '$' && line != "-1") {
      words.emplace_back(resp.substr(0, std::stoul(line)));
      resp.remove_prefix(words.back().size() + 2);
    } else if (mark != '*') {
      words.push_back(mark == '$' ? "nil" : line);
    }
  }
  return words;
}

}  // namespace torc::sim
