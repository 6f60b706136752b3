#include "daemon/node/transactions/steps_run.h"

#include <algorithm>
#include <utility>

#include "daemon/node/time/clock_alarms.h"
#include "daemon/node/values/steps.h"

namespace torc::node {
namespace {

// `blank` tells the time, and whether to hurry. False: the rest has to run elsewhere.
bool run_requests(StepsRun& run, const Keyspace& blank) {
  std::vector<Key*> places;
  std::vector<Key> own;
  for (uint64_t work = 0; run.replies.size() < run.requests.size() && work < kWorkMax;) {
    const TransactionRequest& request = *run.requests[run.replies.size()];
    size_t elements = 0;
    places.clear();
    for (const TransactionRequest::Key& key : request.keys) {
      const Key& found =
          *places.emplace_back(run.requests.size() == 1 ? &run.keys[places.size()]
                                                        : &*std::ranges::lower_bound(
                                                              run.keys, key.name, {}, &Key::name));
      if (found.state.type != ValueType::kString) elements += found.state.value->size();
    }
    if (blank.is_hurried && (work > kQuickWorkMax || takes_long(request.command, elements)))
      return false;
    own.clear();
    for (Key* const place : places) own.push_back(std::move(*place));
    Keyspace keyspace = blank;
    keyspace.keys = own;
    pb::AtomicOutcome outcome = apply(request.command, keyspace);
    for (size_t i = 0; i < own.size(); ++i) *places[i] = std::move(own[i]);
    if (keyspace.is_cut_short) return false;
    work += keyspace.work;
    run.has_read_time |= keyspace.has_read_time;
    run.has_begun_lifetime |= keyspace.has_begun_lifetime;
    run.replies.push_back(outcome.refused_bytes() > 0 ? Reply(LargeReply{outcome.refused_bytes()})
                                                      : AtomicReply{std::move(outcome)});
  }
  return true;
}

}  // namespace

ErrorReply too_large_error(const std::string& verb) {
  return {ErrorReply::kTooBig, "the transaction would " + verb + " more than " +
                                   std::to_string(TransactionRequest::kBytesMax >> 20) +
                                   " MiB of values"};
}

std::optional<ErrorReply> ReadBytes::add(size_t bytes) {
  constexpr size_t kAlwaysBytes = 64 << 10;
  bytes_ += bytes;
  services_.bytes += bytes;
  if (bytes_ > TransactionRequest::kBytesMax) return too_large_error("read");
  if (bytes_ <= kAlwaysBytes || services_.bytes <= TransactionServices::kBytesMax) return {};
  return ErrorReply{ErrorReply::kUnavailable, "other transactions hold too many large values"};
}

void run_steps(TransactionServices& services, StepsRun run, Instant until, const StepsThen& then) {
  const std::optional<uint64_t> now_ms = services.expiry.now_ms();
  const std::optional<uint64_t> begin_ms = services.expiry.begin_ms();
  Keyspace blank{.now_ms = now_ms.value_or(0),
                 .margin_ms = now_ms ? begin_ms.value_or(*now_ms) - *now_ms : 0,
                 .is_hurried = true};
  const bool refuses_lifetimes = services.time.refuses_lifetimes();
  const auto judge = [=](StepsRun& done) -> std::expected<StepsRun, ErrorReply> {
    if (!now_ms && (done.has_read_time || done.has_begun_lifetime))
      return std::unexpected(ErrorReply{ErrorReply::kUnavailable, kNoClocksWords});
    if (done.has_begun_lifetime && refuses_lifetimes)
      return std::unexpected(ErrorReply{ErrorReply::kUnavailable, kClocksDifferWords});
    return std::move(done);
  };
  if (run_requests(run, blank)) return then(judge(run));

  Runtime& runtime = services.runtime;
  blank.is_hurried = false;
  const bool runs_script = std::ranges::any_of(
      run.requests, [](const RequestPointer& request) { return has_script(request->command); });
  const auto job = std::make_shared<StepsRun>(std::move(run));
  const auto timer = std::make_shared<Deadlines::Handle>();
  const auto give_up = [then] {
    then(std::unexpected(
        ErrorReply{ErrorReply::kUnavailable,
                   "nothing has happened: other scripts have kept this daemon busy"}));
  };
  const Jobs::Id id = runtime.jobs.run(
      runs_script, [job, blank] { run_requests(*job, blank); },
      [=, &runtime](bool has_run) {
        runtime.inner.cancel(*timer);
        has_run ? then(judge(*job)) : give_up();
      });
  *timer = runtime.inner.at(until, [&runtime, id, give_up] {
    runtime.jobs.cancel(id);
    give_up();
  });
}

}  // namespace torc::node
