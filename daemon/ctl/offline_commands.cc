#include "daemon/ctl/offline_commands.h"

#include "daemon/ctl/commands.h"

namespace torc::ctl {
namespace {

void add_compare_options(CLI::App& compare, PlacementFlags& flags, ComparisonOutput& output) {
  const auto option = [&](const char* name, std::string& text, const char* help) {
    compare.add_option(name, text, help);
  };
  option("--policies", flags.policies,
         "all, or some of modulo,jump,maglev,token-ring,rendezvous,balanced,bounded-token-ring,"
         "bounded-rendezvous");
  option("--nodes", flags.nodes, "number of members, named n1, n2, ... (10)");
  option("--names", flags.names, "names of the members: a,b,c");
  option("--weights", flags.weights, "weights of the members in order, added ones last: 1,2,...");
  option("--racks", flags.racks, "racks in the same order: r1,r1,r2,...; a short list is repeated");
  option("--replication", flags.replication, "copies (3; with --keys 1)");
  option("--partitions", flags.partitions, "a power of two (4096)");
  option("--vnodes", flags.vnodes, "tokens per unit of weight (128)");
  option("--hash", flags.hash, "hash of keys and tokens: xxh3, md5, fnv1a32, crc32");
  option("--keys", flags.keys, "place this many keys, key0, key1, ..., instead of partitions");
  option("--add", flags.add, "names, or a number of members");
  option("--remove", flags.remove, "names, or a number of members, the last ones first");
  option("--reweight", flags.reweight, "NAME=WEIGHT");
  option("--replace", flags.replace, "OLD=NEW");
  option("--svg", output.svg_file, "draw the circles to this file");
  option("--save", output.table_file, "save the table after the change, of one policy");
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
  CLI::App* placement = app.add_subcommand("placement", "placement without a cluster");
  placement->require_subcommand(1);
  CLI::App* compare =
      placement->add_subcommand("compare", "compare policies on a set of members and a change");
  add_compare_options(*compare, flags_, output_);
  compare->callback([this, &json] {
    output_.json = json;
    run_ = [this] { return compare_placement(flags_, output_); };
  });
  CLI::App* check = placement->add_subcommand("check", "check a saved table");
  check->add_option("--file", path_, "the table as JSON; - reads standard input")->required();
  check->callback([this, &json] { run_ = [this, json] { return check_placement(path_, json); }; });
}

void OfflineCommands::add_user(CLI::App& app) {
  CLI::App* user = app.add_subcommand(
      "user",
      "print a line for the file of `torcd --users`; the password is read from standard input");
  user->add_option("NAME", user_.name)->required();
  user->add_option("--rights", user_.rights, "some of read,write,admin")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(CLI::IsMember({"read", "write", "admin"}))
      ->capture_default_str();
  user->add_option("--keys", user_.keys, "patterns of the keys, like app:*")
      ->allow_extra_args(false)
      ->capture_default_str();
  user->callback([this] { run_ = [this] { return result_of(make_user(user_)); }; });
}

void OfflineCommands::add_salvage(CLI::App& app) {
  CLI::App* salvage =
      app.add_subcommand("salvage", "like `export`, from a store on which no daemon starts");
  salvage->add_option("DIRECTORY", path_, "a copy of the store")->required();
  salvage->add_flag("--ignore-lead", ignores_lead_,
                    "keep the expiries as they are stored: the clocks were behind at the end");
  salvage->callback(
      [this] { run_ = [this] { return result_of(salvage_keys(path_, ignores_lead_)); }; });
}

}  // namespace torc::ctl
