// FUNCTION. FCALL is beside EVAL.
#include <array>
#include <string>
#include <utility>

#include "daemon/resp/commands/handlers.h"
#include "daemon/resp/wire.h"

namespace torc::resp {
namespace {

using FunctionVerb = node::ScriptRequest::Verb;

constexpr auto kFunctionHelp = std::to_array<std::string_view>({
    "FUNCTION manages the libraries of the whole cluster, whose functions FCALL runs.",
    "LOAD [REPLACE] <code>",
    "    Stores a library. Its first line is: #!lua name=<library>",
    "LIST [LIBRARYNAME <pattern>] [WITHCODE]",
    "    The libraries and their functions.",
    "DELETE <library>",
    "    Removes one library.",
    "FLUSH [ASYNC|SYNC]",
    "    Removes all.",
    "DUMP",
    "    All libraries as a payload.",
    "RESTORE <payload> [APPEND|REPLACE|FLUSH]",
    "    Stores those of a payload: beside the others, over those of the same name, or alone.",
    "STATS",
    "    Counts libraries and functions.",
    "KILL",
    "    Answers NOTBUSY: a function ends at its limits.",
    "HELP",
    "    This text.",
});

// These return the error, if there is one.
std::string read_function_load(const Arguments& arguments, node::ScriptRequest& asked) {
  for (size_t i = 2; i + 1 < arguments.size(); ++i) {
    if (!equals_word(arguments[i], "REPLACE"))
      return "ERR Unknown option given: " + escaped(arguments[i], 64);
    asked.change = pb::LibraryChange::REPLACE;
  }
  asked.words.emplace_back(arguments[arguments.size() - 1]);
  return {};
}

std::string read_function_list(const Arguments& arguments, node::ScriptRequest& asked) {
  for (size_t i = 2; i < arguments.size(); ++i) {
    if (!asked.with_code && equals_word(arguments[i], "WITHCODE")) {
      asked.with_code = true;
    } else if (!asked.words.empty() || !equals_word(arguments[i], "LIBRARYNAME")) {
      return "ERR Unknown argument " + escaped(arguments[i], 64);
    } else if (++i == arguments.size()) {
      return "ERR library name argument was not given";
    } else if (arguments[i].size() > node::kPatternBytesMax) {
      return "TOOBIG the pattern has more than " + std::to_string(node::kPatternBytesMax) +
             " bytes";
    } else {
      asked.words.emplace_back(arguments[i]);
    }
  }
  return {};
}

std::string misused_subcommand(const Arguments& arguments) {
  return "ERR unknown subcommand or wrong number of arguments for '" + std::string(arguments[1]) +
         "'. Try FUNCTION HELP.";
}

std::string read_function_restore(const Arguments& arguments, node::ScriptRequest& asked) {
  if (arguments.size() > 4) return misused_subcommand(arguments);
  asked.words.emplace_back(arguments[2]);
  if (arguments.size() == 3 || equals_word(arguments[3], "APPEND")) return {};
  const bool replaces = equals_word(arguments[3], "REPLACE");
  asked.change = replaces ? pb::LibraryChange::REPLACE : pb::LibraryChange::FLUSH;
  if (replaces || equals_word(arguments[3], "FLUSH")) return {};
  return "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.";
}

std::string read_function_delete(const Arguments& arguments, node::ScriptRequest& asked) {
  asked.change = pb::LibraryChange::DELETE;
  asked.words.emplace_back(arguments[2]);
  return {};
}

std::string read_function_flush(const Arguments& arguments, node::ScriptRequest& asked) {
  if (arguments.size() > 3) return misused_subcommand(arguments);
  asked.change = pb::LibraryChange::FLUSH;
  const bool is_known = arguments.size() == 2 || equals_word(arguments[2], "SYNC") ||
                        equals_word(arguments[2], "ASYNC");
  return is_known ? "" : "ERR FUNCTION FLUSH only supports SYNC|ASYNC option";
}

}  // namespace

namespace handlers {

void function(const Arguments& arguments, Connection& connection, Action& action) {
  struct Subcommand {
    std::string_view name;
    size_t words_min;
    bool takes_more;
    FunctionVerb verb{};
    std::string (*read)(const Arguments&, node::ScriptRequest&) = nullptr;
  };
  static constexpr auto kSubcommands = std::to_array<Subcommand>({
      {"DELETE", 3, false, FunctionVerb::kRemoveLibraries, read_function_delete},
      {"DUMP", 2, false, FunctionVerb::kDumpLibraries},
      {"FLUSH", 2, true, FunctionVerb::kRemoveLibraries, read_function_flush},
      {"HELP", 2, false},
      {"KILL", 2, false},
      {"LIST", 2, true, FunctionVerb::kListLibraries, read_function_list},
      {"LOAD", 3, true, FunctionVerb::kLoadLibrary, read_function_load},
      {"RESTORE", 3, true, FunctionVerb::kRestoreLibraries, read_function_restore},
      {"STATS", 2, false, FunctionVerb::kCountLibraries},
  });
  const auto* const what = node::find_by_name<Subcommand>(kSubcommands, arguments[1]);
  if (what == nullptr) {
    return answer_refusal(
        "ERR unknown subcommand '" + escaped(arguments[1], 64) + "'. Try FUNCTION HELP.", action);
  }
  if (what->takes_more ? arguments.size() < what->words_min : arguments.size() != what->words_min)
    return answer_wrong_arity("function|" + lower_case(what->name), action);
  if (what->name == "KILL") return answer_error(kNotBusy, action);
  if (what->name == "HELP") {
    ReplyWriter writer(action.answer, connection.protocol);
    writer.array(kFunctionHelp.size());
    for (const std::string_view line : kFunctionHelp) writer.simple(line);
    return;
  }
  node::ScriptRequest asked{.verb = what->verb,
                            .protocol = connection.protocol,
                            .is_repeatable = connection.info.is_cluster_port()};
  const std::string error = what->read != nullptr ? what->read(arguments, asked) : "";
  if (!error.empty()) return answer_error(error, action);
  request(std::move(asked), Rendering::kReply, action);
}

}  // namespace handlers
}  // namespace torc::resp
