#include "daemon/node/values/script_steps.h"

#include <utility>

#include "daemon/node/values/aborts.h"
#include "daemon/node/values/library_record.h"
#include "daemon/node/values/lua/script.h"
#include "daemon/node/values/reply.h"
#include "daemon/node/values/script_record.h"
#include "daemon/node/values/words.h"
#include "storage/types/stored_scripts.h"

namespace torc::node {
namespace {

using ScriptVerb = ScriptRequest::Verb;

// The value of the step is a byte each for the verb, the change and WITHCODE, and then the words.
constexpr size_t kScriptOptionBytes = 3;

ScriptRequest script_request_in(const pb::Step& step) {
  const std::string_view value = step.value();
  ScriptRequest request{.verb = static_cast<ScriptVerb>(value[0]),
                        .change = static_cast<pb::LibraryChange::Kind>(value[1]),
                        .with_code = value[2] != 0,
                        .protocol = step.is_resp3() ? Protocol::kResp3 : Protocol::kResp2};
  const storage::Elements words =
      storage::decode_collection(value.substr(kScriptOptionBytes)).value_or(storage::Elements());
  request.words.assign(words.begin(), words.end());
  if (step.has_script()) request.words.push_back(step.script());
  return request;
}

pb::StepOutcome script_error(std::string error) {
  pb::StepOutcome outcome;
  outcome.set_error(std::move(error));
  return outcome;
}

pb::StepOutcome run_on_scripts(const ScriptRequest& request, const pb::Step& step, Key& key,
                               uint64_t& work) {
  pb::StepOutcome outcome;
  std::map<std::string, std::string> scripts;
  if (request.verb == ScriptVerb::kLoad) {
    work += kWorkPerScriptByte * step.script().size();
    if (std::string flaw = flaw_of_script(step.script()); !flaw.empty())
      return script_error(std::move(flaw));
    outcome = keep_script(step, key);
    if (!outcome.error().empty()) return script_error("TOOBIG " + outcome.error());
  } else if (request.verb == ScriptVerb::kFlush) {
    key.state = {};
    key.is_written = true;
    outcome.set_removes_code(true);
  } else if (key.state.value) {
    work += key.state.value->size() / 2;  // Computing the digests takes this work.
    for (const std::string_view script : storage::scripts_in(*key.state.value))
      scripts.emplace(sha_of(script), script);
  }
  outcome.set_value(script_reply(scripts, request));
  return outcome;
}

pb::Libraries libraries_in(const Key& key) {
  pb::Libraries libraries;
  if (key.state.value && !libraries.ParseFromString(*key.state.value)) libraries.Clear();
  return libraries;
}

pb::StepOutcome run_on_libraries(const ScriptRequest& request, Key& key, uint64_t& work) {
  if (request.only_reads()) {
    pb::StepOutcome outcome;
    outcome.set_value(report_libraries(libraries_in(key), request));
    return outcome;
  }
  const auto change = library_change_of(request, work);
  return change ? change_libraries(change->SerializeAsString(), key) : script_error(change.error());
}

bool is_about_libraries(const ScriptRequest& request) {
  return request.verb >= ScriptVerb::kLoadLibrary;
}

uint64_t work_to_parse(const Key& key) {
  return key.state.value ? key.state.value->size() / kBytesPerWork : 0;
}

}  // namespace

std::string key_of(const ScriptRequest& request) {
  return is_about_libraries(request) ? storage::libraries_key() : storage::scripts_key();
}

StepsRequest as_step(ScriptRequest request) {
  StepsRequest single{.key = key_of(request), .command = {}};
  pb::Step& step = *single.command.add_steps();
  step.set_kind(pb::Step::SCRIPT_REQUEST);
  step.set_key(single.key);
  step.set_is_resp3(request.protocol == Protocol::kResp3);
  step.set_is_read_only(request.only_reads());
  step.set_wants_value(request.only_reads());
  storage::CollectionWriter words;
  if (request.verb == ScriptVerb::kLoad) {
    step.set_sha(sha_of(request.words.front()));
    step.set_script(std::move(request.words.front()));
    step.set_is_for_good(true);
  } else {
    for (const std::string& word : request.words) words.add(word);
  }
  const std::string options{static_cast<char>(request.verb), static_cast<char>(request.change),
                            static_cast<char>(request.with_code)};
  step.set_value(options + words.take());
  return single;
}

bool flushes_scripts(const pb::Step& step) {
  return step.kind() == pb::Step::SCRIPT_REQUEST &&
         static_cast<ScriptVerb>(step.value().front()) == ScriptVerb::kFlush;
}

pb::StepOutcome run_script_request(const pb::Step& step, Key& key, Keyspace& keyspace) {
  // The step needs another thread, since compiling, or going through all stored code, can take
  // long.
  keyspace.is_cut_short |= keyspace.is_hurried;
  if (keyspace.is_cut_short) return {};
  keyspace.work += work_to_parse(key);
  const ScriptRequest request = script_request_in(step);
  pb::StepOutcome outcome = is_about_libraries(request)
                                ? run_on_libraries(request, key, keyspace.work)
                                : run_on_scripts(request, step, key, keyspace.work);
  if (outcome.value().size() > keyspace.room) outcome = script_error(kTooMuch);
  outcome.set_aborts(aborts(outcome.error()));
  return outcome;
}

pb::StepOutcome run_function_in(const pb::Step& step, const Key& key, Keyspace& keyspace) {
  keyspace.work += work_to_parse(key);
  pb::Step call = step;
  call.clear_script();
  const pb::Libraries libraries = libraries_in(key);
  for (const pb::Library& library : libraries.all()) {
    keyspace.work += static_cast<uint64_t>(library.functions_size());
    for (const pb::Library::Function& function : library.functions()) {
      if (lower_case(function.name()) == step.function()) call.set_script(library.code());
    }
  }
  return run_script(call, keyspace);
}

std::string script_reply(const std::map<std::string, std::string>& scripts,
                         const ScriptRequest& request) {
  std::string text;
  ReplyWriter writer(text, Protocol::kResp2);
  if (request.verb == ScriptVerb::kExists) {
    writer.array(request.words.size());
    for (const std::string& sha : request.words) writer.integer(scripts.contains(sha) ? 1 : 0);
  } else if (request.verb == ScriptVerb::kShow) {
    const auto found = scripts.find(request.words.front());
    found != scripts.end() ? writer.bulk(found->second) : writer.error(kNoScript);
  } else if (request.verb == ScriptVerb::kList) {
    writer.array(scripts.size());
    for (const auto& [sha, script] : scripts) writer.bulk(script);
  } else {
    request.words.empty() ? writer.simple("OK") : writer.bulk(sha_of(request.words.front()));
  }
  return text;
}

}  // namespace torc::node
