#include "daemon/node/values/lua/script.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "daemon/node/values/aborts.h"
#include "daemon/node/values/command_table.h"
#include "daemon/node/values/lua/compiler.h"
#include "daemon/node/values/lua/conversions.h"
#include "daemon/node/values/lua/libraries.h"
#include "daemon/node/values/lua/registration.h"
#include "daemon/node/values/other_keys.h"
#include "daemon/node/values/questions.h"
#include "daemon/node/values/script_record.h"

namespace torc::node {
namespace lua {
namespace {

// Calls the function at the bottom of a new state's stack, with the environment and the script.
bool call_main(lua_State* state, const Compiled& script, int results) {
  const std::string& code = script.bytecode;
  return (code.empty() || luaL_loadbuffer(state, code.data(), code.size(), kChunkName) == 0) &&
         lua_pcall(state, 2, results, 0) == 0;
}

// This limits the arguments of one command that a script calls.
constexpr size_t kArgumentBytesMax = 2 * kValueBytesMax;

// The function that loads a library is kept in Lua's registry under this key, since making it for
// each load could meet a limit outside of any protected call.
constexpr const char* kLoadMain = "main of a load";

// Makes the first of two arguments the environment of the second, the script, and leaves only the
// script on the stack.
void set_environment(lua_State* state) {
  lua_insert(state, 1);
  lua_setfenv(state, 1);
}

// Run is one run of a script. The functions of the table `redis` find it as the sandbox's owner.
class Run {
 public:
  // Prepares the snapshot's state. It leaves main() and its first argument on the stack.
  static void prepare(lua_State* state) {
    lua_pushcfunction(state, member<&Run::main>);
    open_libraries(state);
    open_redis(state);
    open_registration(state);
    lua_pushvalue(state, LUA_REGISTRYINDEX);
    set_function(state, kLoadMain, [](lua_State* inner) {
      set_environment(inner);
      register_functions(inner);
      return 1;
    });
    lua_pop(state, 1);
    for (const char* const name : {"KEYS", "ARGV"}) {
      lua_pushboolean(state, 0);  // Placeholders spare each run from making room for these globals.
      lua_setglobal(state, name);
    }
  }

  Run(Snapshot& snapshot, const Image& image, const pb::Step& step, Keyspace& keyspace)
      : step_(step),
        keyspace_(keyspace),
        words_(step.value()),
        caller_{.may_read = !step.denies_read(),
                .random = step.seed(),
                .step = &step,
                .database = Caller::of(step).database,
                .is_tracked = step.is_tracked()},
        sandbox_(snapshot, keyspace.work, keyspace.is_hurried ? kQuickWorkMax : kWorkMax,
                 &caller_.random, this, image, keyspace.waiter) {}

  pb::StepOutcome run(const Compiled& script) {
    is_read_only_ = script.is_read_only || step_.is_read_only();
    const Arguments words = words_.arguments();
    const int64_t keys = words.size() > 0 ? parse_integer(words[0]).value_or(0) : 0;
    for (size_t i = 1; i < words.size() && static_cast<int64_t>(i) <= keys; ++i)
      declared_.push_back(words[i]);
    std::ranges::sort(declared_);

    lua_State* const state = sandbox_.state();
    if (!call_main(state, script, 0)) error_ = "ERR " + std::string(text_at(state, -1));
    pb::StepOutcome outcome;
    if (sandbox_.limit_met() != nullptr) {
      error_ = sandbox_.limit_met();
      keyspace_.is_cut_short = keyspace_.is_hurried;
      outcome.set_aborts(true);
    }
    error_.empty() ? outcome.set_value(std::move(reply_)) : outcome.set_error(std::move(error_));
    return outcome;
  }

 private:
  template <int (Run::*Function)(lua_State*)>
  static int member(lua_State* state) {
    return (static_cast<Run*>(Sandbox::of(state).owner())->*Function)(state);
  }

  // Runs the script. The Lua arguments are the environment and the compiled script.
  int main(lua_State* state) {
    set_environment(state);
    if (step_.has_function()) choose_function(state);
    push_words(state, 1, 1 + declared_.size());
    push_words(state, 1 + declared_.size(), words_.arguments().size());
    // A function gets its keys and values as arguments instead, so the globals become nil.
    if (step_.has_function()) lua_settop(state, lua_gettop(state) + 2);
    lua_setglobal(state, "ARGV");
    lua_setglobal(state, "KEYS");
    lua_pushcfunction(state, member<&Run::note_error>);
    lua_insert(state, 1);
    if (lua_pcall(state, lua_gettop(state) - 2, 1, 1) != 0) {
      if (error_.empty()) error_ = "ERR the script has failed while it handled an error";
      return 0;
    }
    write_reply(state, {reply_, Caller::of(step_).protocol, caller_.protocol == Protocol::kResp3,
                        keyspace_.room + kErrorBytesMax});
    return 0;
  }

  // Replaces the library on top of the stack by the function that is to run.
  void choose_function(lua_State* state) {
    register_functions(state);
    pick_function(state, step_.function());
    is_read_only_ = (lua_tointeger(state, -1) & 1) != 0;
    static_assert(kScriptFlags[0] == "no-writes");
    lua_pop(state, 1);
    if (is_read_only_ || !step_.is_read_only()) return;
    push_text(state, "Can not execute a script with write flag using *_ro command.");
    raise_top(state);
  }

  void push_words(lua_State* state, size_t begin, size_t end) const {
    lua_createtable(state, static_cast<int>(end - std::min(begin, end)), 0);
    for (size_t i = begin; i < end; ++i) {
      push_text(state, words_.arguments()[i]);
      lua_rawseti(state, -2, static_cast<int>(i - begin + 1));
    }
  }

  // This is the error handler. It runs where the error was raised, so it can see the line.
  int note_error(lua_State* state) {
    const bool is_table = lua_istable(state, 1);
    if (is_table) {
      lua_pushliteral(state, "err");
      lua_rawget(state, 1);
    }
    const std::string_view words = lua_isstring(state, -1) != 0 ? text_at(state, -1)
                                   : is_table                   ? "ERR unknown error"
                                                                : luaL_typename(state, 1);
    lua_Debug frame{};
    for (int level = 1; frame.currentline <= 0 && lua_getstack(state, level, &frame) != 0; ++level)
      lua_getinfo(state, "l", &frame);
    error_ = (is_table ? "" : "ERR ") + std::string(words.substr(0, kErrorBytesMax)) +
             " script: on " + (step_.has_function() ? kLibraryChunkName : kChunkName) + ":" +
             std::to_string(frame.currentline) + ".";
    return 1;
  }

  static void open_redis(lua_State* state) {
    lua_createtable(state, 0, 32);
    set_function(state, "call", member<&Run::call>);
    set_function(state, "pcall", member<&Run::try_call>);
    set_function(state, "setresp", member<&Run::set_protocol>);
    set_function(state, "sha1hex", member<&Run::sha1hex>);
    set_function(state, "error_reply", error_reply);
    set_function(state, "status_reply", status_reply);
    set_lacking(state, "redis", {"acl_check_cmd"});
    // A script writes no log and has no debugger, and all its effects reach the replicas.
    for (const char* const name : {"log", "debug", "set_repl"})
      set_function(state, name, [](lua_State*) { return 0; });
    set_function(state, "breakpoint", [](lua_State* inner) {
      lua_pushboolean(inner, 0);
      return 1;
    });
    set_function(state, "replicate_commands", [](lua_State* inner) {
      lua_pushboolean(inner, 1);
      return 1;
    });
    using Constant = std::pair<const char*, int>;
    for (const auto& [name, number] : std::initializer_list<Constant>{{"LOG_DEBUG", 0},
                                                                      {"LOG_VERBOSE", 1},
                                                                      {"LOG_NOTICE", 2},
                                                                      {"LOG_WARNING", 3},
                                                                      {"REPL_NONE", 0},
                                                                      {"REPL_AOF", 1},
                                                                      {"REPL_REPLICA", 2},
                                                                      {"REPL_SLAVE", 2},
                                                                      {"REPL_ALL", 3}}) {
      lua_pushinteger(state, number);
      lua_setfield(state, -2, name);
    }
    // The name is that of HELLO, and the versions are those whose commands a script can expect.
    set_text(state, "SERVER_NAME", "torc");
    set_text(state, "REDIS_VERSION", "7.2.4");
    lua_pushinteger(state, 0x070204);
    lua_setfield(state, -2, "REDIS_VERSION_NUM");
    set_text(state, "VALKEY_VERSION", "9.1.0");
    lua_pushinteger(state, 0x090100);
    lua_setfield(state, -2, "VALKEY_VERSION_NUM");
    lua_pushvalue(state, -1);
    lua_setglobal(state, "server");
    lua_setglobal(state, "redis");
  }

  static bool has_one_text(lua_State* state) {
    if (lua_gettop(state) == 1 && lua_type(state, 1) == LUA_TSTRING) return true;
    push_wrapped(state, "err", "ERR wrong number or type of arguments");
    return false;
  }
  static int status_reply(lua_State* state) {
    if (has_one_text(state)) push_wrapped(state, "ok", text_at(state, 1));
    return 1;
  }
  // A text of a single word has no error code, so it gets ERR.
  static int error_reply(lua_State* state) {
    if (!has_one_text(state)) return 1;
    const std::string_view text =
        text_at(state, 1).substr(text_at(state, 1).starts_with('-') ? 1 : 0);
    push_text(state, text.contains(' ') ? "" : "ERR ");
    push_text(state, text);
    lua_concat(state, 2);
    push_wrapped(state, "err", text_at(state, -1));
    return 1;
  }
  [[noreturn]] static void raise_error(lua_State* state, std::string_view error) {
    push_wrapped(state, "err", error);
    raise_top(state);
  }

  int set_protocol(lua_State* state) {
    if (lua_gettop(state) != 1) raise_error(state, "ERR server.setresp() requires one argument.");
    const lua_Integer version = lua_tointeger(state, 1);
    if (version != 2 && version != 3) raise_error(state, "ERR RESP version must be 2 or 3.");
    caller_.protocol = static_cast<Protocol>(version);
    return 0;
  }

  int sha1hex(lua_State* state) {
    if (lua_gettop(state) != 1) raise_error(state, "ERR wrong number of arguments");
    const std::string_view text = text_at(state, 1);
    sandbox_.charge(100 + text.size() / 2);
    answer_ = sha_of(text);
    push_text(state, answer_);
    return 1;
  }

  int call(lua_State* state) {
    try_call(state);
    if (!refusal_.empty()) raise_top(state);
    return 1;
  }

  int try_call(lua_State* state) {
    answer_.clear();
    is_command_lacking_ = false;
    if (keyspace_.waiter != nullptr) reserve_arguments(state);
    refusal_ = take_arguments(state);
    if (refusal_.empty()) refusal_ = run_command({bytes_, spans_});
    if (keyspace_.waiter != nullptr) check_long_run();
    // A run that lacks pages is void. The script goes on with a null reply, to name more of them.
    if (keyspace_.lacks_pages && !refusal_.empty()) {
      refusal_.clear();
      answer_ = "$-1\r\n";
    }
    if (!refusal_.empty() && (is_command_lacking_ || aborts(refusal_)))
      sandbox_.end_at_limit(refusal_.c_str());
    sandbox_.charge(bytes_.size() / kBytesPerWork);
    std::string_view resp = answer_;
    refusal_.empty() ? push_reply(state, resp) : push_wrapped(state, "err", refusal_);
    return 1;
  }

  void check_long_run() {
    constexpr int64_t kGrownBytesMax = 256 << 20;
    if (keyspace_.lacks_pages || (!keyspace_.lacking.empty() && keyspace_.guess == nullptr))
      sandbox_.end_at_limit(kVoidRun);
    if (keyspace_.waiter->footprint.grown_bytes - grown_before_ > kGrownBytesMax) {
      sandbox_.end_at_limit(
          "TOOBIG the script makes more than 256 MiB of values, and nothing is written");
    }
    sandbox_.set_keys(keyspace_.keys.size() + keyspace_.lacking.size());
    reserve_buffers(0);
  }

  // Called before the arguments of a command are copied. One long string can be many of them.
  void reserve_arguments(lua_State* state) {
    size_t bytes = 0;
    for (int i = 1; i <= lua_gettop(state); ++i)
      bytes += lua_type(state, i) == LUA_TSTRING ? lua_objlen(state, i) : 0;
    reserve_buffers(std::min(bytes, kArgumentBytesMax));
  }

  void reserve_buffers(size_t argument_bytes) {
    // A write copies its arguments before it counts as growth.
    sandbox_.reserve_buffers(std::max(bytes_.capacity(), argument_bytes) + argument_bytes +
                             answer_.capacity() + keyspace_.answer_bytes());
  }

  // Copies the arguments of a call from Lua's stack. Returns the error, or an empty text. It raises
  // no Lua error.
  const char* take_arguments(lua_State* state) {
    bytes_.clear();
    spans_.clear();
    for (int i = 1; i <= lua_gettop(state); ++i) {
      const size_t offset = bytes_.size();
      if (lua_type(state, i) == LUA_TNUMBER) {
        bytes_ += storage::score_text(lua_tonumber(state, i) + 0.0);  // Adding 0 turns -0 into 0.
      } else if (lua_type(state, i) == LUA_TSTRING) {
        bytes_ += text_at(state, i);
      } else {
        return "ERR Command arguments must be strings or integers";
      }
      if (bytes_.size() > kArgumentBytesMax) return "TOOBIG the arguments have more than 32 MiB";
      spans_.push_back({offset, bytes_.size() - offset});
    }
    return spans_.empty() ? "ERR Please specify at least one argument for this call" : "";
  }

  std::string run_command(const Arguments& arguments) {
    const ValueCommand* command = find_value_command(arguments[0]);
    const bool is_question = command == nullptr;
    if (is_question) command = find_question(arguments[0]);
    if (command == nullptr && arguments.size() == 2 && equals_word(arguments[0], "SELECT"))
      return select(arguments);
    is_command_lacking_ = command == nullptr && is_in_scripts_of_redis(arguments[0]);
    if (is_command_lacking_) {
      return "ERR the scripts of torc cannot call '" + lower_case(arguments[0]) +
             "', and nothing is written";
    }
    if (command == nullptr) return "ERR Unknown command called from script";
    if (!command->takes(arguments.size()))
      return "ERR Wrong number of args calling command from script";
    if (std::string objection = objection_to(*command, arguments); !objection.empty())
      return objection;
    std::string error = run_call(*command, arguments, caller_, keyspace_, answer_);
    if (command->publishes() && error.empty()) answer_receivers(keyspace_.publications.back());
    // The run keeps the answer to a question, so that counts like a new value.
    constexpr int64_t kAnswerBytesMin = 256;
    if (is_question && keyspace_.waiter != nullptr) {
      keyspace_.waiter->footprint.grown_bytes +=
          kAnswerBytesMin + std::ssize(bytes_) + 3 * std::ssize(answer_);
    }
    return error;
  }

  // The message is published only after the commit, but the script needs its count of receivers
  // now.
  void answer_receivers(const pb::Publication& publication) {
    int64_t receivers = 0;
    if (keyspace_.waiter != nullptr) {
      receivers = keyspace_.waiter->await_receivers(publication);
    } else if (keyspace_.count_receivers != nullptr) {
      receivers = (*keyspace_.count_receivers)(publication);
    }
    answer_.clear();
    ReplyWriter(answer_, caller_.protocol).integer(receivers);
  }

  // Selects a database for the rest of this script.
  std::string select(const Arguments& arguments) {
    Call chosen(arguments, caller_, keyspace_, answer_);
    const Database database = chosen.database_at(1);
    if (chosen.failed()) return chosen.take_error();
    caller_.database = database;
    chosen.reply.simple("OK");
    return {};
  }

  std::string objection_to(const ValueCommand& command, const Arguments& arguments) {
    const auto is_declared = [this](std::string_view key) {
      return std::ranges::binary_search(declared_, key);
    };
    const bool writes = command.writes() || command.publishes();
    if (writes && is_read_only_)
      return "ERR Write commands are not allowed from read-only scripts.";
    if (writes ? step_.denies_write() : command.reads() && step_.denies_read()) {
      return "NOPERM '" + lower_case(command.name) + "' needs the right '" +
             (writes ? "write" : "read") + "', which this user does not have";
    }
    if (command.publishes() && step_.denies_channels() && !is_declared(arguments[1]))
      return "NOPERM this user's scripts may publish only to channels that stand in KEYS";
    for (const size_t i : command.keys_in(arguments)) {
      if (caller_.database == step_.database() && is_declared(arguments[i])) continue;
      std::string error = reach_key(caller_.database, arguments[i], caller_, keyspace_);
      if (!error.empty()) return error;
    }
    return {};
  }

  const pb::Step& step_;
  Keyspace& keyspace_;
  const UnpackedWords words_;
  Caller caller_;
  bool is_read_only_ = false;
  std::vector<std::string_view> declared_;  // The declared keys are sorted by name.
  std::string reply_;
  std::string error_;
  const int64_t grown_before_ =
      keyspace_.waiter != nullptr ? keyspace_.waiter->footprint.grown_bytes : 0;

  // These fields belong to the command that the script has called last.
  std::string bytes_;
  std::vector<Arguments::Span> spans_;
  std::string answer_;
  std::string refusal_;
  bool is_command_lacking_ = false;  // Redis has the command, but torc's scripts lack it.

  Sandbox sandbox_;
};

// An interpreter's history never shows in the outcome or the work of a run.
struct Interpreter {
  explicit Interpreter(size_t compiled_bytes_max) : compiler(snapshot, compiled_bytes_max) {}

  Snapshot snapshot{Run::prepare};
  Compiler compiler;
};

// Loan borrows an interpreter for one run. A script that pauses keeps its interpreter, and may end
// on another thread.
class Loan {
 public:
  Loan() {
    Shelf& shelf = shelf_of_thread();
    is_first_ = shelf.first != nullptr;
    lent_ = std::move(is_first_ ? shelf.first : shelf.spare);
    if (lent_ == nullptr) lent_ = std::make_unique<Interpreter>(kCompiledBytesMax / 8);
  }
  ~Loan() {
    Shelf& shelf = shelf_of_thread();
    (is_first_ ? shelf.first : shelf.spare) = std::move(lent_);
  }
  Loan(const Loan&) = delete;
  Loan& operator=(const Loan&) = delete;

  Interpreter& operator*() const { return *lent_; }

 private:
  struct Shelf {
    std::unique_ptr<Interpreter> first = std::make_unique<Interpreter>(kCompiledBytesMax);
    std::unique_ptr<Interpreter> spare;
  };

  // This is not inlined, so that the compiler keeps no address of a thread's shelf across a pause.
  [[gnu::noinline]] static Shelf& shelf_of_thread() {
    thread_local Shelf shelf;
    return shelf;
  }

  std::unique_ptr<Interpreter> lent_;
  bool is_first_;
};

}  // namespace
}  // namespace lua

pb::StepOutcome run_script(const pb::Step& step, Keyspace& keyspace) {
  pb::StepOutcome refusal;
  if (!step.has_script()) {
    refusal.set_error(step.has_function() ? "ERR Function not found" : kNoScript);
    return refusal;
  }
  const lua::Loan loan;
  auto& [snapshot, compiler] = *loan;
  const lua::Compiled& script = compiler.compile(step.script(), step.has_function());
  const uint64_t turn = keyspace.work / lua::kWorkOfTurn;
  keyspace.work += script.work;
  if (!script.error.empty()) {
    refusal.set_error(script.error);
    refusal.set_aborts(script.has_met_limit);
    return refusal;
  }
  pb::StepOutcome outcome = lua::Run(snapshot, script.image, step, keyspace).run(script);
  // Other scripts get a turn between two scripts too, since a transaction may have many short ones.
  if (keyspace.waiter != nullptr && !outcome.aborts() && keyspace.work / lua::kWorkOfTurn != turn &&
      turn > 0) {
    keyspace.waiter->await_turn();
  }
  return outcome;
}

std::string flaw_of_script(std::string_view script) {
  return (*lua::Loan()).compiler.compile(script).error;
}

std::expected<pb::Library, std::string> load_library(std::string_view code, uint64_t& work) {
  if (code.size() > kScriptBytesMax) return std::unexpected("TOOBIG a library can have 1 MiB");
  const lua::Loan loan;
  auto& [snapshot, compiler] = *loan;
  const lua::Compiled& compiled = compiler.compile(code, true);
  work += compiled.work;
  if (!compiled.error.empty()) return std::unexpected(compiled.error);
  const lua::Sandbox sandbox(snapshot, work, kWorkMax, nullptr, nullptr, compiled.image);
  lua_State* const state = sandbox.state();
  // The function that loads a library takes the place of Run::main() on the stack.
  lua_getfield(state, LUA_REGISTRYINDEX, lua::kLoadMain);
  lua_replace(state, 1);
  const bool has_run = lua::call_main(state, compiled, 1);
  if (sandbox.limit_met() != nullptr) return std::unexpected(sandbox.limit_met());
  if (!has_run) {
    return std::unexpected("ERR Error registering functions: ERR " +
                           std::string(lua::text_at(state, -1).substr(0, lua::kErrorBytesMax)));
  }
  auto library = lua::describe_functions(state);
  if (!library) return library;
  library->set_name(compiled.library);
  library->set_code(std::string(code));
  return library;
}

}  // namespace torc::node
