// Roster: the members as `torc watch` has told them so far. It turns a status, and the events of
// a daemon, into the events that are news, so that each change is told once, whichever daemon it
// comes from. What daemons say is not trusted. Pure.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/ctl/wording.h"

namespace torc::ctl {

class Roster {
 public:
  using Json = nlohmann::json;
  using Event = nlohmann::ordered_json;

  // Why this status cannot follow what has been told; empty if it can.
  std::string objection_to(const Json& status) const {
    if (!has_begun_) return {};
    if (text_field(status, "cluster_id") != cluster_id_) return "it belongs to another cluster";
    // It would tell of a newcomer as removed.
    if (epoch_of(status) < epoch_) return "it has yet to reach epoch " + std::to_string(epoch_);
    return {};
  }

  // The first time a "member" for each member; later the events that lead to this status.
  // REQUIRES: no objection, and `members` is a list of objects.
  std::vector<Event> take_status(const Json& status) {
    const uint64_t epoch = epoch_of(status);
    const bool is_moving = status.value("transition", Json()).is_object();
    const Json& present = status["members"];
    std::vector<Event> events;
    const auto tell = [&](std::string_view name, const Json& member) {
      events.push_back(event_of(name, epoch, member));
    };
    if (has_begun_ && epoch > epoch_) tell("epoch", {});
    for (Json& member : members_) {
      if (std::ranges::count(present, id_of(member), id_of) > 0) continue;
      member["state"] = "removed";
      tell("removed", member);
    }
    for (const Json& member : present) {
      const auto known = std::ranges::find(members_, id_of(member), id_of);
      if (known == members_.end()) {
        tell(has_begun_ ? "joined" : "member", member);
      } else {
        for (const std::string& change : changes(*known, member)) tell(change, member);
      }
    }
    if (has_begun_ && is_moving != is_moving_) tell(is_moving ? "move_begun" : "move_ended", {});
    members_.assign(present.begin(), present.end());
    cluster_id_ = text_field(status, "cluster_id");
    epoch_ = status_epoch_ = epoch;
    is_moving_ = is_moving;
    has_begun_ = true;
    return events;
  }

  // What is news in it. Changes that come between subscribing and the status are in both.
  std::vector<Event> take_event(const Event& told) {
    const Json event = told;
    const std::string name = text_field(event, "event");
    if (name.empty()) return {};
    epoch_ = std::max(epoch_, epoch_of(event));
    if (name == "epoch" || name == "move_begun" || name == "move_ended") {
      if (epoch_of(event) <= status_epoch_) return {};
      if (name != "epoch") is_moving_ = name == "move_begun";
      return {told};
    }
    const auto known = std::ranges::find(members_, id_of(event), id_of);
    if (name == "removed") {
      if (known == members_.end()) return {};
      members_.erase(known);
      return {told};
    }
    if (std::ranges::count(kMemberEvents, name) == 0) return {told};  // of a later release
    if (known == members_.end()) {
      members_.push_back(event);
      return {told};
    }
    // The status may have shown a newcomer before gossip had heard from it; then its "joined"
    // means that it is alive, and has tags.
    std::vector<Event> events;
    for (const std::string& change : changes(*known, event))
      events.emplace_back(told)["event"] = change;
    known->update(event);
    return events;
  }

  // As in a status, or in an event.
  const std::vector<Json>& members() const { return members_; }

 private:
  // Each of them shows the whole member.
  static constexpr std::array<std::string_view, 8> kMemberEvents = {
      "joined", "alive", "suspect", "dead", "left", "out", "in", "tags"};

  // The events that a daemon sends for this difference, in its order.
  static std::vector<std::string> changes(const Json& before, const Json& now) {
    const auto differs = [&](const char* field) {
      return before.value(field, Json()) != now.value(field, Json());
    };
    const std::string state = text_field(now, "state");
    std::vector<std::string> names;
    if ((text_field(before, "state") == "out") != (state == "out") && state != "leaving")
      names.emplace_back(state == "out" ? "out" : "in");
    if (differs("liveness") || differs("peer") || differs("client"))
      names.push_back(text_field(now, "liveness"));
    if (differs("tags")) names.emplace_back("tags");
    return names;
  }
  static std::string id_of(const Json& member) { return text_field(member, "id"); }
  static uint64_t epoch_of(const Json& object) {
    const auto epoch = object.find("epoch");
    return epoch != object.end() && epoch->is_number_unsigned() ? epoch->get<uint64_t>() : 0;
  }
  // As a daemon sends it. `member` is null for an event of the whole cluster.
  static Event event_of(std::string_view name, uint64_t epoch, const Json& member) {
    Event event = {{"event", name}, {"epoch", epoch}};
    if (member.is_null()) return event;
    for (const char* field : {"name", "id", "state", "liveness", "peer", "client"})
      event[field] = text_field(member, field);
    event["tags"] = member.value("tags", Json::object());
    return event;
  }

  bool has_begun_ = false;
  std::string cluster_id_;
  uint64_t epoch_ = 0;         // the highest one heard of
  uint64_t status_epoch_ = 0;  // of the last status
  bool is_moving_ = false;
  std::vector<Json> members_;
};

}  // namespace torc::ctl
