#include "daemon/node/coordinator/transaction_run.h"

#include <algorithm>
#include <utility>

#include "daemon/node/coordinator/draft.h"
#include "daemon/node/values/steps.h"

namespace torc::node {
namespace {

using Names = std::set<std::string, std::less<>>;

// The keys of a transaction while its requests change them.
class Drafts {
 public:
  Drafts(TransactionRun& transaction, const RunFacts& facts)
      : transaction_(transaction), facts_(facts) {
    drafts_.reserve(transaction.keys.size());
    keys_.reserve(transaction.keys.size());
    for (KeyRun& key : transaction.keys) {
      key.facts.pages = facts.pages;
      key.facts.may_take_long = facts.may_take_long;
      Draft& draft = drafts_.emplace_back(key.name, key.base, key.facts, run_);
      key.alive_until = run_.alive_until;
      draft.checkpoint();
      keys_.push_back(draft.key());
    }
  }

  Run::Need need() const { return run_.need; }
  bool has_done_enough() const {
    return is_obstructed_ || work_ > (facts_.may_take_long ? kWorkMax : kQuickWorkMax) ||
           (work_ > 0 && facts_.pages->has_used_enough());
  }

  Reply run(const TransactionRequest& request, Names& others) {
    if (request.withdrawal.is_made()) return withdrawn_error();
    places_.clear();
    for (const TransactionRequest::Key& key : request.keys) {
      const size_t place =
          request.keys.size() == keys_.size() ? places_.size() : *place_of(key.name);
      places_.push_back(place);
      if (key.watch.is_watched() &&
          (keys_[place].is_written || !drafts_[place].is_as_watched(key.watch))) {
        AtomicReply changed;
        changed.outcome.set_is_changed(true);
        return changed;
      }
    }
    for (const std::string& name : others) {
      if (const std::optional<size_t> place = place_of(name)) places_.push_back(*place);
    }
    if (!others.empty()) std::ranges::sort(places_);
    size_t elements = 0;
    for (const size_t place : places_) {
      const AtomicState& state = keys_[place].state;
      if (state.type != ValueType::kString) elements += state.value->size();
    }
    if (!facts_.may_take_long && takes_long(request.command, elements))
      run_.need = Run::Need::kThread;
    if (run_.need != Run::Need::kNothing) return {};

    own_.clear();
    for (const size_t place : places_) own_.push_back(std::move(keys_[place]));
    Keyspace keyspace = keyspace_for(own_, facts_);
    pb::AtomicOutcome outcome = apply(request.command, keyspace);
    for (size_t i = 0; i < own_.size(); ++i) keys_[places_[i]] = std::move(own_[i]);
    work_ += keyspace.work;
    note_needs(keyspace, facts_, run_);
    lacks_keys_ |= !keyspace.lacking.empty();
    for (const auto& [name, key] : keyspace.lacking) others.insert(name);
    is_obstructed_ = outcome.refused_bytes() > 0;
    if (is_obstructed_) return LargeReply{outcome.refused_bytes()};
    return AtomicReply{std::move(outcome)};
  }

  // Only now, so that all requests have named the pages and keys that they lack.
  void finish() {
    if (facts_.pages->refuses_since({})) {
      transaction_.error = too_many_pages();
      return;
    }
    if (facts_.pages->lacks() && run_.need == Run::Need::kNothing) run_.need = Run::Need::kPages;
    if (lacks_keys_ && run_.need == Run::Need::kNothing) run_.need = Run::Need::kKeys;
    size_t bytes = 0;
    for (size_t i = 0; i < keys_.size() && run_.need == Run::Need::kNothing; ++i) {
      KeyRun& key = transaction_.keys[i];
      key.is_intent = keys_[i].is_written;
      key.record = key.is_intent ? drafts_[i].intend(std::move(keys_[i]), transaction_.decision)
                                 : drafts_[i].finish();
      key.needs_checkpoint = drafts_[i].needs_checkpoint();
      bytes += key.is_intent ? drafts_[i].value_bytes() : 0;
    }
    if (facts_.pages->lacks() && run_.need == Run::Need::kNothing) run_.need = Run::Need::kPages;
    transaction_.error = run_.error;
    if (bytes > TransactionRequest::kBytesMax)
      transaction_.error = too_large_error("write", TransactionRequest::kBytesMax);
  }

 private:
  std::optional<size_t> place_of(std::string_view name) const {
    const auto at = std::ranges::lower_bound(keys_, name, {}, &Key::name);
    if (at == keys_.end() || at->name != name) return std::nullopt;
    return at - keys_.begin();
  }

  TransactionRun& transaction_;
  const RunFacts& facts_;
  Run run_;
  std::vector<Draft> drafts_;
  std::vector<Key> keys_;
  uint64_t work_ = 0;
  bool lacks_keys_ = false;
  bool is_obstructed_ = false;  // the last request is to come again, before those of its pipeline
  // Of one request, which sees no other keys.
  std::vector<size_t> places_;
  std::vector<Key> own_;
};

}  // namespace

ErrorReply too_large_error(const std::string& verb, size_t bytes_max) {
  return {ErrorReply::kTooBig, "the transaction would " + verb + " more than " +
                                   std::to_string(bytes_max >> 20) + " MiB of values"};
}

void TransactionRun::take_time(std::optional<uint64_t> now_ms, std::optional<uint64_t> begin_ms) {
  const bool stays = facts_.knows_time && std::ranges::none_of(keys, [this](const KeyRun& key) {
                       const uint64_t end = key.base.view().expires_at();
                       return end > facts_.past_ms && end <= key.facts.past_ms;
                     });
  if (!stays) {
    facts_ = {.past_ms = now_ms.value_or(0), .knows_time = now_ms.has_value()};
    for (const KeyRun& key : keys) {
      facts_.past_ms = std::max(facts_.past_ms, key.facts.past_ms);
      facts_.knows_time |= key.facts.knows_time;
    }
  }
  facts_.begin_ms = begin_ms;
  // A look has judged each expiry by the time at which it began, and stores no end.
  for (KeyRun& key : keys) {
    if (!key.facts.ballot) continue;
    key.facts.past_ms = facts_.past_ms;
    key.facts.knows_time = facts_.knows_time;
  }
}

Run::Need TransactionRun::run(PageSet& pages, bool may_take_long) {
  constexpr size_t kQuickKeysMax = 2048;
  size_t script_bytes = 0;
  for (const RequestPointer& request : requests) {
    for (const pb::AtomicStep& step : request->command.steps())
      script_bytes += step.script().size();
  }
  const bool is_quick =
      keys.size() <= kQuickKeysMax && kWorkPerScriptByte * script_bytes <= kQuickWorkMax;
  if (!may_take_long && !is_quick) return need = Run::Need::kThread;
  facts_.pages = &pages;
  facts_.may_take_long = may_take_long;
  facts_.limits = limits;
  Drafts drafts(*this, facts_);
  replies.clear();
  others.resize(requests.size());
  for (const RequestPointer& request : requests) {
    if (drafts.need() != Run::Need::kNothing || drafts.has_done_enough()) break;
    replies.push_back(drafts.run(*request, others[replies.size()]));
  }
  drafts.finish();
  return need = drafts.need();
}

}  // namespace torc::node
