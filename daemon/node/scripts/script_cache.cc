#include "daemon/node/scripts/script_cache.h"

#include <utility>

#include "daemon/node/values/script_record.h"
#include "daemon/node/values/steps.h"

namespace torc::node {

const std::string* ScriptCache::find(const std::string& sha) const {
  const auto found = scripts_.find(sha);
  return found != scripts_.end() ? &found->second : nullptr;
}

void ScriptCache::take(std::string_view value) {
  scripts_.clear();
  for (const std::string_view script : storage::scripts_in(value))
    scripts_.emplace(sha_of(script), script);
}

void ScriptCache::add(std::string script, bool is_for_good, Instant deadline, Then then) {
  StepsRequest request{.key = key_, .command = {}};
  pb::Step& step = *request.command.add_steps();
  step.set_kind(pb::Step::KEEP_SCRIPT);
  step.set_script(script);
  step.set_is_for_good(is_for_good);
  const auto on_added = [this, script = std::move(script), then = std::move(then)](Reply& reply) {
    const auto* const done = std::get_if<StepsReply>(&reply);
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
  StepsRequest request{.key = key_, .command = {}};
  add_call(request.command, {"DEL", request.key});
  runtime_.inner.ask(std::move(request), {}, [this, then = std::move(then)](Reply& reply) {
    if (const auto* const error = std::get_if<ErrorReply>(&reply)) return then(error);
    runtime_.inner.at(runtime_.now.at + kLease, [then] { then(nullptr); });
  });
}

}  // namespace torc::node
