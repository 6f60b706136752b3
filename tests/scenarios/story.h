// Story: a small cluster without random faults, in which a scenario causes its faults one by one,
// and short names for answers. For the scenarios.
#pragma once

#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "tests/sim/cluster.h"

namespace torc::sim {

// What a client reads: the value, "(nothing)", or the word of the error.
inline std::string heard(const std::optional<node::Reply>& reply) {
  if (!reply) return "(died)";
  if (std::holds_alternative<node::PutReply>(*reply)) return "OK";
  if (const auto* got = std::get_if<node::RecordReply>(&*reply)) {
    return got->found ? std::string(got->value()) : "(nothing)";
  }
  switch (std::get<node::ErrorReply>(*reply).code) {
    case node::ErrorReply::kUnavailable:
      return "UNAVAILABLE";
    case node::ErrorReply::kTimeout:
      return "TIMEOUT";
    default:
      return "ERR " + std::get<node::ErrorReply>(*reply).message;
  }
}

inline bool refused(const std::string& answer) {
  return answer == "UNAVAILABLE" || answer == "TIMEOUT";
}

struct Story : Cluster {
  explicit Story(ClusterOptions options) : Cluster(std::move(options)) {}
  explicit Story(size_t nodes = 3, uint64_t seed = 1, uint32_t replication = 3)
      : Cluster(ClusterOptions{.seed = seed, .nodes = nodes, .replication = replication}) {}

  std::string set(size_t i, const std::string& key, const std::string& value) {
    return heard(put(i, key, value));
  }
  std::string read(size_t i, const std::string& key) { return heard(get(i, key)); }
  // A key whose first owner is this member.
  std::string key_of(const std::string& member) {
    std::string key = "k";
    while (std::get<node::OwnersReply>(*call(0, node::OwnersRequest{key})).owners[0].name != member)
      key += "k";
    return key;
  }
  void settle() {
    CHECK(run_until([this] { return settled(); }, std::chrono::seconds(90)));
    CHECK_MESSAGE(verdict().clean(), verdict().message());
  }
};

}  // namespace torc::sim
