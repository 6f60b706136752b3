// The words for what several commands show, so that each thing has one name. What daemons say is
// not trusted. Pure.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include "daemon/ctl/counted.h"
#include "daemon/ctl/migration_text.h"
#include "daemon/ctl/terminal.h"

namespace torc::ctl {

// Empty if the field is missing, or no text.
inline std::string text_field(const nlohmann::json& object, const char* name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_string() ? found->get<std::string>() : std::string();
}

// Of a member in a status: it owns nothing, so the cluster does not depend on it.
inline bool is_dataless(const nlohmann::json& member) {
  return text_field(member, "state") == "dataless";
}

// The column STATE: "active", "dead 5 s", "dead 5 s (dataless)".
inline std::string state_text(const nlohmann::json& member) {
  const std::string state = text_field(member, "state");
  std::string text = text_field(member, "liveness");
  if (text.empty() || text == "alive" || state == "out") return state.empty() ? "-" : state;
  const nlohmann::json since = member.value("since_s", nlohmann::json());
  if (since.is_number()) text += " " + seconds_text(since);
  return is_dataless(member) ? text + " (dataless)" : text;
}

// Returns a user's word as printable text, in quotes if it is empty or has a blank.
inline std::string word_text(std::string_view raw) {
  std::string text;
  for (const char c : printable(raw)) text += c == '"' ? "\\\"" : std::string(1, c);
  return text.empty() || text.contains(' ') ? '"' + text + '"' : text;
}

// Of a member or an event: role=web note="two words"
inline std::string tags_text(const nlohmann::json& member) {
  std::string text;
  const nlohmann::json tags = member.value("tags", nlohmann::json());
  for (const auto& tag : tags.items()) {
    if (!tag.value().is_string()) continue;
    text += (text.empty() ? "" : " ") + word_text(tag.key()) + "=" +
            word_text(tag.value().get<std::string>());
  }
  return text;
}

// The columns ~BYTES and EPOCH. A member that has not answered has neither.
inline std::string stored_bytes_text(const nlohmann::json& member) {
  const nlohmann::json bytes = member.value("bytes", nlohmann::json());
  return bytes.is_number() ? bytes_text(bytes) : "-";
}
inline std::string epoch_text(const nlohmann::json& member) {
  const nlohmann::json epoch = member.value("epoch", nlohmann::json());
  return epoch.is_number() && epoch != nlohmann::json(0) ? epoch.dump() : "-";
}

// "balanced, 4096 partitions, replication 3"
inline std::string placement_text(const std::string& policy, uint64_t partitions,
                                  uint64_t replication) {
  return policy + ", " + counted(partitions, "partition") + ", replication " +
         std::to_string(replication);
}

// What follows it where the members are too few: "; 4096 copies need another member".
inline std::string shortfall_text(uint64_t copies) {
  return copies == 0 ? "" : "; " + counted(copies, "copy needs", "copies need") + " another member";
}

// The problem first: "n4 is down (reported by n1, n2)".
inline std::string alarm_text(std::string_view problem, std::string_view reporters) {
  return std::string(problem) +
         (reporters.empty() ? "" : " (reported by " + std::string(reporters) + ")");
}

// The same for one of the `alarms` of a status, which is "n1, n2: n4 is down".
inline std::string alarm_text(const nlohmann::json& alarm) {
  if (!alarm.is_string()) return alarm.dump();
  const std::string_view told = alarm.get_ref<const std::string&>();
  const size_t colon = told.find(": ");
  if (colon == std::string_view::npos) return std::string(told);
  return alarm_text(told.substr(colon + 2), told.substr(0, colon));
}

}  // namespace torc::ctl
