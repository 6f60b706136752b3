#include "tests/sim/operators.h"

#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>
#include <utility>

namespace torc::sim {

using Json = nlohmann::json;
using node::ChangeSteps;
using node::ErrorReply;

namespace {

constexpr Duration kLookInterval = std::chrono::milliseconds(700);
constexpr uint32_t kPatienceLooks = 20;

std::string name_of(size_t i) {
  return "n" + std::to_string(i + 1);
}

Json json_of(const node::Reply& reply) {
  const auto* text = std::get_if<node::TextReply>(&reply);
  return text != nullptr ? Json::parse(text->text, nullptr, false) : Json();
}

}  // namespace

void Operators::start() {
  for (size_t one = 0; one < config_.operators; ++one) think(one);
  look_after();
}

void Operators::think(size_t one) {
  if (one == kNobody) return;
  cluster_.queue().after(random_.between(config_.think_min, config_.think_max), [this, one] {
    if (!stopped_) act(one);
  });
}

void Operators::act(size_t one) {
  if (!config_.single_copies && random_.chance(config_.lost_disks)) lose_disk();
  if (random_.chance(config_.aborts)) return ask_abort(one);
  Attempt attempt;
  attempt.node = random_.below(cluster_.size());
  attempt.steps = pick_change();
  ask_plan(one, std::move(attempt));
}

void Operators::ask_plan(size_t one, Attempt attempt) {
  if (!cluster_.node(attempt.node).running()) return think(one);
  ++figures_.plans;
  ++running_;
  cluster_.submit(attempt.node, node::PlanRequest{attempt.steps},
                  [this, one, attempt](const node::Reply* reply) {
                    --running_;
                    hear_plan(one, attempt, reply);
                  });
}

ChangeSteps Operators::pick_change() {
  const size_t node = random_.below(cluster_.size());
  const std::string name = name_of(node);
  if (!config_.single_copies && !cluster_.node(node).running() && random_.chance(config_.removes)) {
    return {.removes = {name}};
  }
  // Who has just lost its disk does not count as dead yet.
  if (!lost_ && random_.chance(config_.leaves)) {
    return {.leaves = {name_of(random_.below(cluster_.size()))}};
  }
  switch (random_.below(4)) {
    case 0:
      return {.racks = {{name, "r" + std::to_string(random_.below(3))}}};
    case 1:
      return {.replication =
                  static_cast<uint32_t>(random_.range(config_.single_copies ? 1 : 2, 5))};
    case 2:
      return {.weights = {{name, static_cast<uint32_t>(random_.below(5))}},
              .racks = {{name, "r" + std::to_string(random_.below(3))}}};
    default:
      return {.weights = {{name, static_cast<uint32_t>(random_.below(5))}}};
  }
}

// Runs within an answer, where nothing may be submitted.
void Operators::hear_plan(size_t one, Attempt attempt, const node::Reply* reply) {
  if (reply == nullptr) return think(one);
  if (std::holds_alternative<ErrorReply>(*reply)) {
    ++figures_.refused;
    return think(one);
  }
  const Json shown = json_of(*reply);
  if (shown.is_discarded() || !shown.contains("plan")) {
    cluster_.verdict().fail(Outcome::kWrong, "a plan that is no plan");
    return;
  }
  if (shown["plan"].is_null()) {
    ++figures_.refused;
    return think(one);
  }
  if (random_.chance(config_.forgotten)) return think(one);
  attempt.plan = shown["plan"];
  cluster_.queue().after(random_.between(Duration(0), std::chrono::milliseconds(300)),
                         [this, one, attempt] { ask_commit(one, attempt); });
}

void Operators::ask_commit(size_t one, Attempt attempt) {
  if (random_.chance(config_.elsewhere)) attempt.node = random_.below(cluster_.size());
  if (!cluster_.node(attempt.node).running() || (stopped_ && one != kNobody)) return think(one);
  for (size_t i = 0; i < cluster_.size(); ++i) {
    for (const auto* names : {&attempt.steps.leaves, &attempt.steps.removes}) {
      if (std::ranges::find(*names, name_of(i)) != names->end()) cluster_.may_be_removed(i);
    }
  }
  ++running_;
  cluster_.submit(attempt.node, node::CommitRequest{attempt.plan},
                  [this, one, attempt](const node::Reply* reply) {
                    --running_;
                    hear_commit(attempt, reply);
                    think(one);
                  });
}

void Operators::hear_commit(const Attempt& attempt, const node::Reply* reply) {
  if (reply == nullptr) {
    ++figures_.unknown;
    return;
  }
  if (const auto* error = std::get_if<ErrorReply>(reply)) return hear_error(*error);
  const Json done = json_of(*reply);
  if (!done.is_object() || !done.contains("epoch")) {
    cluster_.verdict().fail(Outcome::kWrong, "a commit without an epoch");
    return;
  }
  ++figures_.committed;
  const uint64_t epoch = done["epoch"];
  // Two who ask for the same at the same time are one change, and to leave is to be removed.
  ChangeSteps steps = attempt.steps;
  steps.leaves.insert(steps.leaves.end(), steps.removes.begin(), steps.removes.end());
  steps.removes.clear();
  const auto [known, is_new] = committed_.emplace(epoch, steps);
  if (!is_new && !(known->second == steps)) {
    cluster_.verdict().fail(Outcome::kWrong,
                            "two changes are told to be epoch " + std::to_string(epoch));
  }
}

void Operators::hear_error(const ErrorReply& error) {
  switch (error.code) {
    case ErrorReply::kPlanChanged:
      ++figures_.plan_changed;
      return;
    case ErrorReply::kTimeout:
      ++figures_.unknown;
      return;
    case ErrorReply::kUnavailable:
      ++figures_.unavailable;
      return;
    default:
      ++figures_.refused;
  }
}

void Operators::ask_abort(size_t one) {
  const size_t i = random_.below(cluster_.size());
  if (!cluster_.node(i).running()) return think(one);
  expect_drops();
  ++running_;
  cluster_.submit(i, node::AbortRequest{}, [this, one](const node::Reply* reply) {
    --running_;
    figures_.aborted += reply != nullptr && std::holds_alternative<node::TextReply>(*reply);
    think(one);
  });
}

// An abort drops members that are joining.
void Operators::expect_drops() {
  for (size_t i = 0; i < cluster_.size(); ++i) cluster_.may_be_removed(i);
}

bool Operators::is_whole() {
  if (!cluster_.settled()) return false;
  for (size_t i = 0; i < cluster_.size(); ++i) {
    if (cluster_.is_gone(i) || cluster_.node(i).metrics().members_dead > 0) return false;
  }
  return true;
}

void Operators::lose_disk() {
  const size_t i = random_.below(cluster_.size());
  if (lost_ || !is_whole()) return;
  lost_ = i;
  if (random_.coin()) return age_disk(i);
  ++figures_.disks_lost;
  cluster_.note(i, "loses its disk");
  cluster_.crash(i);
  cluster_.set_up_anew(i, true);
  cluster_.start(i);
}

void Operators::age_disk(size_t i) {
  cluster_.crash(i);
  const auto copy = std::make_shared<const Disk::Copy>(cluster_.node(i).disk().copy());
  cluster_.start(i);
  put_back(i, copy);
}

void Operators::put_back(size_t i, std::shared_ptr<const Disk::Copy> copy) {
  const Duration wait = random_.between(std::chrono::seconds(1), std::chrono::seconds(5));
  cluster_.queue().after(wait, [this, i, copy = std::move(copy)] {
    if (stopped_ || (lost_ && lost_ != i)) return;
    if (!is_whole()) return put_back(i, copy);  // another disk may be missing
    lost_ = i;
    ++figures_.disks_old;
    cluster_.crash(i);
    cluster_.put_back(i, *copy);
    cluster_.start(i);
  });
}

void Operators::look_after() {
  if (ended_) return;
  const bool whole = is_whole();
  if (whole) lost_.reset();
  unsettled_looks_ = whole ? 0 : unsettled_looks_ + 1;
  if (unsettled_looks_ > kPatienceLooks) {
    unsettled_looks_ = 0;
    config_.single_copies || random_.coin() ? abort_what_waits() : remove_dead();
  }
  for (size_t i = 0; i < cluster_.size(); ++i) {
    if (!cluster_.is_gone(i) || cluster_.node(i).running() || random_.coin()) continue;
    ++figures_.rejoined;
    cluster_.set_up_anew(i, random_.coin());
    cluster_.start(i);
  }
  cluster_.queue().after(kLookInterval, [this] { look_after(); });
}

void Operators::abort_what_waits() {
  const size_t i = random_.below(cluster_.size());
  if (!cluster_.node(i).running() || cluster_.node(i).metrics().partitions_moving == 0) return;
  expect_drops();
  cluster_.submit(i, node::AbortRequest{}, [this](const node::Reply*) {
    // At once, or a daemon joins again, and its move waits for the same dead member.
    if (!config_.single_copies)
      cluster_.queue().after(Duration(0), [this] {
        if (!ended_) remove_dead();
      });
  });
}

void Operators::remove_dead() {
  const size_t i = random_.below(cluster_.size());
  if (!cluster_.node(i).running()) return;
  cluster_.submit(i, node::StatusRequest{}, [this, i](const node::Reply* reply) {
    const Json status = reply != nullptr ? json_of(*reply) : Json();
    if (!status.is_object()) return;
    for (const Json& member : status["members"]) {
      if (member["liveness"] != "dead" && member["liveness"] != "left") continue;
      Attempt attempt{.node = i, .steps = {.removes = {member["name"]}}};
      // As the refusal says where too few would be left.
      if (random_.coin() && status["replication"] != 2) attempt.steps.replication = 2;
      cluster_.queue().after(Duration(0), [this, attempt] { ask_plan(kNobody, attempt); });
      return;
    }
  });
}

std::string Operators::check(const std::string& status_json) const {
  const Json status = Json::parse(status_json, nullptr, false);
  if (!status.is_object()) return "a status that is no status";
  if (!status["alarms"].empty()) return "an alarm: " + status["alarms"].dump();
  if (committed_.empty()) return {};
  const auto& [epoch, steps] = *committed_.rbegin();
  if (status["epoch"] < epoch) return "an acknowledged change is lost";
  if (status["epoch"] > epoch) return {};
  const auto member = [&](const std::string& name) {
    for (const Json& one : status["members"]) {
      if (one["name"] == name) return one;
    }
    return Json();
  };
  for (const std::string& name : steps.leaves) {
    if (!member(name).is_null()) return name + " has left and is a member";
  }
  for (const ChangeSteps::Weight& step : steps.weights) {
    const Json one = member(step.name);
    if (one.is_null() || one["weight"] != step.weight) return "another weight of " + step.name;
  }
  for (const ChangeSteps::Rack& step : steps.racks) {
    const Json one = member(step.name);
    if (one.is_null() || one["rack"] != step.rack) return "another rack of " + step.name;
  }
  if (steps.replication && status["replication"] != *steps.replication) {
    return "another replication";
  }
  return {};
}

}  // namespace torc::sim
