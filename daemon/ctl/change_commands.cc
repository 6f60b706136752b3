#include "daemon/ctl/change_commands.h"

#include <cstdio>
#include <iostream>
#include <nlohmann/json.hpp>
#include <string_view>
#include <utility>

#include "daemon/ctl/files.h"
#include "daemon/ctl/migration_text.h"
#include "daemon/ctl/table.h"

namespace torc::ctl {
namespace {

using Json = nlohmann::ordered_json;
using enum Table::Align;

std::expected<Json, std::string> ask(Client& client, const std::vector<std::string>& command) {
  const std::vector<std::string_view> arguments(command.begin(), command.end());
  const auto reply = client.run(arguments);
  if (!reply) return std::unexpected(reply.error());
  Json json = Json::parse(text_of(**reply), nullptr, false);
  if (!json.is_object()) return std::unexpected("the daemon's answer is not the JSON expected");
  return json;
}

std::expected<Json, std::string> ask_plan(Client& client, const std::vector<std::string>& words) {
  std::vector<std::string> command = {"TORC.PLAN"};
  command.insert(command.end(), words.begin(), words.end());
  return ask(client, command);
}

std::string text(const Json& value) {
  return value.is_null() ? "?" : value.is_string() ? value.get<std::string>() : value.dump();
}

// "before -> after", or one value if they are equal; "-" where the member is missing.
std::string turn(const Json& member, const char* field) {
  const auto side = [&](const char* name) {
    return member.value(name, Json()).is_null() ? "-" : text(member[name].value(field, Json()));
  };
  const std::string before = side("before");
  const std::string after = side("after");
  return before == after ? before : before + " -> " + after;
}

std::string turn(const Json& plan, const char* field, const char* unit) {
  const std::string before = text(plan.at("before").value(field, Json()));
  const std::string after = text(plan.at("after").value(field, Json()));
  return (before == after ? before : before + " -> " + after) + unit;
}

std::string plan_text(const Json& plan) {
  Table table({{"NAME"},
               {"WEIGHT"},
               {"RACK"},
               {"PARTITIONS"},
               {"IN", kRight},
               {"OUT", kRight},
               {"~BYTES IN", kRight},
               {"~BYTES OUT", kRight}});
  for (const Json& member : plan.value("members", Json::array())) {
    table.add({text(member.value("name", Json())), turn(member, "weight"), turn(member, "rack"),
               turn(member, "partitions"), text(member.value("partitions_in", Json())),
               text(member.value("partitions_out", Json())),
               bytes_text(member.value("bytes_in", Json())),
               bytes_text(member.value("bytes_out", Json()))});
  }
  const Json id = plan.value("plan", Json());
  std::string out = "plan         " + (id.is_null() ? "none" : text(id)) + "\n";
  out += "change       " + text(plan.value("change", Json())) + "\n";
  out += "from epoch   " + text(plan.value("epoch", Json())) + "\n";
  out += "replication  " + turn(plan, "replication", "") + "\n";
  out += "moved        " + text(plan.value("moved", Json())) + " copies of partitions\n";
  out += "time         " + seconds_text(plan.value("eta_s", Json())) + " at the present rate\n";
  out += "fullest      " + turn(plan, "max_over_share", " times its share") + "\n";
  out +=
      "racks        " + turn(plan, "rack_violations", " partitions against the rack rule") + "\n";
  out += "shortfall    " + turn(plan, "shortfall", " copies") + "\n";
  const Json warning = plan.value("warning", Json());
  if (!warning.is_null()) out += "WARNING      " + text(warning) + "\n";
  out += "\n";
  return out + table.to_string();
}

// Empty when the plan can be committed.
std::string refusal_of(const Json& plan) {
  const Json refused = plan.value("refused", Json());
  return refused.is_null() ? "" : text(refused);
}

// A refused change that would move nothing leaves nothing to be shown but the refusal.
bool says_something(const Json& plan) {
  return refusal_of(plan).empty() || plan.value("moved", Json()) != Json(0);
}

std::string read_line() {
  std::string line;
  std::getline(std::cin, line);
  return line;
}

// Commits a plan and prints the outcome.
Outcome finish(Client& client, const Json& plan, bool json) {
  const auto done = ask(client, {"TORC.COMMIT", text(plan.value("plan", Json()))});
  if (!done) return std::unexpected(done.error());
  const Json moving = done->value("partitions_moving", Json());
  const bool moves = moving.is_number() && moving != Json(0);
  if (json) {
    print(done->dump(2) + "\n");
  } else {
    print((moves ? "agreed: " : "done: ") + text(done->value("change", Json())) + ", in epoch " +
          text(done->value("epoch", Json())) + "\n");
  }
  if (moves && !json) {
    print("the data of " + text(moving) +
          " partitions is moving to its new owners: torc migration --watch\n");
  }
  const Json warning = plan.value("warning", Json());
  if (!warning.is_null()) print("WARNING: " + text(warning) + "\n", stderr);
  return {};
}

}  // namespace

Outcome plan(Client& client, const std::vector<std::string>& words, bool json) {
  const auto shown = ask_plan(client, words);
  if (!shown) return std::unexpected(shown.error());
  if (json || says_something(*shown)) print(json ? shown->dump(2) + "\n" : plan_text(*shown));
  if (std::string refusal = refusal_of(*shown); !refusal.empty()) {
    return std::unexpected("this cannot be committed: " + refusal);
  }
  if (!json) print("\ncommit it with: torc commit " + text(shown->at("plan")) + "\n");
  return {};
}

Outcome commit(Client& client, const std::string& plan_id, bool json) {
  return finish(client, Json{{"plan", plan_id}}, json);
}

Outcome abort_change(Client& client, bool json) {
  const auto done = ask(client, {"TORC.ABORT"});
  if (!done) return std::unexpected(done.error());
  if (json) {
    print(done->dump(2) + "\n");
    return {};
  }
  print("aborted in epoch " + text(done->value("epoch", Json())) + "\n");
  const Json back = done->value("back", Json());
  // Older daemons do not tell, and only the plan shows it.
  const std::string advice =
      !done->value("has_majority", !text(back).ends_with(" --force"))
          ? "no majority of the members runs now. Start one, or if they are lost for good: torc "
          : "this gives every member its share again: torc plan ";
  print(back.is_null() ? "no partition had moved\n"
                       : text(done->value("partitions_moved", Json())) +
                             " partitions had moved and stay with their new owners; " + advice +
                             text(back) + "\n");
  return {};
}

Outcome accept_loss(Client& client, const std::string& name, bool json) {
  const auto done = ask(client, {"TORC.ACCEPTLOSS", name});
  if (!done) return std::unexpected(done.error());
  print(json ? done->dump(2) + "\n"
             : name +
                   " goes on with what is left on its disk; "
                   "its log records the loss\n");
  return {};
}

Outcome change(Client& client, const std::vector<std::string>& words, const ChangeFlags& flags) {
  const auto shown = ask_plan(client, words);
  if (!shown) return std::unexpected(shown.error());
  if (says_something(*shown)) print(plan_text(*shown), flags.json ? stderr : stdout);
  if (std::string refusal = refusal_of(*shown); !refusal.empty()) return std::unexpected(refusal);
  if (!flags.yes) {
    std::fflush(stdout);
    print("\ncommit this? [y/N] ", stderr);
    const std::string answer = read_line();
    if (answer != "y" && answer != "yes") {
      return std::unexpected("not committed (--yes commits without asking)");
    }
  }
  return finish(client, *shown, flags.json);
}

}  // namespace torc::ctl
