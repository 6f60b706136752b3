#include "daemon/node/scripts/library_cache.h"

#include <memory>
#include <utility>

#include "daemon/node/scripts/answers.h"
#include "daemon/node/values/library_record.h"
#include "daemon/node/values/words.h"

namespace torc::node {

const std::string* LibraryCache::find(const std::string& function) const {
  const auto found = codes_.find(function);
  return found != codes_.end() ? found->second : nullptr;
}

void LibraryCache::take(std::string_view value) {
  codes_.clear();
  if (!libraries_.ParseFromString(std::string(value))) libraries_.Clear();
  for (const pb::Library& library : libraries_.all()) {
    for (const pb::Library::Function& function : library.functions())
      codes_.emplace(lower_case(function.name()), &library.code());
  }
}

void LibraryCache::report(RequestId id, ScriptRequest request) {
  refresh([this, id, request = std::move(request)](const ErrorReply* error) {
    if (error != nullptr) return runtime_.answer(id, *error);
    TextReply reply;
    reply.text = report_libraries(libraries_, request);
    runtime_.answer(id, std::move(reply));
  });
}

void LibraryCache::change(RequestId id, ScriptRequest request) {
  const auto made = std::make_shared<std::expected<pb::LibraryChange, std::string>>();
  const auto make = [made, request = std::move(request)] {
    uint64_t work = 0;
    *made = library_change_of(request, work);
  };
  runtime_.jobs.run(true, make, [this, id, made](bool has_run) {
    if (!has_run) return runtime_.answer(id, busy_with_scripts());
    made->has_value() ? store(id, **made) : runtime_.answer(id, error_text(made->error()));
  });
}

void LibraryCache::store(RequestId id, const pb::LibraryChange& change) {
  StepsRequest request{.key = key_, .command = {}};
  pb::Step& step = *request.command.add_steps();
  step.set_kind(pb::Step::CHANGE_LIBRARIES);
  step.set_value(change.SerializeAsString());
  runtime_.inner.ask(std::move(request), {}, [this, id](Reply& reply) {
    const auto* const done = std::get_if<StepsReply>(&reply);
    if (done == nullptr) return runtime_.answer(id, std::get<ErrorReply>(reply));
    const pb::StepOutcome& outcome = done->outcome.steps(0);
    if (!outcome.error().empty()) return runtime_.answer(id, error_text(outcome.error()));
    const TextReply success{outcome.value()};
    // A daemon that misses a function reads the key anyway.
    if (!outcome.removes_code()) return runtime_.answer(id, success);
    runtime_.inner.at(runtime_.now.at + kLease,
                      [this, id, success] { runtime_.answer(id, success); });
  });
}

}  // namespace torc::node
