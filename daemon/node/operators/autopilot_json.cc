#include "daemon/node/operators/autopilot_json.h"

#include <algorithm>
#include <chrono>
#include <nlohmann/json.hpp>
#include <string>

#include "daemon/node/epochs/autopilot_words.h"

namespace torc::node {
namespace {

using nlohmann::ordered_json;

int64_t whole_seconds(Duration time) {
  return std::chrono::ceil<std::chrono::seconds>(time).count();
}

std::string when_words(Duration due_in) {
  constexpr int64_t kSecondsMax = 120;
  const int64_t seconds = whole_seconds(due_in);
  if (seconds == 0) return " now";
  if (seconds <= kSecondsMax) return " in " + std::to_string(seconds) + " s";
  return " in " + std::to_string((seconds + 59) / 60) + " min";
}

ordered_json step_json(const ClusterView& view, const Step& step, std::string_view peer) {
  ordered_json names = ordered_json::array();
  for (const NodeId id : step.steering.members) names.push_back(view.topology().find(id)->name());
  const bool is_held = step.held_by != Guard::kNone;
  return {
      {"step", to_string(step.steering.kind)},
      {"members", std::move(names)},
      {"in_s", is_held ? ordered_json() : ordered_json(whole_seconds(step.due_in))},
      {"held_by", is_held ? ordered_json(to_string(step.held_by)) : ordered_json()},
      {"advice", is_held ? ordered_json(guard_advice(view, step, peer)) : ordered_json()},
  };
}

}  // namespace

ordered_json autopilot_json(const ClusterView& view, const Situation& situation,
                            std::string_view peer) {
  const std::chrono::milliseconds out_after(view.topology().body().parameters().out_after_ms());
  const std::optional<Duration> hold = hold_left(view, situation.now_ms);
  const std::optional<Step> step = next_step(view, situation);
  std::string text = "nothing to do";
  if (step && step->held_by != Guard::kNone) {
    text = guard_words(view, *step);
  } else if (step) {
    text = step_words(view, *step) + when_words(step->due_in);
  }
  return {
      {"out_after_s",
       out_after.count() != 0 ? ordered_json(whole_seconds(out_after)) : ordered_json()},
      {"is_held", hold.has_value()},
      {"hold_s", hold && situation.now_ms ? ordered_json(whole_seconds(*hold)) : ordered_json()},
      {"next", step ? step_json(view, *step, peer) : ordered_json()},
      {"text", std::move(text)},
  };
}

}  // namespace torc::node
