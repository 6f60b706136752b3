#include "daemon/node/scripts/script_desk.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "daemon/node/owners/request_rules.h"
#include "daemon/node/scripts/answers.h"
#include "daemon/node/values/lua/script.h"
#include "daemon/node/values/reply.h"
#include "daemon/node/values/script_record.h"
#include "daemon/node/values/script_steps.h"

namespace torc::node {
namespace {

// One that gets its text from the desk.
bool is_script(const pb::Step& step) {
  return step.kind() == pb::Step::SCRIPT && step.key().empty();
}

bool is_script_request(const pb::Step& step) {
  return step.kind() == pb::Step::SCRIPT_REQUEST;
}

bool is_eval(const pb::Step& step) {
  return is_script(step) && !step.has_function();
}

ErrorReply late_replicas() {
  return {ErrorReply::kUnavailable, "too few replicas have answered in time"};
}

}  // namespace

bool ScriptDesk::prepare(RequestId& id, Request& request) {
  pb::StepList* const command = command_of(request);
  const auto is_for_desk = [](const pb::Step& step) {
    return is_script(step) || step.publishes() || is_script_request(step);
  };
  if (command == nullptr || std::ranges::none_of(command->steps(), is_for_desk)) return true;
  const auto is_cached = [this](const pb::Step& step) {
    // What follows a change in its pipeline must not get its texts before that is made.
    if (!is_script(step)) return !is_script_request(step);
    return (step.has_function() ? libraries_.is_fresh() : cache_.is_fresh()) &&
           text_of(step) != nullptr;
  };
  if (!std::ranges::all_of(command->steps(), is_cached) || is_too_long(*command)) return false;
  complete(*command);
  id = runtime_.inner.expect(publishing_for(id));
  return true;
}

const std::string* ScriptDesk::text_of(const pb::Step& step) const {
  return step.has_function() ? libraries_.find(step.function()) : cache_.find(step.sha());
}

bool ScriptDesk::is_too_long(const pb::StepList& command) const {
  if (command.steps_size() == 1) return false;
  std::map<std::string_view, size_t> given;
  size_t bytes = 0;
  for (const pb::Step& step : command.steps()) {
    if (!is_script(step) && !step.has_script()) continue;
    size_t& text_bytes = given[step.sha()];
    const std::string* const text = step.has_script() ? &step.script() : text_of(step);
    if (text != nullptr) text_bytes = text->size();
    bytes += text_bytes;
  }
  return bytes > TransactionRequest::kBytesMax;
}

void ScriptDesk::wait(RequestId id, Request request) {
  const uint64_t number = ++last_number_;
  const Instant deadline = runtime_.now.at + request_timeout(*cluster_.view);
  Waiter& waiter = waiting_.emplace(number, Waiter{id, std::move(request), deadline}).first->second;
  if (std::ranges::none_of(command_of(waiter.request)->steps(), &pb::Step::has_function))
    return wait_for_scripts(number);
  // No function runs by a copy that is older than its request.
  waiter.timer = runtime_.inner.at(deadline, [this, number] { give_up(number, late_replicas()); });
  libraries_.refresh([this, number](const ErrorReply* error) {
    if (!waiting_.contains(number)) return;
    error != nullptr ? give_up(number, *error) : wait_for_scripts(number);
  });
}

void ScriptDesk::wait_for_scripts(uint64_t number) {
  Waiter& waiter = waiting_.at(number);
  if (std::ranges::none_of(command_of(waiter.request)->steps(), is_eval))
    return run_waiter(number, nullptr);
  runtime_.inner.cancel(waiter.timer);
  waiter.timer =
      runtime_.inner.at(runtime_.now.at + kCacheWaitMax, [this, number] { on_waited(number); });
  cache_.refresh([this, number](const ErrorReply* error) { on_refreshed(number, error); });
}

bool ScriptDesk::complete(pb::StepList& command) const {
  if (is_too_long(command)) return true;                 // run() refuses it
  std::map<std::string_view, const std::string*> given;  // by earlier steps
  bool is_flushed = false;
  bool is_complete = true;
  for (pb::Step& step : *command.mutable_steps()) {
    if (flushes_scripts(step)) {
      given.clear();
      is_flushed = true;
    }
    if (step.has_script() && !step.has_function()) given.emplace(step.sha(), &step.script());
    if (!is_script(step) || step.has_script()) continue;
    const auto earlier = given.find(step.sha());
    if (is_flushed && is_eval(step) && earlier == given.end()) continue;
    const std::string* const script = earlier != given.end() ? earlier->second : text_of(step);
    if (script != nullptr) step.set_script(*script);
    is_complete &= script != nullptr || step.has_function();
  }
  return is_complete;
}

void ScriptDesk::on_refreshed(uint64_t number, const ErrorReply* error) {
  const auto found = waiting_.find(number);
  if (found == waiting_.end()) return;
  if (error != nullptr) return run_waiter(number, error);
  // As in Redis, EVAL makes its script known.
  std::map<std::string, std::string> unknown;
  for (const pb::Step& step : command_of(found->second.request)->steps()) {
    if (is_eval(step) && step.has_script() && cache_.find(step.sha()) == nullptr)
      unknown.emplace(step.sha(), step.script());
  }
  if (unknown.empty()) return run_waiter(number, nullptr);
  const auto awaited = std::make_shared<size_t>(unknown.size());
  const Instant deadline = found->second.deadline;
  for (auto& [sha, script] : unknown) {
    add(std::move(script), false, deadline,
        [this, number, awaited](const ErrorReply*, const std::string&) {
          if (--*awaited == 0) run_waiter(number, nullptr);
        });
  }
}

void ScriptDesk::add(std::string script, bool is_for_good, Instant deadline, Added then) {
  struct Check {
    std::string script;
    std::string flaw{};
  };
  const auto check = std::make_shared<Check>(std::move(script));
  const auto compile = [check] { check->flaw = flaw_of_script(check->script); };
  const auto go_on = [this, check, is_for_good, deadline, then = std::move(then)](bool has_run) {
    const ErrorReply busy = busy_with_scripts();
    if (!has_run || !check->flaw.empty()) return then(has_run ? nullptr : &busy, check->flaw);
    cache_.add(std::move(check->script), is_for_good, deadline,
               [then](const ErrorReply* error) { then(error, {}); });
  };
  if (check->script.size() * kWorkPerScriptByte > kQuickWorkMax) {
    runtime_.jobs.run(true, compile, go_on);
    return;
  }
  compile();
  go_on(true);
}

void ScriptDesk::on_waited(uint64_t number) {
  Waiter& waiter = waiting_.at(number);
  if (complete(*command_of(waiter.request))) return run_waiter(number, nullptr);
  waiter.timer = runtime_.inner.at(waiter.deadline, [this, number] {
    const ErrorReply error = late_replicas();
    run_waiter(number, &error);
  });
}

// `error`: why the cache may lack scripts. Else a step without its text answers NOSCRIPT.
void ScriptDesk::run_waiter(uint64_t number, const ErrorReply* error) {
  const auto found = waiting_.find(number);
  if (found == waiting_.end()) return;
  if (!complete(*command_of(found->second.request)) && error != nullptr)
    return give_up(number, *error);
  runtime_.inner.cancel(found->second.timer);
  run(std::move(waiting_.extract(found).mapped()));
}

void ScriptDesk::give_up(uint64_t number, const ErrorReply& error) {
  const auto taken = waiting_.extract(number);
  runtime_.inner.cancel(taken.mapped().timer);
  runtime_.answer(taken.mapped().id, ErrorReply{ErrorReply::kUnavailable,
                                                "the scripts cannot be read: " + error.message});
}

void ScriptDesk::run(Waiter waiter) {
  if (is_too_long(*command_of(waiter.request))) {
    return runtime_.answer(
        waiter.id, ErrorReply{ErrorReply::kTooBig,
                              "the texts of the transaction's scripts have more than 64 MiB"});
  }
  runtime_.inner.ask(std::move(waiter.request), waiter.deadline, publishing_for(waiter.id));
}

InnerRequests::Then ScriptDesk::publishing_for(RequestId id) {
  return [this, id](Reply& reply) {
    if (auto* const done = std::get_if<StepsReply>(&reply)) {
      for (pb::Publication& publication : *done->outcome.mutable_publications()) {
        const auto sent = std::make_shared<const pb::Publication>(std::move(publication));
        const int64_t receivers = broker_.publish(sent);
        if (!sent->has_step() || std::cmp_greater_equal(sent->step(), done->outcome.steps_size()))
          continue;
        std::string& text =
            *done->outcome.mutable_steps(static_cast<int>(sent->step()))->mutable_value();
        text.clear();
        ReplyWriter(text, Protocol::kResp2).integer(receivers);
      }
      done->outcome.clear_publications();
      if (std::ranges::any_of(done->outcome.steps(), &pb::StepOutcome::removes_code)) {
        runtime_.inner.at(runtime_.now.at + LeasedCopy::kLease,
                          [this, id, late = std::move(*done)] { runtime_.reply(id, late); });
        return;
      }
    }
    runtime_.note_time_spent(id, runtime_.inner.time_spent());
    runtime_.reply(id, std::move(reply));
  };
}

void ScriptDesk::on_script(RequestId id, ScriptRequest request) {
  auto answer = [this, id, request](const ErrorReply* error) {
    if (error != nullptr) return runtime_.answer(id, *error);
    runtime_.answer(id, TextReply{script_reply(cache_.all(), request)});
  };
  switch (request.verb) {
    case ScriptRequest::Verb::kLoad:
      return add(std::move(request.words.front()), true, {},
                 [this, id, answer](const ErrorReply* error, const std::string& flaw) {
                   if (flaw.empty()) return answer(error);
                   runtime_.answer(id, error_text(flaw));
                 });
    case ScriptRequest::Verb::kExists:
    case ScriptRequest::Verb::kList:
    case ScriptRequest::Verb::kShow:
      return cache_.refresh(std::move(answer));
    case ScriptRequest::Verb::kFlush:
      return cache_.flush(std::move(answer));
    case ScriptRequest::Verb::kLoadLibrary:
    case ScriptRequest::Verb::kRestoreLibraries:
    case ScriptRequest::Verb::kRemoveLibraries:
      return libraries_.change(id, std::move(request));
    case ScriptRequest::Verb::kListLibraries:
    case ScriptRequest::Verb::kDumpLibraries:
    case ScriptRequest::Verb::kCountLibraries:
      return libraries_.report(id, std::move(request));
  }
}

}  // namespace torc::node
