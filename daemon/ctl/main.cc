// torc: the command-line tool of a torc cluster. Exit codes: 0 done, 1 refused or failed, 2 usage
// error.
#include <strings.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <csignal>
#include <cstdio>
#include <exception>
#include <expected>
#include <functional>
#include <span>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "daemon/ctl/change_commands.h"
#include "daemon/ctl/client.h"
#include "daemon/ctl/client_config.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/database_command.h"
#include "daemon/ctl/files.h"
#include "daemon/ctl/help.h"
#include "daemon/ctl/offline_commands.h"
#include "daemon/ctl/plan_words.h"
#include "daemon/ctl/terminal.h"
#include "daemon/ctl/upgrade_command.h"
#include "daemon/input/nearest.h"
#include "daemon/input/number.h"
#include "daemon/input/quantity.h"
#include "daemon/input/text.h"
#include "daemon/version.h"

namespace {

using namespace torc::ctl;

constexpr int kRefused = 1;
constexpr int kUsage = 2;
constexpr const char* kDefaultAddress = "127.0.0.1:7001";

int fail(const std::string& why, int code) {
  std::fprintf(stderr, "torc: %s\n", why.c_str());
  return code;
}

// The exit code of a command that went well, unless its output is lost.
int succeed() {
  const Outcome written = flush_output();
  return written ? 0 : fail(written.error(), kRefused);
}

// CLI11 takes an empty text for no number, wraps a large one, and its words name the largest
// double.
auto at_least(uint32_t least) {
  return [least](const std::string& text) {
    const bool fits = torc::input::to_number<uint32_t>(text) >= least;
    return fits ? ""
                : "a number " + (least == 0 ? "" : "above " + std::to_string(least - 1) + " and ") +
                      "below 2^32 is needed";
  };
}

CLI::Option* add_rate_option(CLI::App& command, std::optional<uint64_t>& rate,
                             const std::string& help, const char* refusal_of_zero) {
  const auto take = [&rate, refusal_of_zero](const std::string& text) {
    const auto parsed = torc::input::parse_rate(text, torc::input::kByte);
    if (!parsed) throw CLI::ValidationError("--rate", parsed.error());
    if (*parsed == 0) throw CLI::ValidationError("--rate", refusal_of_zero);
    rate = *parsed;
  };
  return command.add_option_function<std::string>("--rate", take, help + ", like 50MB/s")
      ->type_name("RATE");
}

// The arguments of the commands that change the topology.
struct ChangeArguments {
  std::vector<std::string> typed;  // after `plan`
  std::vector<std::string> words;  // of TORC.PLAN
  std::vector<std::string> names;
  std::string name;
  std::string value;
  bool force = false;
  ChangeFlags flags;
  MigrationFlags migration;
  AutopilotFlags autopilot;
  DatabaseFlags database;
  std::optional<uint32_t> partition;
};

using AddCommand = std::function<CLI::App*(const char* name, const char* help,
                                           std::function<Outcome(Client&)> action)>;

void add_change_commands(const AddCommand& command, ChangeArguments& given, const bool& json) {
  const auto change_to = [&given, &json](Client& client, const std::vector<std::string>& words) {
    given.flags.json = json;
    return change(client, words, given.flags);
  };
  const auto add_yes = [&given](CLI::App* sub) {
    sub->add_flag("-y,--yes", given.flags.yes, "commit without asking");
  };

  CLI::App* planning =
      command("plan", "show what a change would move, and store the plan for `commit`",
              [&given, &json](Client& client) { return plan(client, given.words, json); });
  planning
      ->add_option("CHANGE", given.typed,
                   "one or more of: leave NAME, remove NAME, reweight NAME=W, rack NAME=R, "
                   "replication N, rebalance")
      ->type_name("WORD")
      ->required();
  planning->parse_complete_callback([&given] {
    auto words = plan_words(given.typed);
    if (!words) throw CLI::ValidationError("plan", words.error());
    given.words = *std::move(words);
  });

  command("commit", "commit a planned change",
          [&given, &json](Client& client) { return commit(client, given.name, json); })
      ->add_option("PLAN", given.name, "as `torc plan` has printed it")
      ->type_name("ID")
      ->required();
  command("abort", "stop moving data; what has not moved stays where it is",
          [&json](Client& client) { return abort_change(client, json); })
      ->add_flag("-y,--yes", given.flags.yes, "has no effect: abort never asks");

  command("accept-loss", "give up what a member's disk has lost or cannot read",
          [&given, &json](Client& client) { return accept_loss(client, given.name, json); })
      ->add_option("NAME", given.name, "the member with the damaged disk")
      ->type_name("MEMBER")
      ->required();

  CLI::App* moving =
      command("migration", "show, throttle or pause the moving of data",
              [&given, &json](Client& client) { return migration(client, given.migration, json); });
  moving->add_flag("-w,--watch", given.migration.watch, "show it until nothing moves any more");
  add_rate_option(*moving, given.migration.rate, "limit each stream in the cluster to this rate",
                  "a rate is above 0; --pause stops the moving of data");
  CLI::Option* pause =
      moving->add_flag("--pause", given.migration.pause, "stop moving data until --resume");
  moving->add_flag("--resume", given.migration.resume, "end a pause")->excludes(pause);

  CLI::App* piloting =
      command("autopilot", "show or set when the copies of a dead member are rebuilt on the others",
              [&given, &json](Client& client) { return autopilot(client, given.autopilot, json); });
  const auto is_duration = [](const std::string& text) {
    const auto time = torc::input::parse_duration(text, std::chrono::seconds(1));
    return time ? "" : time.error();
  };
  piloting
      ->add_option("--out-after", given.autopilot.out_after,
                   "mark a member out, and rebuild its copies, after this long down, like 15m")
      ->type_name("DURATION|never")
      ->check([is_duration](const std::string& text) {
        return strcasecmp(text.c_str(), "never") == 0 ? "" : is_duration(text);
      });
  CLI::Option* hold = piloting
                          ->add_option("--hold", given.autopilot.hold,
                                       "mark no member out or in for this long, like 2h")
                          ->type_name("DURATION")
                          ->check(is_duration);
  piloting->add_flag("--resume", given.autopilot.resume, "end a hold")->excludes(hold);

  CLI::App* limiting =
      command("database", "show the sizes of the databases, or set the limit of one",
              [&given, &json](Client& client) { return database(client, given.database, json); });
  CLI::Option* number = limiting->add_option("N", given.database.number, "only this database")
                            ->type_name("NUMBER")
                            ->check(CLI::Range(0, 15));
  CLI::Option* max_size =
      limiting
          ->add_option("--max-size", given.database.max_size,
                       "limit one copy of its keys and values to this size, like 100MB")
          ->type_name("SIZE|none")
          ->needs(number)
          ->check([](const std::string& text) {
            const auto size = torc::input::parse_size(text, torc::input::kByte);
            return size || strcasecmp(text.c_str(), "none") == 0 ? "" : size.error();
          });
  limiting
      ->add_flag("--evict", given.database.evicts,
                 "at the limit, delete the least recently used keys instead of refusing writes")
      ->needs(max_size);

  command("repair", "compare all copies now, and wait until they are equal",
          [&given, &json](Client& client) { return repair(client, given.partition, json); })
      ->add_option("--partition", given.partition,
                   "only this partition; it also waits for other comparisons that are due")
      ->type_name("N")
      ->check(at_least(0));

  CLI::App* leave = command(
      "leave", "move a live member's data to the others, then remove it",
      [&given, change_to](Client& client) { return change_to(client, {"LEAVE", given.name}); });
  leave->add_option("NAME", given.name, "the member that leaves")->type_name("MEMBER")->required();
  add_yes(leave);

  CLI::App* removing = command("remove", "remove dead members from the cluster",
                               [&given, change_to](Client& client) {
                                 std::vector<std::string> words;
                                 for (const std::string& name : given.names)
                                   words.insert(words.end(), {"REMOVE", name});
                                 if (given.force) words.push_back("FORCE");
                                 return change_to(client, words);
                               });
  removing->add_option("NAME", given.names, "the dead members")->type_name("MEMBER")->required();
  removing->add_flag("--force", given.force,
                     "go on without a majority: the named members are lost for good");
  add_yes(removing);

  CLI::App* reweight =
      command("reweight", "change a member's share of the data, relative to the others",
              [&given, change_to](Client& client) {
                return change_to(client, {"REWEIGHT", given.name, given.value});
              });
  reweight->add_option("NAME", given.name, "the member to change")->type_name("MEMBER")->required();
  reweight
      ->add_option("WEIGHT", given.value,
                   "its new weight; with 0 it stays a member and owns nothing")
      ->type_name("N")
      ->required();
  add_yes(reweight);

  CLI::App* rack = command("rack", "change a member's rack", [&given, change_to](Client& client) {
    return change_to(client, {"RACK", given.name, given.value});
  });
  rack->add_option("NAME", given.name, "the member to change")->type_name("MEMBER")->required();
  rack->add_option("RACK", given.value, "its new rack")->required();
  add_yes(rack);

  CLI::App* replication = command("replication", "change the number of copies of each key",
                                  [&given, change_to](Client& client) {
                                    return change_to(client, {"REPLICATION", given.value});
                                  });
  replication->add_option("COPIES", given.value, "the new number of copies")
      ->type_name("N")
      ->required();
  add_yes(replication);

  add_yes(command("rebalance", "give every member its share again, as after an abort",
                  [change_to](Client& client) { return change_to(client, {"REBALANCE"}); }));
}

struct MemberArguments {
  MemberFilter filter;
  std::string handler;
  std::string name;
  std::vector<std::string> tags;
};

std::string check_tag(const std::string& text) {
  const bool is_pair = text.contains('=') && !text.starts_with('=');
  return is_pair ? "" : "'" + printable(text) + "' is not KEY=VALUE";
}

std::string check_status(const std::string& word) {
  const std::vector<std::string> known = {"alive",  "suspect", "dead", "left",    "joining",
                                          "active", "leaving", "out",  "dataless"};
  if (std::ranges::count(known, word) > 0) return "";
  return "'" + printable(word) +
         "' is neither a liveness (alive, suspect, dead, left) nor a state (joining, active, "
         "leaving, out, dataless)" +
         torc::input::did_you_mean(word, known);
}

void add_member_commands(const AddCommand& command, MemberArguments& given, const bool& json,
                         const bool& verbose) {
  CLI::App* listing = command("members", "list the members with their states, versions and tags",
                              [&given, &json, &verbose](Client& client) {
                                return members(client, given.filter, {json, verbose});
                              });
  listing
      ->add_option("--tag", given.filter.tags,
                   "only members with this tag, or with KEY= those without; all must match")
      ->type_name("KEY=VALUE")
      ->allow_extra_args(false)
      ->check(check_tag);
  listing
      ->add_option("--status", given.filter.statuses,
                   "only members that are alive, suspect, dead, left, joining, active, leaving, "
                   "out or dataless; one must match")
      ->type_name("WORD")
      ->allow_extra_args(false)
      ->check(check_status);

  command("watch", "print the members, and then each change as it happens",
          [&given, &json](Client& client) { return watch_members(client, {json, given.handler}); })
      ->add_option("--exec", given.handler,
                   "run this shell command for each line, one at a time, with the line as JSON on "
                   "standard input")
      ->type_name("COMMAND")
      ->check([](const std::string& text) { return text.empty() ? "the command is empty" : ""; });

  CLI::App* tagging = command(
      "tag", "set or remove tags of a member",
      [&given, &json](Client& client) { return tag(client, given.name, given.tags, json); });
  tagging->add_option("NAME", given.name, "the member to change")->type_name("MEMBER")->required();
  tagging->add_option("TAG", given.tags, "the tags to set; KEY= removes one")
      ->type_name("KEY=VALUE")
      ->check(check_tag)
      ->required();
}

void add_credentials(CLI::App& app, Credentials& credentials, std::string& password_file) {
  TlsOptions& tls = credentials.tls;
  app.add_flag("--tls", tls.on, "use TLS; --tls-ca implies it")->envname("TORC_TLS");
  app.add_option("--tls-ca", tls.authorities,
                 "CA certificates to verify the daemons with [the system's]")
      ->envname("TORC_TLS_CA");
  CLI::Option* certificate = app.add_option("--tls-cert", tls.certificate,
                                            "client certificate, if the daemons ask for one")
                                 ->envname("TORC_TLS_CERT");
  CLI::Option* key =
      app.add_option("--tls-key", tls.key, "private key of --tls-cert")->envname("TORC_TLS_KEY");
  certificate->needs(key);
  key->needs(certificate);
  app.add_option("--user", credentials.user, "the user to log in as [default]")
      ->envname("TORC_USER");
  app.add_option("--password-file", password_file,
                 "read the password from this file, not from TORC_PASSWORD");
}

// What the address says goes before flags and the environment, but it never turns TLS off.
Outcome add_login(const UrlLogin& login, Credentials& credentials) {
  credentials.tls.on = credentials.tls.on || login.tls;
  if (!login.user.empty() || !login.password.empty()) credentials.user = login.user;
  if (!login.password.empty()) credentials.password = login.password;
  if (!login.user.empty() && credentials.password.empty()) {
    return std::unexpected(
        "the user in the address needs a password: redis://USER:PASSWORD@HOST, or "
        "redis://:PASSWORD@HOST for the default user");
  }
  if (!login.database) return {};
  if (credentials.database.value_or(*login.database) != *login.database) {
    return std::unexpected("--db and the address name different databases");
  }
  credentials.database = login.database;
  return {};
}

struct ImportArguments {
  ImportOptions options;
  CopyOptions copy;
  std::string from;
  std::string password_file;
};

// The credentials for the cluster never go to the source.
Outcome find_source(ImportArguments& given) {
  const auto source = parse_addresses(given.from);
  if (!source) return std::unexpected(source.error());
  given.copy.source = source->endpoints;
  given.copy.skips_refused = given.options.skips_refused;
  Credentials& credentials = given.copy.credentials;
  if (!given.password_file.empty()) {
    const auto password = find_password(given.password_file);
    if (!password) return std::unexpected(password.error());
    credentials.password = torc::input::plain_text(*password);
  }
  credentials.tls.on = !credentials.tls.authorities.empty() || !credentials.tls.certificate.empty();
  return add_login(source->login, credentials);
}

void add_import_command(const AddCommand& command, ImportArguments& given) {
  CLI::App* sub = command(
      "import", "store keys from a Redis, a cluster, an RDB file, `export`, or lines of commands",
      [&given](Client& client) {
        return given.copy.source.empty() ? import_keys(client, given.options)
                                         : copy_keys(client, given.copy);
      });
  CLI::Option* file =
      sub->add_option("FILE", given.options.file, "the RDB file or the commands [standard input]")
          ->type_name("PATH");
  sub->add_flag("--skip-refused", given.options.skips_refused,
                "name each key that is refused, and go on");
  CLI::Option* from = sub->add_option(
      "--from", given.from,
      "copy a Redis, Redis Cluster or torc: redis[s]://[USER:PASSWORD@]HOST[:PORT][/DATABASE]");
  from->type_name("URL")->excludes(file);
  CopyOptions& copy = given.copy;
  CLI::Option* dry =
      sub->add_flag("--dry-run", copy.is_dry_run, "only list what cannot be copied")->needs(from);
  CLI::Option* follow =
      sub->add_flag("--follow", copy.follows, "then copy what changes, until Ctrl-C")
          ->needs(from)
          ->excludes(dry);
  sub->add_flag("--delete", copy.deletes,
                "follow into a cluster with keys, and delete those that the source lacks")
      ->needs(follow);
  const auto set_metrics = [&copy](const std::string& text) {
    constexpr int kMetricsPort = 7401;
    const auto address = parse_endpoint(text, kMetricsPort);
    if (!address) throw CLI::ValidationError("--metrics", address.error());
    copy.metrics = *address;
  };
  sub->add_option_function<std::string>("--metrics", set_metrics, "serve the lag for Prometheus")
      ->type_name("HOST:PORT")
      ->needs(follow);
  sub->add_flag("--verify", copy.verifies, "only compare both sides; with --follow, at its end")
      ->needs(from)
      ->excludes(dry);
  const auto add_file = [sub, from](const char* name, std::string& path, const char* help) {
    return sub->add_option(name, path, help)->type_name("FILE")->needs(from);
  };
  TlsOptions& tls = copy.credentials.tls;
  add_file("--from-password-file", given.password_file, "the password for the source");
  add_file("--from-tls-ca", tls.authorities,
           "CA certificates to verify the source with [the system's]");
  CLI::Option* certificate =
      add_file("--from-tls-cert", tls.certificate, "client certificate for the source");
  certificate->needs(
      add_file("--from-tls-key", tls.key, "private key of --from-tls-cert")->needs(certificate));
  sub->parse_complete_callback([&given, from] {
    const Outcome found = from->count() == 0 ? Outcome() : find_source(given);
    if (!found) throw CLI::ValidationError("--from", found.error());
  });
}

// Names the first word that is no command or option, and the nearest one that is. CLI11 would only
// report what is missing in its place. Empty if there is no such word.
std::string unknown_word(const CLI::App& app) {
  std::vector<std::string> options;
  const CLI::App* chosen = &app;
  while (true) {
    for (const CLI::Option* option : chosen->get_options()) {
      for (const std::string& name : option->get_lnames()) options.push_back("--" + name);
    }
    if (chosen->get_subcommands().empty()) break;
    chosen = chosen->get_subcommands().front();
  }
  std::vector<std::string> commands;
  for (const CLI::App* command : chosen->get_subcommands(nullptr)) {
    commands.push_back(command->get_name());
  }
  const std::vector<std::string> words = app.remaining(true);
  if (words.empty() || words.front() == "--") return {};
  const bool is_option = words.front().starts_with('-');
  if (!is_option && commands.empty()) return {};
  const std::string word = words.front().substr(0, is_option ? words.front().find('=') : SIZE_MAX);
  return std::string("unknown ") + (is_option ? "option" : "command") + " '" +
         without_passwords(word) + "'" +
         torc::input::did_you_mean(word, is_option ? options : commands);
}

// Returns the command line, and wipes the passwords of its URLs from what `ps` shows.
std::vector<std::string> take_command_line(std::span<char*> arguments) {
  std::vector<std::string> typed(arguments.begin(), arguments.end());
  for (size_t i = 0; i < typed.size(); ++i) {
    std::string shown = without_passwords(typed[i]);
    shown.resize(typed[i].size());
    std::ranges::copy(shown, arguments[i]);
  }
  return typed;
}

}  // namespace

int main(int argc, char** argv) {
  const std::vector<std::string> typed = take_command_line({argv, argv + argc});
  // A closed pipe or connection is reported as an error, not by a signal.
  std::signal(SIGPIPE, SIG_IGN);
  reserve_closed_streams();
  CLI::App app("Talks to a torc cluster.", "torc");
  app.require_subcommand(1);
  app.fallthrough();
  app.set_version_flag("--version", torc::version());

  ConnectionFlags connection;
  Credentials& credentials = connection.credentials;
  std::string config_file;
  bool json = false;
  bool verbose = false;
  const CLI::Option* const connect =
      app.add_option("-c,--connect", connection.addresses,
                     "daemons to try in turn, HOST[:PORT],..., or "
                     "redis[s]://[USER:PASSWORD@]HOST[:PORT][/DATABASE] [" +
                         std::string(kDefaultAddress) + "]")
          ->envname("TORC_ADDR");
  app.add_option("--config", config_file,
                 "a TOML file with defaults for --connect, --user, --password-file and --tls* "
                 "[without --connect: " +
                     std::string(kMachineConfigFile) + ", if it exists]")
      ->type_name("FILE")
      ->envname("TORC_CONFIG");
  app.add_flag("--json", json, "print JSON");
  app.add_flag("-v,--verbose", verbose, "show more columns, such as ids and digests");

  add_credentials(app, credentials, connection.password_file);

  std::string key;
  std::string value;
  std::string svg_file;
  std::function<Outcome(Client&)> run;

  const AddCommand command = [&](const char* name, const char* help, const auto& action) {
    CLI::App* sub = app.add_subcommand(name, help);
    sub->callback([&run, action] { run = action; });
    return sub;
  };
  command("status", "show the cluster's health, its alarms, and what to do about them",
          [&](Client& client) { return status(client, {json, verbose}); });
  std::optional<uint32_t> looks;
  command("top", "show traffic, members and alarms, refreshed each second",
          [&](Client& client) { return top(client, looks); })
      ->add_option("--count", looks, "stop after this many refreshes [never]")
      ->type_name("N")
      ->check(at_least(1));
  uint32_t slow_entries = 20;
  command("slowlog", "show the newest slow commands of all members, and where their time went",
          [&](Client& client) { return slowlog(client, slow_entries, json); })
      ->add_option("--count", slow_entries, "show at most this many [20]")
      ->type_name("N")
      ->check(at_least(1));
  MemberArguments about_members;
  add_member_commands(command, about_members, json, verbose);
  command("ring", "show each member's share of the partitions; with --json, all owners",
          [&](Client& client) { return ring(client, svg_file, json); })
      ->add_option("--svg", svg_file, "draw the ring to this file")
      ->type_name("FILE");
  bool waits = false;
  bool finalizes = false;
  CLI::App* upgrading = command(
      "upgrade", "show each member's release, and the next step of an upgrade",
      [&](Client& client) {
        return finalizes ? finalize_upgrade(client, json) : show_upgrade(client, waits, json);
      });
  CLI::Option* const waiting =
      upgrading->add_flag("--wait", waits, "return once it is safe to restart the next member");
  upgrading->add_subcommand("finalize", "end the upgrade: no member can go back afterwards")
      ->excludes(waiting)
      ->callback([&finalizes] { finalizes = true; });
  upgrading->require_subcommand(0, 1);
  std::vector<std::string> lost;
  command("check", "check that all daemons agree on one correct ring",
          [&](Client& client) {
            return lost.empty() ? torc::ctl::check(client, json)
                                : check_without(client, lost, json);
          })
      ->add_option("--lose", lost, "instead: what would be unavailable or lost without these")
      ->type_name("RACK|NAME,...")
      ->delimiter(',');
  command("owners", "show the members that store a key",
          [&](Client& client) { return owners(client, key, {json, verbose}); })
      ->add_option("KEY", key, "the key; it need not exist")
      ->required();
  std::string level;
  CLI::App* get_command = command("get", "print a key's value, or its siblings",
                                  [&](Client& client) { return get(client, key, level, json); });
  get_command->add_option("KEY", key, "the key of a string, or a causal key")->required();
  get_command->add_option("--level", level, "one, quorum, all or a number of replicas [quorum]")
      ->type_name("LEVEL");
  CLI::App* put_command = command("put", "set a key's value", [&](Client& client) {
    return put(client, key, value, level, json);
  });
  put_command->add_option("KEY", key, "the key to set")->required();
  put_command->add_option("VALUE", value, "its value; - reads standard input")->required();
  put_command
      ->add_option("--level", level, "one, sloppy, quorum, all or a number of replicas [quorum]")
      ->type_name("LEVEL");
  command("del", "delete a key", [&](Client& client) { return del(client, key, json); })
      ->add_option("KEY", key, "the key to delete")
      ->required();

  bool strings_only = false;
  std::string rdb_file;
  CLI::App* export_command = command(
      "export", "print all keys, also of a Redis, as commands for `import` or `redis-cli --pipe`",
      [&](Client& client) { return export_keys(client, strings_only, rdb_file); });
  export_command->add_option("--rdb", rdb_file, "write an RDB file, which Redis and Valkey load")
      ->type_name("FILE");
  export_command->add_option("--db", credentials.database, "export only this database [all]")
      ->type_name("N")
      ->check(at_least(0));
  export_command->add_flag("--strings-only", strings_only,
                           "export only strings, and skip other types without failing");

  ImportArguments imported;
  add_import_command(command, imported);

  BackupOptions saved;
  bool lists = false;
  bool deletes = false;
  CLI::App* backup_command = command(
      "backup", "make a backup of one moment, here or on the members' disks", [&](Client& client) {
        if (lists) return list_backups(client, json);
        if (deletes) return delete_backup(client, saved.name, json);
        return backup(client, saved);
      });
  CLI::Option* const name_option =
      backup_command->add_option("NAME", saved.name, "the backup's name [the current time]");
  CLI::Option* const keep_option = backup_command->add_option(
      "--keep", saved.keep, "then delete all but the newest N of the backups without a NAME");
  keep_option->type_name("N")->check(at_least(1))->excludes(name_option);
  CLI::Option* const list_option = backup_command->add_flag("--list", lists, "list the backups");
  list_option->excludes(name_option)->excludes(keep_option);
  backup_command->add_flag("--delete", deletes, "delete the backup NAME")
      ->needs(name_option)
      ->excludes(keep_option);
  CLI::Option* const to_option = backup_command->add_option(
      "--to", saved.to,
      "pull the backup into this directory; files that it has are not sent again");
  to_option->type_name("DIR")->check(
      [](const std::string& dir) { return dir.empty() ? "a directory is needed" : ""; });
  add_rate_option(*backup_command, saved.rate, "pull from all members together at most so fast",
                  "a rate is above 0")
      ->needs(to_option);

  RestoreOptions restored{.typed = typed};
  CLI::App* restore_command =
      command("restore", "write the keys of a backup to a new or a running cluster",
              [&](Client& client) { return restore(client, restored); });
  restore_command
      ->add_option("DIRECTORY", restored.dirs,
                   "a directory of `backup --to`, then the backup's name "
                   "[the newest, if all are of one cluster]; "
                   "or the parts of a backup, of which not all are needed")
      ->type_name("PATH")
      ->required();
  CLI::Option* const merge_option = restore_command->add_flag(
      "--merge", restored.merges,
      "into a cluster with data: restore the keys that it does not have, "
      "also those deleted since the backup; resumes an interrupted restore");
  restore_command
      ->add_flag("--overwrite", restored.overwrites,
                 "into a cluster with data: the keys of the backup replace those that it has; "
                 "other keys stay")
      ->excludes(merge_option);
  restore_command
      ->add_option("--match", restored.pattern, "only the keys that match, as in KEYS; no scripts")
      ->type_name("PATTERN");
  restore_command->add_flag("--partial", restored.is_partial,
                            "restore what there is, even if needed parts are missing");
  restore_command->add_flag(
      "--ignore-lead", restored.ignores_lead,
      "keep expiry times as stored; use it if the clocks were behind at the backup");

  ChangeArguments given;
  add_change_commands(command, given, json);

  OfflineCommands offline(app, json);
  arrange_help(app);

  try {
    app.parse(
        std::vector<std::string>(typed.rbegin(), typed.rend() - 1));  // CLI11 wants them reversed
  } catch (const CLI::ParseError& error) {
    if (error.get_exit_code() == 0 && app.exit(error) == 0) return succeed();
    const std::string unknown = unknown_word(app);
    return fail((unknown.empty() ? without_passwords(error.what()) : unknown) + " (torc --help)",
                kUsage);
  }
  for (const std::string name : {"top", "export", "import", "restore", "salvage", "user"}) {
    if (json && app.got_subcommand(name)) return fail(name + " has no --json", kUsage);
  }
  if (offline.is_chosen()) {
    const PlacementResult result = offline.run();
    if (const int code = succeed(); code != 0 || result) return code;
    return fail(result.error().words, result.error().is_usage ? kUsage : kRefused);
  }
  saved.json = json;
  if (!saved.to.empty() && (lists || deletes)) {
    const Outcome done = lists ? list_pulled_backups(saved) : delete_pulled_backup(saved);
    return done ? succeed() : fail(done.error(), kRefused);
  }
  // The machine's login is for the machine's daemon, not for one that the user has named.
  const bool is_named = connect->count() > 0;
  if (config_file.empty() && !is_named && has_machine_config()) config_file = kMachineConfigFile;
  if (!config_file.empty()) {
    if (const Outcome filled = fill_from_config(config_file, connection); !filled)
      return fail(filled.error(), kUsage);
  }
  if (!is_named && connection.addresses.empty()) connection.addresses = kDefaultAddress;
  const auto target = parse_addresses(connection.addresses);
  if (!target) return fail(target.error(), kUsage);

  const std::string& password_file = connection.password_file;
  const auto password = find_password(password_file);
  if (!password) return fail(password.error(), kUsage);
  credentials.password = password_file.empty() ? *password : torc::input::plain_text(*password);
  const bool had_mark = credentials.password != *password && target->login.password.empty();
  if (const Outcome added = add_login(target->login, credentials); !added) {
    return fail(added.error(), kUsage);
  }
  if (!credentials.user.empty() && credentials.password.empty()) {
    return fail("--user needs a password: TORC_PASSWORD or --password-file", kUsage);
  }
  credentials.tls.on = credentials.tls.on || !credentials.tls.authorities.empty();
  if (!credentials.tls.on && !credentials.tls.certificate.empty()) {
    return fail("--tls-cert needs --tls or --tls-ca", kUsage);
  }

  auto client = Client::connect(target->endpoints, credentials);
  if (!client && had_mark && client.error().contains("WRONGPASS")) {
    credentials.password = *password;  // earlier releases have hashed the mark, too
    client = Client::connect(target->endpoints, credentials);
  }
  // `upgrade --wait` follows a restart, and a daemon listens only once it has replayed its log.
  for (bool has_told = false; !client && waits && client.error().contains("Connection refused");) {
    if (!std::exchange(has_told, true)) print("waiting: " + client.error() + "\n", stderr);
    std::this_thread::sleep_for(kRetryDelay);
    client = Client::connect(target->endpoints, credentials);
  }
  if (!client) {
    const std::string source = config_file.empty() ? "" : " (settings from " + config_file + ")";
    return fail(client.error() + source, kRefused);
  }
  try {
    if (const Outcome outcome = run(*client); !outcome) return fail(outcome.error(), kRefused);
  } catch (const std::exception& error) {
    return fail(std::string("the daemon's answer is not what torc expects: ") + error.what(),
                kRefused);
  }
  return succeed();
}
