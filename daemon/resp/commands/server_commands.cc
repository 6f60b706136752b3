// The commands about the daemon.
#include <algorithm>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/base/util/glob.h"
#include "daemon/resp/commands.h"
#include "daemon/resp/commands/handlers.h"
#include "daemon/resp/wire.h"

namespace torc::resp {
namespace {

constexpr size_t kPatternsMax = 64;

// Settings that Redis clients read, with the values that describe torc.
struct Setting {
  std::string_view name;
  std::string value;
};
std::vector<Setting> settings_of(const SessionInfo& info) {
  std::vector<Setting> settings = {
      {"appendfsync", info.syncs_each_write ? "always" : "everysec"},
      {"appendonly", "yes"},
      {"cluster-enabled", info.cluster ? "yes" : "no"},
      {"databases", std::to_string(info.cluster ? 1 : node::kDatabases)},
      {"proto-max-bulk-len", "16777216"},
      {"save", ""},
      {"timeout", "0"},
  };
  for (const auto& [name, log, is_length] : kLogSettings) {
    if (info.logs.*log == nullptr) continue;
    const SlowLogSettings now = (info.logs.*log)->settings();
    settings.push_back({name, std::to_string(is_length ? now.max_len : now.threshold)});
  }
  // These are the last, since the Node adds their values.
  for (const std::string_view name : node::ConfigRequest::kNames) settings.push_back({name, {}});
  return settings;
}

void write_lower(std::string_view upper, ReplyWriter& writer) {
  writer.bulk(lower_case(upper));
}

// Of words with a blank between them.
void write_set(std::string_view words, ReplyWriter& writer) {
  writer.set(static_cast<size_t>(1 + std::ranges::count(words, ' ')));
  while (!words.empty()) {
    const size_t end = std::min(words.find(' '), words.size());
    writer.simple(words.substr(0, end));
    words.remove_prefix(std::min(end + 1, words.size()));
  }
}

// As Redis's ACL names them.
std::string categories_of(const Command& command) {
  const bool is_admin = command.flags.starts_with("admin");
  const std::string group = command.group.empty() ? "" : "@" + std::string(command.group) + " ";
  std::string words = command.group == "keyspace" ? group : "";
  if (command.reads()) words += "@read ";
  if (command.writes()) words += "@write ";
  const bool is_last = command.group == "connection" || command.group == "transaction" ||
                       command.group == "scripting";
  if (command.group != "keyspace" && !is_last) words += group;
  if (is_admin) words += "@admin ";
  words += command.flags.contains("fast") ? "@fast" : "@slow";
  if (is_admin || command.name == "INFO" || command.name == "KEYS" ||
      command.handler == handlers::flush)
    words += " @dangerous";
  if (is_last) words += " @" + std::string(command.group);
  return words;
}

// The positions of the keys once more, in the form of Redis 7.
void write_key_specs(const Command& command, ReplyWriter& writer) {
  const node::KeyPlaces& keys = command.keys;
  const auto begin_part = [&](std::string_view name, std::string_view type, size_t fields) {
    writer.bulk(name);
    writer.map(2);
    writer.bulk("type");
    writer.bulk(type);
    writer.bulk("spec");
    writer.map(fields);
  };
  const auto field = [&](std::string_view name, int value) {
    writer.bulk(name);
    writer.integer(value);
  };
  const auto begin_flags = [&] {
    writer.map(3);
    writer.bulk("flags");
    write_set(command.reads() ? "RO" : "RW", writer);
  };
  const auto begin_spec = [&](int index, std::string_view type) {
    begin_flags();
    begin_part("begin_search", "index", 1);
    field("index", index);
    begin_part("find_keys", type, 3);
  };
  writer.set((keys.first != 0 ? 1 : 0) + (keys.are_movable() ? 1 : 0));
  if (keys.follow_streams) {
    begin_flags();
    begin_part("begin_search", "keyword", 2);
    writer.bulk("keyword");
    writer.bulk("STREAMS");
    field("startfrom", command.reads() ? 1 : 4);
    begin_part("find_keys", "range", 3);
    field("lastkey", -1);
    field("keystep", 1);
    field("limit", 2);
  }
  if (keys.first != 0) {
    begin_spec(keys.first, "range");
    field("lastkey", keys.last < 0 ? keys.last : keys.last - keys.first);
    field("keystep", keys.step);
    field("limit", 0);
  }
  if (keys.count_at != 0) {
    begin_spec(keys.count_at, "keynum");
    field("keynumidx", 0);
    field("firstkey", 1);
    field("keystep", keys.counted_step);
  }
}

// The commands that a client is told of at its port.
std::vector<const Command*> commands_at(Port port) {
  std::vector<const Command*> offered;
  for (const Command& each : commands()) {
    if (is_offered(each, port)) offered.push_back(&each);
  }
  return offered;
}

const Command* find_command_at(Port port, std::string_view name) {
  const Command* const command = find_command(name);
  return command != nullptr && is_offered(*command, port) ? command : nullptr;
}

// COMMAND GETKEYS, by which cluster clients route a command whose keys are counted.
void answer_keys(const Arguments& arguments, Port port, ReplyWriter& writer, Action& action) {
  if (arguments.size() < 3) return answer_wrong_arity("command|getkeys", action);
  const Command* const command = find_command_at(port, arguments[2]);
  if (command == nullptr) return answer_error("ERR Invalid command specified", action);
  if (!command->has_keys()) return answer_error("ERR The command has no key arguments", action);
  const Arguments words = arguments.from(2);
  if (!command->takes(words.size()))
    return answer_error("ERR Invalid number of arguments specified for command", action);
  const std::vector<size_t> places = command->keys_in(words);
  writer.array(places.size());
  for (const size_t place : places) writer.bulk(words[place]);
}

void write_command(const Command& command, ReplyWriter& writer) {
  writer.array(10);
  write_lower(command.name, writer);
  writer.integer(command.arity);
  write_set(std::string(command.flags) + (command.keys.are_movable() ? " movablekeys" : ""),
            writer);
  writer.integer(command.keys.first);
  writer.integer(command.keys.last);
  writer.integer(command.keys.step);
  write_set(categories_of(command), writer);
  writer.set(0);  // tips for the clients of a Redis Cluster
  write_key_specs(command, writer);
  writer.set(0);  // subcommands have no entries of their own
}

// COMMAND DOCS, from which redis-cli completes and explains names.
void write_docs(const Command& command, ReplyWriter& writer) {
  write_lower(command.name, writer);
  writer.map(2);
  writer.bulk("summary");
  writer.bulk(command.summary);
  writer.bulk("group");
  writer.bulk(command.name.starts_with("TORC.") ? "torc" : "generic");
}

void answer_docs(const Arguments& arguments, Port port, ReplyWriter& writer) {
  std::vector<const Command*> wanted;
  for (const Command* const each : commands_at(port)) {
    bool named = arguments.size() == 2;
    for (size_t i = 2; i < arguments.size() && !named; ++i) {
      named = equals_word(arguments[i], each->name);
    }
    if (named) wanted.push_back(each);
  }
  writer.map(wanted.size());
  for (const Command* command : wanted) write_docs(*command, writer);
}

// COMMAND LIST [FILTERBY MODULE name | ACLCAT category | PATTERN pattern]
void answer_names(const Arguments& arguments, Port port, ReplyWriter& writer, Action& action) {
  const bool is_filtered = arguments.size() == 5 && equals_word(arguments[2], "FILTERBY") &&
                           arguments[4].size() <= node::kPatternBytesMax;
  const std::string by = is_filtered ? lower_case(arguments[3]) : "";
  if (arguments.size() > 2 && by != "module" && by != "aclcat" && by != "pattern")
    return answer_error("ERR syntax error", action);
  const std::string wanted = is_filtered ? lower_case(arguments[4]) : "*";
  const node::Glob pattern(wanted);
  std::vector<std::string> names;
  for (const Command* const each : commands_at(port)) {
    std::string name = lower_case(each->name);
    if (by == "aclcat" ? (categories_of(*each) + " ").contains("@" + wanted + " ")
                       : by != "module" && pattern.matches(name))
      names.push_back(std::move(name));
  }
  writer.array(names.size());
  for (const std::string& name : names) writer.bulk(name);
}

void write_commands(Port port, ReplyWriter& writer) {
  const std::vector<const Command*> offered = commands_at(port);
  writer.array(offered.size());
  for (const Command* const command : offered) write_command(*command, writer);
}

}  // namespace

namespace handlers {

void command(const Arguments& arguments, Connection& connection, Action& action) {
  ReplyWriter writer(action.answer, connection.protocol);
  const Port port = connection.info.port;
  if (arguments.size() == 1) return write_commands(port, writer);
  const std::string_view what = arguments[1];
  if (equals_word(what, "COUNT")) {
    if (arguments.size() > 2) return answer_wrong_arity("command|count", action);
    return writer.integer(static_cast<int64_t>(commands_at(port).size()));
  }
  if (equals_word(what, "GETKEYS")) return answer_keys(arguments, port, writer, action);
  if (equals_word(what, "DOCS")) return answer_docs(arguments, port, writer);
  if (equals_word(what, "LIST")) return answer_names(arguments, port, writer, action);
  if (!equals_word(what, "INFO")) {
    return answer_refusal("ERR unknown subcommand '" + escaped(what, 64) +
                              "': torc knows COMMAND COUNT DOCS GETKEYS INFO LIST",
                          action);
  }
  if (arguments.size() == 2) return write_commands(port, writer);
  if (arguments.size() - 2 > commands().size()) {
    return answer_error("ERR COMMAND INFO was asked about more commands than there are", action);
  }
  writer.array(arguments.size() - 2);
  for (size_t i = 2; i < arguments.size(); ++i) {
    if (const Command* found = find_command_at(port, arguments[i])) {
      write_command(*found, writer);
    } else {
      writer.null_array();
    }
  }
}

void config(const Arguments& arguments, Connection& connection, Action& action) {
  if (equals_word(arguments[1], "SET")) return config_set(arguments, connection, action);
  if (!equals_word(arguments[1], "GET")) return answer_refusal(kConfigWords, action);
  if (arguments.size() < 3) return answer_wrong_arity("config|get", action);
  if (arguments.size() - 2 > kPatternsMax) {
    return answer_error("ERR CONFIG GET takes at most 64 patterns", action);
  }
  const std::vector<Setting> settings = settings_of(connection.info);
  std::vector<bool> wanted(settings.size());
  size_t pattern_bytes = 0;
  for (size_t i = 2; i < arguments.size(); ++i) {
    pattern_bytes += arguments[i].size();
    if (pattern_bytes > node::kPatternBytesMax) {
      return answer_error("TOOBIG all patterns together have at most " +
                              std::to_string(node::kPatternBytesMax) + " bytes",
                          action);
    }
    const node::Glob glob(lower_case(arguments[i]));
    for (size_t s = 0; s < settings.size(); ++s) {
      wanted[s] = wanted[s] || glob.matches(settings[s].name);
    }
  }
  ReplyWriter writer(action.answer, connection.protocol);
  writer.map(static_cast<size_t>(std::ranges::count(wanted, true)));
  node::ConfigRequest of_cluster{.database = connection.database};
  for (size_t s = 0; s < settings.size(); ++s) {
    if (!wanted[s]) continue;
    if (std::ranges::contains(node::ConfigRequest::kNames, settings[s].name)) {
      of_cluster.names.push_back(settings[s].name);
    } else {
      writer.bulk(settings[s].name);
      writer.bulk(settings[s].value);
    }
  }
  if (of_cluster.names.empty()) return;
  of_cluster.answer = std::exchange(action.answer, {});
  request(std::move(of_cluster), Rendering::kReply, action);
}

void dbsize(const Arguments&, Connection& connection, Action& action) {
  action.kind = Action::Kind::kRequest;
  action.rendering = Rendering::kNumber;
  action.request = node::SizeRequest{connection.database, connection.info.is_cluster_port()};
}

void info(const Arguments& arguments, Connection& connection, Action& action) {
  if (arguments.size() > kPatternsMax) return answer_error("ERR syntax error", action);
  node::InfoRequest request;
  request.database = connection.database;
  request.is_redis_cluster = connection.info.cluster != nullptr;
  request.is_cluster_port = connection.info.is_cluster_port();
  for (size_t i = 1; i < arguments.size(); ++i) {
    request.sections.push_back(lower_case(arguments[i].substr(0, 64)));
  }
  action.kind = Action::Kind::kRequest;
  action.rendering = Rendering::kVerbatim;
  if (connection.info.port == Port::kSentinel) {
    action.request = node::SentinelRequest{
        .verb = node::SentinelRequest::Verb::kInfo,
        .name = request.sections | std::views::join_with(' ') | std::ranges::to<std::string>(),
        .client = client_of(connection)};
  } else {
    action.request = std::move(request);
  }
}

void time(const Arguments&, Connection&, Action& action) {
  action.kind = Action::Kind::kRequest;
  action.rendering = Rendering::kTime;
  action.request = node::TimeRequest{};
}

}  // namespace handlers
}  // namespace torc::resp
