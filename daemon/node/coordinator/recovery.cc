#include "daemon/node/coordinator/recovery.h"

#include <memory>
#include <utility>

#include "storage/transactions/decision.h"
#include "storage/upgrade/old_lock.h"

namespace torc::node {

// A decision that was deleted looks like an abort. That is safe: its intents were replaced first,
// under a ballot above that of any batch that still sees one, and such a batch answers only after a
// store.
void Recovery::decide(const std::string& name, bool has_committed, InnerRequests::Then then) {
  std::vector<InnerRequests::Then>& waiting = waiting_[name];
  waiting.push_back(std::move(then));
  if (waiting.size() > 1) return;
  Runtime& runtime = context_.runtime;
  // The transaction's coordinator stores the decision under this ballot without a promise, so
  // recovery needs a higher one.
  if (storage::is_decision_key(name)) runtime.observe(storage::ballot_of_decision(name).hlc);
  if (has_committed) return propose(name, true);
  using enum Command::Rewrite;
  context_.run(rewrite(name, runtime.keeps(Rule::kAbortIsWritten) ? kFencingWrite : kUnlessAgreed),
               [this, name](Reply& reply) {
                 if (const auto* const read = std::get_if<RecordReply>(&reply)) {
                   if (read->found && storage::is_undecided(name, read->value()))
                     return probe_keys(name, read->value());
                   const std::string text(storage::is_old_decision_key(name) ? read->value() : "");
                   context_.note(name, read->found ? std::optional(text) : std::nullopt);
                 }
                 end(name, reply);
               });
}

// One key without its intent is enough for an abort, whatever the probes of the other keys find.
void Recovery::probe_keys(const std::string& name, std::string_view keys) {
  struct Probes {
    size_t awaited;
    bool has_missed = false;
    std::optional<Reply> error{};
  };
  const storage::Elements listed = storage::keys_of_decision(keys);
  if (listed.empty() || !context_.runtime.keeps(Rule::kRecoverByIntents))
    return propose(name, false);
  const auto probes = std::make_shared<Probes>(listed.size());
  for (const std::string_view key : listed) {
    context_.run({.request = ProbeRequest{std::string(key), name}},
                 [this, name, probes](Reply& reply) {
                   if (probes->has_missed) return;
                   const auto* const found = std::get_if<IntegerReply>(&reply);
                   probes->has_missed = found != nullptr && found->value == 0;
                   if (probes->has_missed) return propose(name, false);
                   if (found == nullptr) probes->error = std::move(reply);
                   if (--probes->awaited == 0)
                     probes->error ? end(name, *probes->error) : propose(name, true);
                 });
  }
}

void Recovery::propose(const std::string& name, bool commits) {
  context_.run(proposal({name, commits}), [this, name](Reply& reply) {
    if (const auto* const verdict = std::get_if<IntegerReply>(&reply)) {
      context_.note(name, verdict->value == DecideRequest::kCommitted
                              ? std::optional<std::string>("")
                              : std::nullopt);
    }
    end(name, reply);
  });
}

void Recovery::end(const std::string& name, Reply& reply) {
  const auto waiting = waiting_.extract(name);
  for (const InnerRequests::Then& then : waiting.mapped()) then(reply);
}

}  // namespace torc::node
