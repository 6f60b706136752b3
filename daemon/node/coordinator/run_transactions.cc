#include "daemon/node/coordinator/run_transactions.h"

#include <algorithm>
#include <utility>

#include "daemon/node/coordinator/long_run.h"
#include "daemon/node/values/call.h"
#include "daemon/node/values/steps.h"
#include "storage/transactions/intent.h"

namespace torc::node {
namespace {

using Need = Run::Need;

// Transactions whose values have more bytes run on another thread, where their memory is charged.
constexpr size_t kQuickValueBytesMax = 1 << 20;

// Returns the guess that a record gives. An intent is taken as committed, since most intents do
// commit.
KeyState state_of_peek(std::string_view key, std::string_view encoded, uint64_t past_ms,
                       bool takes_root) {
  storage::RecordView record = storage::RecordView::parse(encoded).value_or(storage::RecordView());
  std::string bytes;
  if (!record.lock.empty()) record = storage::resolved(key, record, "", bytes);
  if (record.tombstone || !record.is_live(past_ms) ||
      (!takes_root && storage::is_collection(record.type) && storage::is_root(record.value))) {
    return {};
  }
  return {std::string(record.value), record.expiry_ms, record.type};
}

// Transactions has the keys of a batch's transactions while these change them.
class Transactions {
 public:
  Transactions(std::span<Draft> drafts, Effort& effort, Run& run)
      : drafts_(drafts), effort_(effort), run_(run) {
    keys_.reserve(drafts.size());
    for (Draft& draft : drafts) {
      draft.checkpoint();
      keys_.push_back(draft.key());
    }
    if (run.own) effort.guess = [this](std::string_view name) { return guess(name); };
  }

  void run(std::span<const Command> commands) {
    if (is_void()) return;
    if (const std::unique_ptr<Trial> trial = std::move(run_.trial);
        !trial || !take(*trial, commands))
      run_each(commands);
    // A trial must be small: it is kept while the batch waits for locks, so no permit can cover it.
    constexpr size_t kTrialBytesMax = 4 << 20;
    // The run is given up only now, so that all transactions have named the pages and keys that
    // they lack.
    if (is_void()) return;
    if (guessed_.empty() && can_count_) return make_intents();
    run_.need = Need::kKeys;
    ++run_.guessing_runs;
    if (can_count_ && trial_bytes() <= kTrialBytesMax) keep_trial();
  }

 private:
  bool is_void() const { return run_.error || run_.need != Need::kNothing || lacks_pages_; }

  void run_each(std::span<const Command> commands) {
    if (!effort_.may_take_long && needs_thread(commands, run_)) run_.need = Need::kThread;
    run_.unnamed.resize(commands.size());
    for (size_t i = 0; i < commands.size() && run_.need == Need::kNothing; ++i) {
      // A transaction that lacks memory for its reply will come again, and the later ones of its
      // pipeline must not run before it.
      if (i > 0 && (effort_.has_done_enough() || run_.outcomes.back().is_large())) break;
      run_.outcomes.push_back({run_one(*commands[i].transaction(), run_.unnamed[i])});
    }
    if (effort_.pages.refuses_since({})) run_.error = too_many_pages();
    lacks_pages_ = effort_.pages.lacks();
  }

  Reply run_one(const TransactionRequest& request, std::set<std::string, std::less<>>& unnamed) {
    if (request.withdrawal.is_made()) return withdrawn_error();
    StepsReply reply;
    places_.clear();
    for (const TransactionRequest::Key& key : request.keys) {
      const size_t place =
          request.keys.size() == keys_.size() ? places_.size() : *place_of(key.name);
      places_.push_back(place);
      if (key.watch.is_watched() &&
          (keys_[place].is_written || !drafts_[place].is_as_watched(key.watch))) {
        reply.outcome.set_is_changed(true);
        return reply;
      }
    }
    for (const std::string& name : unnamed) {
      if (const std::optional<size_t> place = place_of(name)) places_.push_back(*place);
    }
    if (!unnamed.empty()) std::ranges::sort(places_);
    size_t elements = 0;
    for (const size_t place : places_) {
      const KeyState& state = keys_[place].state;
      if (state.type != ValueType::kString) elements += state.value->size();
    }
    if (!effort_.may_take_long && takes_long(request.command, elements)) {
      run_.need = Need::kThread;
      return {};
    }
    own_.clear();
    for (const size_t place : places_) own_.push_back(std::move(keys_[place]));
    Keyspace keyspace =
        run_steps(request.command, own_, run_.past_ms, run_.knows_time, effort_, run_, reply);
    for (size_t i = 0; i < own_.size(); ++i) keys_[places_[i]] = std::move(own_[i]);
    if (!keyspace.lacking.empty()) take_unnamed(keyspace, reply.outcome, unnamed);
    if (keyspace.disk.has_refused) return refusal_of(keyspace.disk);
    if (reply.outcome.refused_bytes() > 0) return LargeReply{reply.outcome.refused_bytes()};
    return reply;
  }

  std::optional<size_t> place_of(std::string_view name) const {
    const auto at = std::ranges::lower_bound(keys_, name, {}, &Key::name);
    if (at == keys_.end() || at->name != name) return std::nullopt;
    return at - keys_.begin();
  }

  // ---- Keys that a transaction has not named

  // Returns the key's state as the earlier transactions of this run have left it.
  KeyState guess(std::string_view name) {
    if (const std::optional<size_t> place = place_of(name)) {
      can_count_ &= !keys_[*place].copied_from;
      if (LongRun* const waiter = effort_.waiter) {
        waiter->footprint.read_bytes += root_bytes_of(keys_[*place].state);
        waiter->await_room(0);
      }
      effort_.work +=
          keys_[*place].state.value.transform(&std::string::size).value_or(0) / kBytesPerWork;
      return keys_[*place].state;
    }
    auto at = guessed_.lower_bound(name);
    if (at == guessed_.end() || at->first != name)
      at = guessed_.emplace_hint(at, name, Trial::Change{first_guess(name)});
    return at->second.after.value_or(at->second.before);
  }

  // The first runs guess from what this daemon has at hand, and the batch then asks for all guessed
  // keys at once. If that keeps leading to further keys, the script follows a chain, so later runs
  // wait for the record of each key. The last runs do not trust this daemon's copies either.
  KeyState first_guess(std::string_view name) {
    constexpr uint32_t kHastyRunsMax = 2;
    constexpr uint32_t kTrustingRunsMax = 4;
    constexpr size_t kQuickBytesMax = 4 << 20;
    const bool is_patient = run_.guessing_runs >= kHastyRunsMax;
    std::string record;
    if (effort_.waiter != nullptr) {
      if (peeked_bytes_ <= TransactionRequest::kBytesMax)
        record =
            effort_.waiter->await_record(name, run_.guessing_runs < kTrustingRunsMax, is_patient);
    } else if (is_patient && !effort_.may_take_long) {
      run_.need = Need::kThread;
    } else if (peeked_bytes_ < kQuickBytesMax) {
      record = run_.own.record(name, false).value_or("");
    }
    KeyState state = state_of_peek(name, record, run_.past_ms, is_patient || run_.trusts_own_roots);
    peeked_bytes_ += state.value ? state.value->size() : 0;
    return state;
  }

  void take_unnamed(Keyspace& keyspace, const pb::StepListOutcome& outcome,
                    std::set<std::string, std::less<>>& unnamed) {
    // A copied key refers to its source by name, which is gone after this run if the source was
    // only guessed.
    const auto is_copy = [](const Key& key) { return key.copied_from.has_value(); };
    const bool is_undone = outcome.steps().empty() || outcome.steps(0).aborts();
    // A run that has guessed has dropped its keyspace notifications, so it cannot count if any are
    // wanted.
    can_count_ &= keyspace.guess != nullptr && run_.notified.classes == 0;
    for (const size_t place : places_) {
      if (!is_copy(keys_[place]) || !keyspace.lacking.contains(*keys_[place].copied_from)) continue;
      can_count_ = false;
      keys_[place].state = {};
      keys_[place].copied_from.reset();
    }
    // The keys are freed one by one, since a million of them take much memory.
    for (auto& lacking = keyspace.lacking; !lacking.empty(); lacking.erase(lacking.begin())) {
      auto& [name, key] = *lacking.begin();
      unnamed.insert(unnamed.end(), name);
      can_count_ &= !is_copy(key);
      if (!key.is_written || is_undone || !can_count_) continue;
      if (const std::optional<size_t> place = place_of(name)) {
        keys_[*place].state = std::move(key.state);
        keys_[*place].is_written = true;
      } else {
        guessed_.at(name).after = std::move(key.state);
      }
    }
  }

  size_t trial_bytes() const {
    size_t bytes = 0;
    for (const Key& key : keys_) bytes += root_bytes_of(key.state);
    for (const auto& [name, change] : guessed_)
      bytes += root_bytes_of(change.before) + (change.after ? root_bytes_of(*change.after) : 0);
    return bytes;
  }

  void keep_trial() {
    if (std::ranges::any_of(keys_, [](const Key& key) { return key.copied_from.has_value(); }))
      return;
    for (size_t i = 0; i < keys_.size(); ++i) {
      Trial::Change change{drafts_[i].key().state};
      if (keys_[i].is_written) change.after = std::move(keys_[i].state);
      guessed_.emplace(keys_[i].name, std::move(change));
    }
    run_.trial =
        std::make_unique<Trial>(std::move(guessed_), std::move(run_.outcomes), run_.past_ms);
  }

  // Takes the result of the trial. Returns false if the trial has guessed wrong, or cannot be used.
  bool take(Trial& trial, std::span<const Command> commands) {
    const auto is_right = [](const Key& key, const auto& tried) {
      return key.name == tried.first && key.state == tried.second.before;
    };
    // A transaction with WATCH must run again, since a key may have been written meanwhile with the
    // value that it had before.
    const auto must_run = [](const Command& command) {
      const TransactionRequest& request = *command.transaction();
      return request.withdrawal.is_made() || std::ranges::any_of(request.keys, [](const auto& key) {
               return key.watch.is_watched();
             });
    };
    if (trial.past_ms != run_.past_ms || !std::ranges::equal(keys_, trial.keys, is_right) ||
        std::ranges::any_of(commands, must_run)) {
      return false;
    }
    for (auto key = keys_.begin(); auto& [name, change] : trial.keys) {
      key->is_written = change.after.has_value();
      if (change.after) key->state = *std::move(change.after);
      ++key;
    }
    run_.outcomes = std::move(trial.outcomes);
    lacks_pages_ = effort_.pages.lacks();
    return true;
  }

  // ---- Intents

  void make_intents() {
    for (size_t i = 0; i < keys_.size(); ++i) keys_[i].is_written |= run_.keys[i].notifies_end();
    run_.commits_at_once = run_.may_commit_at_once && can_commit_at_once();
    const bool intends_reads = run_.commits_at_once && run_.rules.keeps(Rule::kIntendRead);
    size_t bytes = 0;
    for (size_t i = 0; i < keys_.size() && run_.need == Need::kNothing; ++i) {
      if (keys_[i].is_written) {
        drafts_[i].intend(std::move(keys_[i]));
        bytes += drafts_[i].value_bytes();
      } else {
        intends_reads ? drafts_[i].intend_nothing() : drafts_[i].finish();
      }
    }
    if (bytes > kQuickValueBytesMax && !effort_.may_take_long) run_.need = Need::kThread;
    if (bytes > TransactionRequest::kBytesMax)
      run_.error = too_large_error("write", TransactionRequest::kBytesMax);
  }

  // A commit in one sync stores an intent even in each key that was only read, and recovery probes
  // all keys, so the keys must be few. They must also be in one database, since the flush of one
  // database must not abort what the transaction has written in another.
  bool can_commit_at_once() const {
    constexpr size_t kKeysMax = 1024;
    // So many keys may be only read, beyond two for each written key.
    constexpr size_t kReadKeysMax = 32;
    constexpr size_t kBytesMax = 128 << 10;
    const auto written = static_cast<size_t>(std::ranges::count_if(keys_, &Key::is_written));
    if (written == 0 || keys_.size() > std::min(kKeysMax, kReadKeysMax + 3 * written)) return false;
    size_t bytes = 0;
    for (size_t i = 0; i < keys_.size(); ++i) {
      if (storage::database_of(keys_[i].name) != storage::database_of(keys_[0].name)) return false;
      // No flush removes stored scripts, so they count as another database.
      if (storage::is_internal(keys_[i].name)) return false;
      bytes += keys_[i].name.size() + (keys_[i].is_written ? 0 : run_.keys[i].base.bytes);
    }
    return bytes <= kBytesMax;
  }

  std::span<Draft> drafts_;
  Effort& effort_;
  Run& run_;
  std::vector<Key> keys_;
  bool lacks_pages_ = false;
  decltype(Trial::keys) guessed_;  // These guessed keys are not in `keys_`.
  size_t peeked_bytes_ = 0;
  bool can_count_ = true;  // The run's result may be used if its guesses prove right.
  // `places_` and `own_` have the keys of the running transaction, which sees no others.
  std::vector<size_t> places_;
  std::vector<Key> own_;
};

}  // namespace

bool needs_thread(std::span<const Command> commands, const Run& run) {
  constexpr size_t kQuickKeysMax = 2048;
  size_t script_bytes = 0;
  for (const Command& command : run.trial ? commands.first(0) : commands) {
    for (const pb::Step& step : command.steps()->steps()) script_bytes += step.script().size();
  }
  return run.keys.size() > kQuickKeysMax || run.read_bytes() > kQuickValueBytesMax ||
         kWorkPerScriptByte * script_bytes > kQuickWorkMax;
}

void run_transactions(std::span<const Command> commands, std::span<Draft> drafts, Effort& effort,
                      Run& run) {
  Transactions(drafts, effort, run).run(commands);
}

}  // namespace torc::node
