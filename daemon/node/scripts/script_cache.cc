#include "daemon/node/scripts/script_cache.h"

#include <utility>

#include "daemon/node/values/script_record.h"
#include "daemon/node/values/steps.h"
#include "storage/stored_scripts.h"

namespace torc::node {

const std::string* ScriptCache::find(const std::string& sha) const {
  const auto found = scripts_.find(sha);
  return found != scripts_.end() ? &found->second : nullptr;
}

void ScriptCache::refresh(Then then) {
  waiting_.push_back(std::move(then));
  if (!is_reading_) read();
}

void ScriptCache::read() {
  is_reading_ = true;
  const auto on_read = [this, began = runtime_.now.at,
                        served = std::exchange(waiting_, {})](Reply& reply) {
    const auto* const error = std::get_if<ErrorReply>(&reply);
    fresh_until_ = (error != nullptr ? runtime_.now.at : began) + kLease;
    if (error == nullptr) take(std::get<GetReply>(reply));
    for (const Then& then : served) then(error);
    is_reading_ = false;
    if (!waiting_.empty()) read();
  };
  runtime_.inner.ask(GetRequest{.key = storage::scripts_key(), .level = {}}, {}, on_read);
}

void ScriptCache::take(const GetReply& read) {
  if (std::exchange(version_, read.version) == read.version && read.version) return;
  scripts_.clear();
  if (!read.found) return;
  for (const std::string_view script : storage::scripts_in(read.value()))
    scripts_.emplace(sha_of(script), script);
}

void ScriptCache::add(std::string script, bool is_for_good, Instant deadline, Then then) {
  AtomicRequest request{.key = storage::scripts_key(), .command = {}};
  pb::AtomicStep& step = *request.command.add_steps();
  step.set_kind(pb::AtomicStep::KEEP_SCRIPT);
  step.set_script(script);
  step.set_is_for_good(is_for_good);
  const auto on_added = [this, script = std::move(script), then = std::move(then)](Reply& reply) {
    const auto* const done = std::get_if<AtomicReply>(&reply);
    if (done == nullptr) return then(&std::get<ErrorReply>(reply));
    if (const std::string& refusal = done->outcome.steps(0).error(); !refusal.empty()) {
      const ErrorReply error{ErrorReply::kTooBig, refusal};
      return then(&error);
    }
    scripts_.emplace(sha_of(script), script);
    version_ = {};
    then(nullptr);
  };
  runtime_.inner.ask(std::move(request), deadline, on_added);
}

void ScriptCache::flush(Then then) {
  AtomicRequest request{.key = storage::scripts_key(), .command = {}};
  add_call(request.command, {"DEL", request.key});
  runtime_.inner.ask(std::move(request), {}, [this, then = std::move(then)](Reply& reply) {
    if (const auto* const error = std::get_if<ErrorReply>(&reply)) return then(error);
    runtime_.inner.at(runtime_.now.at + kLease, [then] { then(nullptr); });
  });
}

}  // namespace torc::node
