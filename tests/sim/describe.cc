#include "tests/sim/describe.h"

namespace torc::sim {

std::string describe(const node::Request& request) {
  if (const auto* put = std::get_if<node::PutRequest>(&request)) {
    return put->tombstone ? "DEL " + put->key : "SET " + put->key + " " + put->value.substr(0, 40);
  }
  if (const auto* plan = std::get_if<node::PlanRequest>(&request)) {
    return "PLAN " + plan->steps.to_string();
  }
  if (const auto* commit = std::get_if<node::CommitRequest>(&request)) {
    return "COMMIT " + commit->plan;
  }
  if (const auto* put = std::get_if<node::CausalPutRequest>(&request)) {
    std::string words = "SETV " + put->key;
    for (const std::string& value : put->values) words += " " + value;
    return words + (put->values.empty() ? " (deletes)" : "");
  }
  const auto* get = std::get_if<node::GetRequest>(&request);
  return get != nullptr ? "GET " + get->key : "something";
}

std::string describe(const node::Reply& reply) {
  if (const auto* error = std::get_if<node::ErrorReply>(&reply)) {
    static constexpr const char* kNames[] = {"ERR",    "UNAVAILABLE", "TIMEOUT",     "DISKFULL",
                                             "TOOBIG", "WRONGTYPE",   "PLANCHANGED", "BUSY"};
    return std::string(kNames[error->code]) + " " + error->message;
  }
  if (const auto* got = std::get_if<node::GetReply>(&reply)) {
    return got->found ? "'" + std::string(got->value().substr(0, 40)) + "'" : "absent";
  }
  if (const auto* causal = std::get_if<node::CausalReply>(&reply)) {
    std::string text;
    for (const std::string& value : causal->values) text += value + " ";
    return text;
  }
  if (const auto* text = std::get_if<node::TextReply>(&reply)) return text->text;
  return "OK";
}

}  // namespace torc::sim
