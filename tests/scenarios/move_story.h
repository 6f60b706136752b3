// MoveStory: a story of data that moves to other daemons: short names for changes of the topology
// and for what members say of it, and clients that write without a pause. For the scenarios.
#pragma once

#include <functional>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <utility>

#include "tests/scenarios/story.h"

namespace torc::sim {

inline void plan_and_commit(Cluster& cluster, size_t i, node::ChangeSteps steps) {
  const auto planned = cluster.call(i, node::PlanRequest{std::move(steps)});
  REQUIRE(planned);
  const nlohmann::json plan = nlohmann::json::parse(std::get<node::TextReply>(*planned).text);
  REQUIRE_MESSAGE(plan["plan"].is_string(), plan.dump());
  const auto done = cluster.call(i, node::CommitRequest{plan["plan"]});
  REQUIRE(done);
  REQUIRE_MESSAGE(std::holds_alternative<node::TextReply>(*done), heard(done));
}

struct MoveStory : Story {
  using Story::Story;

  // The first so many daemons are a cluster, which holds some keys.
  void begin(size_t members, int keys = 60) {
    for (size_t i = 0; i < members; ++i) start(i);
    REQUIRE(run_until([&] { return is_at_rest(0, members); }, std::chrono::seconds(60)));
    for (int k = 0; k < keys; ++k) {
      const std::string key = "k" + std::to_string(k);
      REQUIRE(set(static_cast<size_t>(k) % members, key, "first") == "OK");
      written[key] = "first";
    }
  }
  // Writes one key after another through node i until `done`; each must be acknowledged, and be
  // there at once.
  void write_until(size_t i, const std::function<bool()>& done,
                   Duration limit = std::chrono::seconds(60)) {
    const Instant end = now() + limit;
    for (int round = 0; !done(); ++round) {
      REQUIRE(now() < end);
      const std::string key = "k" + std::to_string(round % 60);
      const std::string value = "round" + std::to_string(round);
      CHECK(set(i, key, value) == "OK");
      CHECK(read(i, key) == value);
      written[key] = value;
      run_for(std::chrono::milliseconds(1));
    }
  }
  void check_all(size_t i) {
    for (const auto& [key, value] : written) CHECK(read(i, key) == value);
  }

  // What node i answers for each key, when it is asked for all at once.
  std::map<std::string, std::string> ask_all(
      size_t i, const std::function<node::Request(const std::string&)>& request) {
    std::map<std::string, std::string> answers;
    for (const auto& [key, value] : written) {
      submit(i, request(key), [&answers, key](const node::Reply* reply) {
        answers[key] = reply != nullptr ? heard(*reply) : "(died)";
      });
    }
    REQUIRE(run_until([&] { return answers.size() == written.size(); }, std::chrono::seconds(10)));
    return answers;
  }

  nlohmann::json status(size_t i) {
    const auto reply = call(i, node::StatusRequest{});
    REQUIRE(reply);
    return nlohmann::json::parse(std::get<node::TextReply>(*reply).text);
  }
  // "n1 n2:leaving", as node i sees them.
  std::string members(size_t i) {
    const nlohmann::json all = status(i);
    std::set<std::string> names;
    for (const nlohmann::json& member : all["members"]) {
      const std::string state = member["state"];
      names.insert(member["name"].get<std::string>() + (state == "active" ? "" : ":" + state));
    }
    std::string text;
    for (const std::string& name : names) text += (text.empty() ? "" : " ") + name;
    return text;
  }
  nlohmann::json member(size_t i, const std::string& name) {
    const nlohmann::json all = status(i);
    for (const nlohmann::json& member : all["members"]) {
      if (member["name"] == name) return member;
    }
    return {};
  }
  uint64_t epoch(size_t i) { return node(i).metrics().epoch; }
  bool is_moving(size_t i) { return node(i).metrics().partitions_moving > 0; }
  // So many members live and no data moves, as node i knows.
  bool is_at_rest(size_t i, size_t members) {
    return node(i).metrics().members_alive == members && !is_moving(i);
  }
  // What was asked for is agreed on; its data may still have to move.
  void change(size_t i, node::ChangeSteps steps) { plan_and_commit(*this, i, std::move(steps)); }
  void pause_moves(size_t i, bool paused) { steer(i, {.rate = {}, .paused = paused}); }
  void steer(size_t i, node::MigrationRequest request) {
    const auto done = call(i, request);
    REQUIRE(done);
    REQUIRE_MESSAGE(std::holds_alternative<node::TextReply>(*done), heard(done));
  }

  std::map<std::string, std::string> written;  // what the newest acknowledged write of a key said
};

}  // namespace torc::sim
