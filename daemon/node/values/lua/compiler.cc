#include "daemon/node/values/lua/compiler.h"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <expected>
#include <optional>
#include <ranges>
#include <utility>

#include "daemon/input/quoting.h"
#include "daemon/node/values/lua/sandbox.h"
#include "daemon/node/values/lua/script.h"
#include "daemon/node/values/words.h"

namespace torc::node::lua {
namespace {

// A cache entry takes this much beside its text and its bytecode.
constexpr size_t kEntryBytes = 256;

// Returns whether a first line such as "#!lua flags=no-writes" forbids writes, or its error.
std::expected<bool, std::string> read_shebang(std::string_view line) {
  constexpr std::string_view kOption = "flags=";
  const auto refuse = [](const std::string& why, std::string_view word) {
    return std::unexpected("ERR " + why + ": " + escaped(word, 64));
  };
  bool is_read_only = false;
  for (bool is_first = true;; is_first = false) {
    std::string word;
    const auto is_taken = input::take_word(line, word);
    if (!is_taken) return std::unexpected("ERR Invalid engine in script shebang");
    if (!*is_taken) return is_read_only;
    if (is_first) {
      if (!equals_word(word, "#!LUA"))
        return std::unexpected("ERR Could not find scripting engine '" +
                               escaped(word.substr(2), 64) + "'");
      continue;
    }
    if (!word.starts_with(kOption)) return refuse("Unknown lua shebang option", word);
    for (const auto part : std::views::split(std::string_view(word).substr(kOption.size()), ',')) {
      const std::string_view flag(part.begin(), part.end());
      if (!std::ranges::contains(kScriptFlags, flag))
        return refuse("Unexpected flag in script shebang", flag);
      is_read_only |= flag == "no-writes";
    }
  }
}

// Returns the name in a library's first line, such as "#!lua name=mine".
std::expected<std::string, std::string> read_library_name(std::string_view code) {
  constexpr std::string_view kOption = "NAME=";
  constexpr const char* kInvalid = "ERR Invalid library metadata";
  if (!code.starts_with("#!")) return std::unexpected("ERR Missing library metadata");
  if (!code.contains('\n')) return std::unexpected(kInvalid);
  std::string_view line = code.substr(0, code.find('\n'));
  std::string engine;
  if (!input::take_word(line, engine)) return std::unexpected(kInvalid);
  std::optional<std::string> name;
  while (true) {
    std::string word;
    const auto is_taken = input::take_word(line, word);
    if (!is_taken) return std::unexpected(kInvalid);
    if (!*is_taken) break;
    if (!equals_word(word.substr(0, kOption.size()), kOption))
      return std::unexpected("ERR Invalid metadata value given: " + escaped(word, 64));
    if (name)
      return std::unexpected("ERR Invalid metadata value, name argument was given multiple times");
    name = word.substr(kOption.size());
  }
  if (!name) return std::unexpected("ERR Library name was not given");
  if (!is_plain_name(*name)) return std::unexpected(std::string("ERR Library") + kNamesRule);
  if (equals_word(engine, "#!LUA")) return *name;
  return std::unexpected("ERR Engine '" + escaped(engine.substr(2), 64) + "' not found");
}

// Pushes the compiled function, or else returns the error.
std::string parse_code(lua_State* state, std::string_view code, bool is_library) {
  const std::string prefix =
      is_library ? "ERR Error compiling function: " : "ERR Error compiling script (new function): ";
  if (code.starts_with(LUA_SIGNATURE[0])) return prefix + "bytecode is not taken";
  // The collector is stopped, since the parser uses strings that the collector does not know of.
  lua_gc(state, LUA_GCSTOP, 0);
  // The parser gets the code in pieces, with a check of the limits before each, since some long
  // expressions take it quadratic time.
  const auto next_piece = [](lua_State* reading, void* unread, size_t* size) {
    constexpr size_t kPieceBytes = 4096;
    std::string_view& rest = *static_cast<std::string_view*>(unread);
    *size =
        rest.empty() || Sandbox::of(reading).may_go_on() ? std::min(rest.size(), kPieceBytes) : 0;
    return std::exchange(rest, rest.substr(*size)).data();
  };
  const int failed =
      lua_load(state, next_piece, &code, is_library ? kLibraryChunkName : kChunkName);
  if (const char* const limit = Sandbox::of(state).limit_met()) return limit;
  return failed != 0 ? prefix + std::string(text_at(state, -1).substr(0, kErrorBytesMax)) : "";
}

Compiled compile_anew(Snapshot& snapshot, std::string_view script, bool is_library) {
  Compiled compiled;
  if (is_library) {
    const auto name = read_library_name(script);
    if (!name) return {.error = name.error()};
    compiled.library = *name;
    script.remove_prefix(script.find('\n'));
  } else if (script.starts_with("#!")) {
    const size_t end = script.find('\n');
    if (end == std::string_view::npos) return {.error = "ERR Invalid script shebang"};
    const auto is_read_only = read_shebang(script.substr(0, end));
    if (!is_read_only) return {.error = is_read_only.error()};
    compiled.is_read_only = *is_read_only;
    script.remove_prefix(end);  // The newline stays, so the lines keep their numbers.
  }
  uint64_t work = script.size();
  const Sandbox sandbox(snapshot, work);
  compiled.error = parse_code(sandbox.state(), script, is_library);
  compiled.has_met_limit = sandbox.limit_met() != nullptr;
  compiled.work = work;
  if (!compiled.error.empty()) return compiled;
  const auto append = [](lua_State*, const void* bytes, size_t size, void* bytecode) {
    static_cast<std::string*>(bytecode)->append(static_cast<const char*>(bytes), size);
    return 0;
  };
  lua_dump(sandbox.state(), append, &compiled.bytecode);
  compiled.bytecode.shrink_to_fit();
  return compiled;
}

void make_image(Snapshot& snapshot, Compiled& compiled) {
  // Smaller bytecode loads as quickly as an image is copied, and larger does not fit the arena.
  constexpr size_t kBytecodeMin = 4 << 10;
  constexpr size_t kBytecodeMax = 128 << 10;
  const std::string& bytecode = compiled.bytecode;
  if (bytecode.size() < kBytecodeMin || bytecode.size() > kBytecodeMax) return;
  const Sandbox sandbox(snapshot, compiled.work);
  if (luaL_loadbuffer(sandbox.state(), bytecode.data(), bytecode.size(), kChunkName) == 0)
    compiled.image = snapshot.capture();
  if (!compiled.image.empty()) std::string().swap(compiled.bytecode);
}

}  // namespace

bool is_plain_name(std::string_view name) {
  const auto is_plain = [](char c) { return absl::ascii_isalnum(c) || c == '_'; };
  return !name.empty() && std::ranges::all_of(name, is_plain);
}

const Compiled& Compiler::compile(std::string_view script, bool is_library) {
  // Because of its first line, no text compiles both as a script and as a library.
  const auto found = known_.find(script);
  if (found != known_.end() && found->second.library.empty() != is_library) return found->second;
  Compiled compiled = compile_anew(snapshot_, script, is_library);
  if (!compiled.error.empty()) return refused_ = std::move(compiled);
  make_image(snapshot_, compiled);
  const size_t bytes =
      kEntryBytes + script.size() + compiled.bytecode.size() + compiled.image.size();
  // A full cache is emptied. The scripts that are still in use come back at the price of one
  // compilation each.
  if (bytes_ + bytes > bytes_max_) {
    known_.clear();
    bytes_ = 0;
  }
  bytes_ += bytes;
  return known_.emplace(script, std::move(compiled)).first->second;
}

}  // namespace torc::node::lua
