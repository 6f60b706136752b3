#include "daemon/ctl/offline_commands.h"

#include "daemon/ctl/commands.h"
#include "daemon/password.h"

namespace torc::ctl {
namespace {

void add_compare_options(CLI::App& compare, PlacementFlags& flags, ComparisonOutput& output) {
  const auto option = [&](const char* name, const char* type, std::string& text, const char* help) {
    compare.add_option(name, text, help)->type_name(type);
  };
  option("--policies", "POLICY,...", flags.policies,
         "some of modulo, jump, maglev, token-ring, rendezvous, balanced, bounded-token-ring, "
         "bounded-rendezvous, grouped [all]");
  option("--nodes", "N", flags.nodes, "number of members, named n1, n2, ... [10]");
  option("--names", "NAME,...", flags.names, "names of the members");
  option("--weights", "N,...", flags.weights, "weights of the members in order, added ones last");
  option("--racks", "RACK,...", flags.racks, "racks in the same order; a short list is repeated");
  option("--replication", "N", flags.replication, "copies of each key [3; with --keys 1]");
  option("--partitions", "N", flags.partitions, "number of partitions, a power of two [4096]");
  option("--vnodes", "N", flags.vnodes, "tokens per unit of weight [128]");
  option("--hash", "HASH", flags.hash, "hash of keys and tokens: xxh3, md5, fnv1a32 or crc32");
  option("--keys", "N", flags.keys, "place this many keys, key0, key1, ..., instead of partitions");
  option("--add", "N|NAME,...", flags.add, "add these members, or so many");
  option("--remove", "N|NAME,...", flags.remove, "remove these members, or the last N");
  option("--reweight", "NAME=N", flags.reweight, "change a member's weight");
  option("--replace", "OLD=NEW", flags.replace, "replace a member");
  option("--svg", "FILE", output.svg_file, "draw the rings to this file");
  option("--save", "FILE", output.table_file, "save the table after the change; needs one policy");
}

PlacementResult result_of(const Outcome& outcome) {
  if (outcome) return {};
  return std::unexpected(PlacementFailure{outcome.error(), false});
}

}  // namespace

OfflineCommands::OfflineCommands(CLI::App& app, const bool& json) {
  add_placement(app, json);
  add_user(app);
  add_salvage(app);
}

void OfflineCommands::add_placement(CLI::App& app, const bool& json) {
  CLI::App* placement =
      app.add_subcommand("placement", "compare placement policies, or check a saved table");
  placement->require_subcommand(1);
  CLI::App* compare =
      placement->add_subcommand("compare", "compare policies on a set of members and a change");
  add_compare_options(*compare, flags_, output_);
  compare->callback([this, &json] {
    output_.json = json;
    run_ = [this] { return compare_placement(flags_, output_); };
  });
  CLI::App* check = placement->add_subcommand("check", "check a saved table");
  check->add_option("--file", path_, "the table as JSON; - reads standard input")
      ->type_name("FILE")
      ->required();
  check->callback([this, &json] { run_ = [this, json] { return check_placement(path_, json); }; });
}

void OfflineCommands::add_user(CLI::App& app) {
  CLI::App* user = app.add_subcommand(
      "user",
      "print a line for the file of `torcd --users`; the password is read from standard input");
  user->add_option("NAME", user_.name, "the user's name")->required();
  user->add_option("--rights", user_.rights,
                   "some of read, write, admin, and flush or -flush [read,write]")
      ->type_name("RIGHT")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(CLI::IsMember(std::vector<std::string>(kUserRights.begin(), kUserRights.end()))
                  .description(""));
  user->add_option("--keys", user_.keys, "the keys that the user may use, like app:* [*]")
      ->type_name("PATTERN")
      ->allow_extra_args(false);
  user->add_option("--add-password", user_.file,
                   "print the user of this file, with a second password")
      ->type_name("FILE")
      ->excludes("--rights", "--keys");
  user->callback([this] { run_ = [this] { return result_of(make_user(user_)); }; });
}

void OfflineCommands::add_salvage(CLI::App& app) {
  CLI::App* salvage =
      app.add_subcommand("salvage", "like `export`, from a store on which no daemon starts");
  salvage->add_option("DIRECTORY", path_, "a copy of the data directory")
      ->type_name("PATH")
      ->required();
  salvage->add_flag(
      "--ignore-lead", ignores_lead_,
      "keep expiry times as stored; use it if the clocks were behind when the daemon stopped");
  salvage->callback(
      [this] { run_ = [this] { return result_of(salvage_keys(path_, ignores_lead_)); }; });
}

}  // namespace torc::ctl
