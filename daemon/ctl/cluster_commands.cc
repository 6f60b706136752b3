#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "daemon/ctl/cluster_status.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/counted.h"
#include "daemon/ctl/files.h"
#include "daemon/ctl/migration_text.h"
#include "daemon/ctl/table.h"
#include "daemon/ctl/terminal.h"
#include "daemon/ctl/wording.h"

namespace torc::ctl {
namespace {

using Json = nlohmann::json;
using enum Table::Align;

// A field as text; "-" if it is empty.
std::string cell(const Json& object, const char* field) {
  const auto found = object.find(field);
  if (found == object.end() || found->is_null()) return "-";
  if (found->is_string()) {
    const std::string& text = found->get_ref<const std::string&>();
    return text.empty() ? "-" : text;
  }
  return found->dump();
}

// A field of a member's row.
std::string member_cell(const Json& member, const std::string& field) {
  if (field == "state") return state_text(member);
  if (field == "epoch") return epoch_text(member);
  if (field == "bytes") return stored_bytes_text(member);
  if (field == "tags") return tags_text(member).empty() ? "-" : tags_text(member);
  const Json value = member.value(field, Json());
  return field == "since_s" && value.is_number() ? seconds_text(value)
                                                 : cell(member, field.c_str());
}

struct Field {
  const char* name;
  const char* heading;
  Table::Align align = kLeft;
  bool only_verbose = false;  // without these the table fits a terminal
};

std::string member_table(const Json& status, std::vector<Field> fields, bool verbose) {
  std::erase_if(fields, [&](const Field& field) { return field.only_verbose && !verbose; });
  std::vector<Table::Column> columns;
  for (const Field& field : fields) columns.push_back({field.heading, field.align});
  Table table(std::move(columns));
  for (const Json& member : status["members"]) {
    std::vector<std::string> cells;
    for (const Field& field : fields) cells.push_back(member_cell(member, field.name));
    table.add(std::move(cells));
  }
  return table.to_string();
}

const std::vector<Field> kHoldings = {{"name", "NAME"},
                                      {"state", "STATE"},
                                      {"client", "CLIENT"},
                                      {"peer", "PEER", kLeft, true},
                                      {"weight", "WEIGHT", kRight},
                                      {"rack", "RACK"},
                                      {"partitions", "PARTITIONS", kRight},
                                      {"keys", "~KEYS", kRight},
                                      {"bytes", "~BYTES", kRight},
                                      {"epoch", "EPOCH", kRight},
                                      {"digest", "DIGEST", kLeft, true},
                                      {"id", "ID", kLeft, true}};

// Who is alive and how well, which program each runs, and which epoch it holds.
const std::vector<Field> kHealth = {{"name", "NAME"},
                                    {"state", "STATE"},
                                    {"since_s", "SINCE", kRight},
                                    {"incarnation", "INCARNATION", kRight, true},
                                    {"rtt_ms", "RTT MS", kRight},
                                    {"local_health", "LOCAL HEALTH", kRight, true},
                                    {"version", "VERSION"},
                                    {"epoch", "EPOCH", kRight},
                                    {"digest", "DIGEST", kLeft, true},
                                    {"client", "CLIENT"},
                                    {"peer", "PEER"},
                                    {"id", "ID", kLeft, true},
                                    {"tags", "TAGS"}};

bool passes(const Json& member, const MemberFilter& filter) {
  const Json tags = member.value("tags", Json());
  const auto has_tag = [&](const std::string& wanted) {
    const size_t equals = wanted.find('=');
    return text_field(tags, wanted.substr(0, equals).c_str()) == wanted.substr(equals + 1);
  };
  const auto has_status = [&](const std::string& word) {
    return word == text_field(member, "liveness") || word == text_field(member, "state");
  };
  return std::ranges::all_of(filter.tags, has_tag) &&
         (filter.statuses.empty() || std::ranges::any_of(filter.statuses, has_status));
}

// "no: n2 is dead; n3 is in epoch 4"
std::string settled_text(const Json& status) {
  if (status.value("settled", Json()) == Json(true)) return "yes";
  std::string reasons;
  for (const Json& reason : status.value("unsettled_because", Json::array())) {
    if (!reason.is_string()) continue;
    reasons += (reasons.empty() ? ": " : "; ") + reason.get<std::string>();
  }
  return "no" + reasons;
}

// Of the daemon that has answered.
std::string version_text(const Json& status) {
  for (const Json& member : status.value("members", Json::array())) {
    if (member.is_object() && cell(member, "name") == cell(status, "me"))
      return cell(member, "version");
  }
  return "unknown";
}

// "all available", "12 missing, but each key has enough others", "12 missing, 4096 more need
// another member"
std::string copies_text(const Json& status, bool is_moving) {
  const std::string missing = cell(status, "copies_missing");
  const std::string unplaced = cell(status, "shortfall");
  const std::string text = missing == "0" ? "all available" : missing + " missing";
  if (unplaced == "0") {
    const bool has_enough = missing != "0" && status.value("serves_all", Json()) == true;
    return has_enough ? text + ", but each key has enough others" : text;
  }
  return text + ", " + unplaced +
         (is_moving ? " more have no owner yet" : " more need another member");
}

// "up to date", "comparing 12 partitions in the background, 340 missed writes to repeat"
std::string repair_text(const Json& status) {
  const auto partitions = status.value("to_compare", uint64_t{0});
  const auto hints = status.value("hints", Json::object()).value("count", uint64_t{0});
  const Json waits = status.value("purge_waits_for", Json::array());
  std::string text = partitions > 0
                         ? "comparing " + counted(partitions, "partition") + " in the background"
                     : waits.empty() ? "up to date"
                                     : "not compared with " + names_in(waits);
  if (hints > 0) text += ", " + counted(hints, "missed write") + " to repeat";
  if (!waits.empty())
    text += "; deleted records are kept until " + names_in(waits) +
            (waits.size() == 1 ? " is" : " are") + " back or removed";
  return text;
}

// "a: 4 members, 2 votes; b: 1 member, 1 vote"; empty if no member names a rack.
std::string racks_text(const Json& status) {
  struct Rack {
    uint64_t members = 0;
    uint64_t votes = 0;
  };
  std::map<std::string, Rack> racks;
  for (const Json& member : status["members"]) {
    Rack& rack = racks[cell(member, "rack")];
    ++rack.members;
    rack.votes += member.value("voter", Json()) == true;
  }
  if (racks.size() == 1 && racks.contains("-")) return {};
  std::string text;
  for (const auto& [name, rack] : racks) {
    text += (text.empty() ? "" : "; ") + name + ": " + counted(rack.members, "member") + ", " +
            counted(rack.votes, "vote");
  }
  return text;
}

// Of the largest partitions, and then what follows from them.
std::vector<std::string> large_partition_lines(const Json& status) {
  constexpr size_t kLinesMax = 3;
  const Json all = status.value("large_partitions", Json());
  if (!all.is_array() || all.empty() || !std::ranges::all_of(all, &Json::is_object)) return {};
  std::vector<std::string> lines;
  bool has_slots = false;
  for (size_t i = 0; i < std::min(all.size(), kLinesMax); ++i) {
    const Json& large = all[i];
    const Json slots = large.value("slots", Json());
    has_slots = slots.is_array() && slots.size() == 2;
    lines.push_back("large      partition " + cell(large, "partition") +
                    (has_slots ? " (slots " + slots[0].dump() + "-" + slots[1].dump() + ")" : "") +
                    " takes " + bytes_text(large.value("bytes", Json())) + " on each of " +
                    names_in(large.value("owners", Json::array())) + "; a usual one takes " +
                    bytes_text(large.value("usual_bytes", Json())));
  }
  if (all.size() > kLinesMax)
    lines.push_back("           --json lists " + std::to_string(all.size() - kLinesMax) + " more");
  lines.push_back(std::string("           more members do not spread ") +
                  (has_slots ? "the keys of one hash tag, or one collection" : "one collection"));
  return lines;
}

// Two lines for each: what is wrong, and what to do.
std::vector<std::string> condition_lines(const Json& status) {
  std::vector<std::string> lines;
  for (const Json& condition : status.value("conditions", Json::array())) {
    const std::string subject = cell(condition, "subject");
    const std::string text = cell(condition, "text");
    const bool is_named = subject == "-" || text.starts_with(subject + " ");
    const char* const label =
        cell(condition, "severity") == "notice" ? "NOTICE     " : "ALARM      ";
    lines.push_back(label + alarm_text(text, is_named ? "" : subject) + " [" +
                    cell(condition, "id") + "]");
    lines.push_back("  next     " + cell(condition, "advice"));
  }
  return lines;
}

}  // namespace

Outcome status(Client& client, const Display& display) {
  const auto status = fetch_status(client);
  if (!status) return std::unexpected(status.error());
  if (display.json) {
    print_json(*status, /*as_ascii=*/true);
    return service_of(*status);
  }
  const bool is_moving = status->value("transition", Json()).is_object();
  const auto say = [](const std::string& line) { print(fit_to_terminal(line + "\n")); };
  say(cell(*status, "health"));
  say("cluster    " + cell(*status, "cluster_id"));
  say("epoch      " + cell(*status, "epoch") + " (digest " + cell(*status, "digest") + ")");
  say("placement  " + cell(*status, "policy") + ", " + cell(*status, "partitions") +
      " partitions, replication " + cell(*status, "replication"));
  if (const std::string racks = racks_text(*status); !racks.empty()) say("racks      " + racks);
  for (const std::string& line : large_partition_lines(*status)) say(line);
  say("service    " + cell(*status, "service"));
  say("copies     " + copies_text(*status, is_moving));
  say("repair     " + repair_text(*status));
  if (const Json age_s = status->value("backup_age_s", Json()); age_s.is_number())
    say("backup     " + seconds_text(age_s) + " old");
  say("settled    " + settled_text(*status));
  say("answered   by " + cell(*status, "me"));
  say("version    " + version_text(*status));
  if (is_moving) say("moving     " + migration_line(*status));
  const Json autopilot = status->value("autopilot", Json());
  if (autopilot.is_object() && autopilot.value("next", Json()).is_object())
    say("autopilot  " + cell(autopilot, "text"));
  for (const std::string& line : condition_lines(*status)) say(line);
  print("\n" + member_table(*status, kHoldings, display.verbose));
  return service_of(*status);
}

Outcome members(Client& client, const MemberFilter& filter, const Display& display) {
  auto status = fetch_status(client);
  if (!status) return std::unexpected(status.error());
  std::erase_if((*status)["members"].get_ref<Json::array_t&>(),
                [&](const Json& member) { return !passes(member, filter); });
  display.json ? print_json((*status)["members"], /*as_ascii=*/true)
               : print(member_table(*status, kHealth, display.verbose));
  return {};
}

Outcome tag(Client& client, const std::string& name, const std::vector<std::string>& changes,
            bool json) {
  std::vector<std::string_view> command = {"TORC.TAG", name};
  command.insert(command.end(), changes.begin(), changes.end());
  if (const auto done = client.run(command); !done) return std::unexpected(printable(done.error()));
  json ? print_json({{"ok", true}}) : print("OK\n");
  return {};
}

}  // namespace torc::ctl
