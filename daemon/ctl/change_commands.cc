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

using OrderedJson = nlohmann::ordered_json;
using enum Table::Align;

std::expected<OrderedJson, std::string> ask(Client& client,
                                            const std::vector<std::string>& command) {
  const std::vector<std::string_view> arguments(command.begin(), command.end());
  const auto reply = client.run(arguments);
  if (!reply) return std::unexpected(reply.error());
  OrderedJson json = OrderedJson::parse(text_of(**reply), nullptr, false);
  if (!json.is_object()) return std::unexpected("the daemon's answer is not the JSON expected");
  return json;
}

std::expected<OrderedJson, std::string> ask_plan(Client& client,
                                                 const std::vector<std::string>& words) {
  std::vector<std::string> command = {"TORC.PLAN"};
  command.insert(command.end(), words.begin(), words.end());
  return ask(client, command);
}

std::string shown_value(const OrderedJson& value) {
  if (value == "") return "-";
  return value.is_null() ? "?" : value.is_string() ? value.get<std::string>() : value.dump();
}

// "before -> after", or one value if they are equal; "-" where the member is missing.
std::string turn(const OrderedJson& member, const char* field) {
  const auto side = [&](const char* name) {
    return member.value(name, OrderedJson()).is_null()
               ? "-"
               : shown_value(member[name].value(field, OrderedJson()));
  };
  const std::string before = side("before");
  const std::string after = side("after");
  return before == after ? before : before + " -> " + after;
}

std::string turn(const OrderedJson& plan, const char* field, const char* unit) {
  const std::string before = shown_value(plan.at("before").value(field, OrderedJson()));
  const std::string after = shown_value(plan.at("after").value(field, OrderedJson()));
  return (before == after ? before : before + " -> " + after) + unit;
}

std::string plan_text(const OrderedJson& plan) {
  Table table({{"NAME"},
               {"WEIGHT"},
               {"RACK"},
               {"PARTITIONS"},
               {"COPIES IN", kRight},
               {"COPIES OUT", kRight},
               {"~BYTES IN", kRight},
               {"~BYTES OUT", kRight}});
  for (const OrderedJson& member : plan.value("members", OrderedJson::array())) {
    table.add({shown_value(member.value("name", OrderedJson())), turn(member, "weight"),
               turn(member, "rack"), turn(member, "partitions"),
               shown_value(member.value("partitions_in", OrderedJson())),
               shown_value(member.value("partitions_out", OrderedJson())),
               bytes_text(member.value("bytes_in", OrderedJson())),
               bytes_text(member.value("bytes_out", OrderedJson()))});
  }
  const OrderedJson id = plan.value("plan", OrderedJson());
  std::string out = "plan         " + (id.is_null() ? "none" : shown_value(id)) + "\n";
  out += "change       " + shown_value(plan.value("change", OrderedJson())) + "\n";
  out += "from epoch   " + shown_value(plan.value("epoch", OrderedJson())) + "\n";
  out += "replication  " + turn(plan, "replication", "") + "\n";
  out +=
      "to move      " + shown_value(plan.value("moved", OrderedJson())) + " copies of partitions\n";
  out +=
      "time         " + seconds_text(plan.value("eta_s", OrderedJson())) + " at the present rate\n";
  out += "balance      the fullest member has " + turn(plan, "max_over_share", " times its share") +
         "\n";
  if (turn(plan, "rack_violations", "") != "0") {
    out +=
        "racks        " +
        turn(plan, "rack_violations", " violations: partitions with too many copies in one rack") +
        "\n";
  }
  if (turn(plan, "shortfall", "") != "0")
    out += "copies       " + turn(plan, "shortfall", " need another member") + "\n";
  const OrderedJson warning = plan.value("warning", OrderedJson());
  if (!warning.is_null()) out += "WARNING      " + shown_value(warning) + "\n";
  out += "\n";
  return out + table.to_string();
}

// Empty when the plan can be committed.
std::string refusal_of(const OrderedJson& plan) {
  const OrderedJson refused = plan.value("refused", OrderedJson());
  return refused.is_null() ? "" : shown_value(refused);
}

// A refused change that would move nothing leaves nothing to be shown but the refusal.
bool says_something(const OrderedJson& plan) {
  return refusal_of(plan).empty() || plan.value("moved", OrderedJson()) != OrderedJson(0);
}

std::string read_line() {
  std::string line;
  std::getline(std::cin, line);
  return line;
}

// Commits a plan and prints the outcome.
Outcome finish(Client& client, const OrderedJson& plan, bool json) {
  const auto done = ask(client, {"TORC.COMMIT", shown_value(plan.value("plan", OrderedJson()))});
  if (!done) return std::unexpected(done.error());
  const OrderedJson moving = done->value("partitions_moving", OrderedJson());
  const bool moves = moving.is_number() && moving != OrderedJson(0);
  if (json) {
    print(done->dump(2) + "\n");
  } else {
    print((moves ? "agreed: " : "done: ") + shown_value(done->value("change", OrderedJson())) +
          ", in epoch " + shown_value(done->value("epoch", OrderedJson())) + "\n");
  }
  if (moves && !json) {
    print("the data of " + shown_value(moving) +
          " partitions is moving to its new owners: torc migration --watch\n");
  }
  const OrderedJson warning = plan.value("warning", OrderedJson());
  if (!warning.is_null()) print("WARNING: " + shown_value(warning) + "\n", stderr);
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
  if (!json) print("\ncommit it with: torc commit " + shown_value(shown->at("plan")) + "\n");
  return {};
}

Outcome commit(Client& client, const std::string& plan_id, bool json) {
  return finish(client, OrderedJson{{"plan", plan_id}}, json);
}

Outcome abort_change(Client& client, bool json) {
  const auto done = ask(client, {"TORC.ABORT"});
  if (!done) return std::unexpected(done.error());
  if (json) {
    print(done->dump(2) + "\n");
    return {};
  }
  print("aborted in epoch " + shown_value(done->value("epoch", OrderedJson())) + "\n");
  const OrderedJson back = done->value("back", OrderedJson());
  const std::string advice =
      !done->value("has_majority", true)
          ? "no majority of the members runs now. Start one, or if they are lost for good: torc "
          : "this gives every member its share again: torc plan ";
  print(back.is_null() ? "no partition had moved\n"
                       : shown_value(done->value("partitions_moved", OrderedJson())) +
                             " partitions had moved and stay with their new owners; " + advice +
                             shown_value(back) + "\n");
  return {};
}

Outcome accept_loss(Client& client, const std::string& name, bool json) {
  const auto done = ask(client, {"TORC.ACCEPTLOSS", name});
  if (!done) return std::unexpected(done.error());
  print(json ? done->dump(2) + "\n"
             : name +
                   " goes on with what is left on its disk and what other owners can give it; "
                   "its log records the loss\n");
  return {};
}

Outcome change(Client& client, const std::vector<std::string>& words, const ChangeFlags& flags) {
  const auto shown = ask_plan(client, words);
  if (!shown) return std::unexpected(shown.error());
  if (std::string refusal = refusal_of(*shown); !refusal.empty()) return std::unexpected(refusal);
  print(plan_text(*shown), flags.json ? stderr : stdout);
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
