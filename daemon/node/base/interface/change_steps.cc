#include "daemon/node/base/interface/change_steps.h"

#include <algorithm>
#include <cctype>
#include <utility>

#include "daemon/input/number.h"
#include "daemon/node/base/proto/plan.pb.h"
#include "daemon/node/base/util/text.h"

namespace torc::node {
namespace {

constexpr size_t kWordShown = 64;
// Longer than any name or rack. A plan is held for a while before it is looked at.
constexpr size_t kWordBytesMax = 255;

bool is_word(std::string_view text, std::string_view upper) {
  return std::ranges::equal(text, upper, {}, [](char c) {
    return static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  });
}

std::string in_quotes(std::string_view word) {
  return "'" + printable(word, kWordShown) + "'";
}

}  // namespace

std::string ChangeSteps::to_string() const {
  std::string text;
  const auto add = [&](const std::string& step) {
    if (!text.empty()) text += ", ";
    text += step;
  };
  for (const std::string& name : leaves) add("leave " + name);
  for (const std::string& name : removes) add("remove " + name + (force ? " by force" : ""));
  for (const Weight& step : weights) {
    add("reweight " + step.name + "=" + std::to_string(step.weight));
  }
  for (const Rack& step : racks) add("rack " + step.name + "=" + step.rack);
  if (replication) add("replication " + std::to_string(*replication));
  if (rebalance) add("rebalance");
  return text;
}

pb::ChangeSteps ChangeSteps::to_message() const {
  pb::ChangeSteps message;
  for (const std::string& name : leaves) message.add_leaves(name);
  for (const std::string& name : removes) message.add_removes(name);
  for (const Weight& step : weights) {
    pb::ChangeSteps::Weight& weight = *message.add_weights();
    weight.set_name(step.name);
    weight.set_weight(step.weight);
  }
  for (const Rack& step : racks) {
    pb::ChangeSteps::Rack& rack = *message.add_racks();
    rack.set_name(step.name);
    rack.set_rack(step.rack);
  }
  if (replication) message.set_replication(*replication);
  message.set_force(force);
  message.set_rebalance(rebalance);
  return message;
}

ChangeSteps ChangeSteps::from_message(const pb::ChangeSteps& message) {
  ChangeSteps steps;
  steps.leaves.assign(message.leaves().begin(), message.leaves().end());
  steps.removes.assign(message.removes().begin(), message.removes().end());
  for (const auto& step : message.weights()) steps.weights.push_back({step.name(), step.weight()});
  for (const auto& step : message.racks()) steps.racks.push_back({step.name(), step.rack()});
  if (message.has_replication()) steps.replication = message.replication();
  steps.force = message.force();
  steps.rebalance = message.rebalance();
  return steps;
}

std::expected<ChangeSteps, std::string> ChangeSteps::parse(
    std::span<const std::string_view> words) {
  const auto is_long = [](std::string_view word) { return word.size() > kWordBytesMax; };
  if (const auto found = std::ranges::find_if(words, is_long); found != words.end()) {
    return std::unexpected(in_quotes(*found) + " is longer than any name");
  }
  ChangeSteps steps;
  size_t at = 0;
  while (at < words.size()) {
    const std::string_view verb = words[at++];
    if (steps.size() == kChangeStepsMax) {
      return std::unexpected("a plan has at most " + std::to_string(kChangeStepsMax) + " steps");
    }
    const auto next = [&]() -> std::optional<std::string> {
      if (at == words.size()) return std::nullopt;
      return std::string(words[at++]);
    };
    if (is_word(verb, "FORCE")) {
      steps.force = true;
      continue;
    }
    if (is_word(verb, "REBALANCE")) {
      steps.rebalance = true;
      continue;
    }
    const bool has_two = is_word(verb, "REWEIGHT") || is_word(verb, "RACK");
    const bool has_one =
        is_word(verb, "LEAVE") || is_word(verb, "REMOVE") || is_word(verb, "REPLICATION");
    if (!has_one && !has_two) {
      return std::unexpected(in_quotes(verb) +
                             " is not a change; use leave, remove, reweight, rack, replication or "
                             "rebalance");
    }
    const auto first = next();
    const auto second = has_two ? next() : std::nullopt;
    if (!first || (has_two && !second)) {
      return std::unexpected(in_quotes(verb) + " wants " +
                             (is_word(verb, "REWEIGHT")      ? "a name and a weight"
                              : has_two                      ? "a name and a rack"
                              : is_word(verb, "REPLICATION") ? "a number"
                                                             : "a name"));
    }
    if (is_word(verb, "LEAVE")) {
      steps.leaves.push_back(*first);
    } else if (is_word(verb, "REMOVE")) {
      steps.removes.push_back(*first);
    } else if (is_word(verb, "RACK")) {
      steps.racks.push_back({*first, *second});
    } else {
      const bool is_weight = is_word(verb, "REWEIGHT");
      const auto value = input::to_number<uint32_t>(is_weight ? *second : *first);
      if (!value) {
        return std::unexpected(in_quotes(is_weight ? *second : *first) + " is not a " +
                               (is_weight ? "weight" : "number of replicas"));
      }
      if (is_weight) {
        steps.weights.push_back({*first, *value});
      } else if (std::exchange(steps.replication, *value)) {
        return std::unexpected("the replication is set twice");
      }
    }
  }
  if (steps.empty()) return std::unexpected("a plan has at least one change");
  if (steps.force && (steps.removes.empty() || steps.size() != steps.removes.size())) {
    return std::unexpected("only removing can be forced");
  }
  return steps;
}

}  // namespace torc::node
