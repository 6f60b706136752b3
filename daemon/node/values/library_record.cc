#include "daemon/node/values/library_record.h"

#include <algorithm>
#include <bit>
#include <set>
#include <utility>
#include <vector>

#include "daemon/node/values/lua/script.h"
#include "daemon/node/values/reply.h"
#include "daemon/node/values/script_record.h"
#include "daemon/node/values/words.h"
#include "daemon/rdb/value_reader.h"
#include "daemon/rdb/writer.h"

namespace torc::node {
namespace {

constexpr const char* kLibrariesTooLarge =
    "TOOBIG a library can have 1 MiB, and all together 8 MiB";

std::expected<std::vector<std::string>, std::string> codes_in_payload(std::string_view bytes) {
  const std::optional<rdb::Payload> payload = rdb::open_payload(bytes);
  if (!payload) return std::unexpected("ERR DUMP payload version or checksum are wrong");
  size_t taken = 0;
  bool fits = true;
  rdb::Input input(payload->value, [&](size_t size) {
    return fits = fits && size <= kScriptBytesMax && taken <= kAllScriptsBytesMax;
  });
  std::vector<std::string> codes;
  while (input.offset() < payload->value.size() && !input.failed()) {
    if (rdb::Opcode{input.fixed<uint8_t>()} != rdb::Opcode::kFunctions)
      return std::unexpected("ERR given type is not a function");
    if (codes.size() == kFunctionsMax) return std::unexpected(kTooManyFunctions);
    taken += codes.emplace_back(input.string()).size();
  }
  if (!input.failed()) return codes;
  return std::unexpected(fits ? "ERR Failed loading library payload" : kLibrariesTooLarge);
}

// Returns the error, if there is one.
std::string apply_library_change(pb::LibraryChange change, pb::Libraries& libraries) {
  std::set<std::string> names;
  const auto exists = [&change](const std::string& name) {
    return "ERR Library " + (change.is_restore() ? name : "'" + name + "'") + " already exists";
  };
  for (const pb::Library& library : change.added()) {
    if (!names.insert(library.name()).second) return exists(library.name());
  }
  const auto is_added_again = [&change](const pb::Library& library) {
    return change.is_repeatable() &&
           std::ranges::contains(change.added(), library.code(), &pb::Library::code);
  };
  if (change.kind() == pb::LibraryChange::DELETE) names.insert(change.deleted());
  pb::Libraries before = std::exchange(libraries, {});
  for (pb::Library& library : *before.mutable_all()) {
    if (!names.contains(library.name())) {
      if (change.kind() != pb::LibraryChange::FLUSH) *libraries.add_all() = std::move(library);
    } else if (change.kind() == pb::LibraryChange::APPEND && !is_added_again(library)) {
      return exists(library.name());
    }
  }
  if (change.kind() == pb::LibraryChange::DELETE && !change.is_repeatable() &&
      libraries.all_size() == before.all_size()) {
    return "ERR Library not found";
  }
  for (pb::Library& library : *change.mutable_added()) *libraries.add_all() = std::move(library);

  std::set<std::string> functions;
  for (const pb::Library& library : libraries.all()) {
    for (const pb::Library::Function& function : library.functions()) {
      if (!functions.insert(lower_case(function.name())).second)
        return "ERR Function " + function.name() + " already exists";
      if (functions.size() > kFunctionsMax) return kTooManyFunctions;
    }
  }
  return libraries.ByteSizeLong() > kAllScriptsBytesMax ? kLibrariesTooLarge : "";
}

void write_library(const pb::Library& library, bool with_code, ReplyWriter& writer) {
  writer.map(with_code ? 4 : 3);
  writer.bulk("library_name");
  writer.bulk(library.name());
  writer.bulk("engine");
  writer.bulk("LUA");
  writer.bulk("functions");
  writer.array(library.functions().size());
  for (const pb::Library::Function& function : library.functions()) {
    writer.map(3);
    writer.bulk("name");
    writer.bulk(function.name());
    writer.bulk("description");
    function.has_description() ? writer.bulk(function.description()) : writer.null();
    writer.bulk("flags");
    writer.set(std::popcount(function.flags()));
    for (size_t i = 0; i < kScriptFlags.size(); ++i) {
      if ((function.flags() >> i & 1) != 0) writer.simple(kScriptFlags[i]);
    }
  }
  if (!with_code) return;
  writer.bulk("library_code");
  writer.bulk(library.code());
}

void write_library_counts(const pb::Libraries& libraries, ReplyWriter& writer) {
  int64_t functions = 0;
  for (const pb::Library& library : libraries.all()) functions += library.functions_size();
  writer.map(2);
  writer.bulk("running_script");
  writer.null();  // No script ever blocks the daemon.
  writer.bulk("engines");
  writer.map(1);
  writer.bulk("LUA");
  writer.map(2);
  writer.bulk("libraries_count");
  writer.integer(libraries.all_size());
  writer.bulk("functions_count");
  writer.integer(functions);
}

}  // namespace

std::expected<pb::LibraryChange, std::string> library_change_of(const ScriptRequest& request,
                                                                uint64_t& work) {
  pb::LibraryChange change;
  change.set_kind(request.change);
  change.set_is_repeatable(request.is_repeatable);
  if (request.change == pb::LibraryChange::DELETE) change.set_deleted(request.words.front());
  if (request.verb == ScriptRequest::Verb::kRemoveLibraries) return change;
  change.set_is_restore(request.verb == ScriptRequest::Verb::kRestoreLibraries);
  const auto codes = change.is_restore() ? codes_in_payload(request.words.front()) : request.words;
  if (!codes) return std::unexpected(codes.error());
  size_t bytes = 0;
  for (const std::string& code : *codes) {
    if (work > kAllWorkMax) return std::unexpected("TOOBIG the libraries take too long to load");
    auto library = load_library(code, work);
    if (!library) return std::unexpected(library.error());
    bytes += library->ByteSizeLong();
    if (bytes > kAllScriptsBytesMax) return std::unexpected(kLibrariesTooLarge);
    *change.add_added() = *std::move(library);
  }
  return change;
}

pb::StepOutcome change_libraries(const std::string& serialized, Key& key) {
  pb::StepOutcome outcome;
  pb::LibraryChange change;
  pb::Libraries libraries;
  if (!change.ParseFromString(serialized) ||
      (key.state.value && change.kind() != pb::LibraryChange::FLUSH &&
       !libraries.ParseFromString(*key.state.value))) {
    outcome.set_error("ERR the stored libraries are damaged: FUNCTION FLUSH removes them");
    return outcome;
  }
  const int sum = libraries.all_size() + change.added_size();
  const bool is_flush = change.kind() == pb::LibraryChange::FLUSH;
  std::string success;
  ReplyWriter writer(success, Protocol::kResp2);
  const bool is_load = !change.is_restore() && change.added_size() > 0;
  is_load ? writer.bulk(change.added(0).name()) : writer.simple("OK");
  outcome.set_error(apply_library_change(std::move(change), libraries));
  if (!outcome.error().empty()) return outcome;
  outcome.set_value(std::move(success));
  outcome.set_removes_code(is_flush || libraries.all_size() != sum);
  key.state = {.value = libraries.SerializeAsString()};
  key.is_written = true;
  return outcome;
}

std::string report_libraries(const pb::Libraries& libraries, const ScriptRequest& request) {
  std::string text;
  ReplyWriter writer(text, request.protocol);
  if (request.verb == ScriptRequest::Verb::kCountLibraries) {
    write_library_counts(libraries, writer);
  } else if (request.verb == ScriptRequest::Verb::kDumpLibraries) {
    constexpr uint16_t kFirstVersionWithFunctions = 10;
    std::string payload;
    for (const pb::Library& library : libraries.all()) rdb::append_library(payload, library.code());
    rdb::seal_payload(payload, kFirstVersionWithFunctions);
    writer.bulk(payload);
  } else {
    const Glob pattern(request.words.empty() ? "*" : lower_case(request.words.front()));
    std::vector<const pb::Library*> listed;
    for (const pb::Library& library : libraries.all()) {
      if (pattern.matches(lower_case(library.name()))) listed.push_back(&library);
    }
    writer.array(listed.size());
    for (const pb::Library* library : listed) write_library(*library, request.with_code, writer);
  }
  return text;
}

}  // namespace torc::node
