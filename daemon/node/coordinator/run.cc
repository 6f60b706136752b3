#include "daemon/node/coordinator/run.h"

#include <algorithm>
#include <utility>

#include "daemon/node/coordinator/draft.h"
#include "daemon/node/values/steps.h"

namespace torc::node {
namespace {

using Need = Run::Need;

// The commands behind so many bytes of answers wait for the next batch.
constexpr size_t kAnswerBytesMax = 256 << 10;

bool has_done_enough(const Effort& effort) {
  return effort.answer_bytes > kAnswerBytesMax || effort.pages.has_used_enough() ||
         effort.work > (effort.may_take_long ? kWorkMax : kQuickWorkMax);
}

bool publishes(const Outcome& outcome) {
  const auto* const done = std::get_if<AtomicReply>(&*outcome.reply);
  return done != nullptr && done->outcome.publications_size() > 0;
}

// Each has a key of its own, and takes its record. So the run cannot be repeated unless it is void.
void run_gets(std::span<const Command> commands, Run& run) {
  for (const KeyRun& key : run.keys) {
    if (!key.knows_time && key.base.view().expires_at() > key.past_ms) run.need = Need::kTime;
  }
  for (size_t i = 0; i < commands.size() && run.need == Need::kNothing; ++i) {
    KeyRun& key = run.keys[commands[i].row];
    Outcome outcome = read_outcome(*commands[i].as<GetRequest>(), std::move(key.base), key, run);
    // The size of a value is of use to the session in any case.
    const bool is_stopped = i > 0 && run.outcomes.back().is_obstructed() && !outcome.is_large();
    run.outcomes.push_back(is_stopped ? Outcome() : std::move(outcome));
  }
}

void run_on_single_keys(std::span<const Command> commands, std::span<Draft> drafts,
                        const Effort& effort, Run& run) {
  bool is_stopped = false;  // the rest of a pipeline
  for (const Command& command : commands) {
    Draft& draft = drafts[command.row];
    if (run.need != Need::kNothing) return;
    if (run.may_stop_early && !run.outcomes.empty() &&
        (has_done_enough(effort) || draft.is_behind())) {
      break;
    }
    is_stopped &= command.place != 0;
    Outcome& outcome = run.outcomes.emplace_back(is_stopped ? Outcome() : draft.run(command));
    outcome.needs_keys &= command.place == 0;
    // Messages leave as their keys are stored, which is in any order.
    is_stopped = outcome.is_obstructed() || (drafts.size() > 1 && publishes(outcome));
  }
  for (Draft& draft : drafts) draft.finish();
}

// The keys of transactions while these change them.
class Transactions {
 public:
  Transactions(std::span<Draft> drafts, Effort& effort, Run& run)
      : drafts_(drafts), effort_(effort), run_(run) {
    keys_.reserve(drafts.size());
    for (Draft& draft : drafts) {
      draft.checkpoint();
      keys_.push_back(draft.key());
    }
  }

  void run(std::span<const Command> commands) {
    run_.unnamed.resize(commands.size());
    for (size_t i = 0; i < commands.size() && run_.need == Need::kNothing; ++i) {
      // One that needs room for its reply is to come again, before those of its pipeline.
      if (i > 0 && (has_done_enough(effort_) || run_.outcomes.back().is_large())) break;
      run_.outcomes.push_back({run(*commands[i].transaction(), run_.unnamed[i])});
    }
    if (effort_.pages.refuses_since({})) run_.error = too_many_pages();
    // Only now, so that all have named the pages and keys that they lack.
    if (run_.error || run_.need != Need::kNothing || effort_.pages.lacks()) return;
    if (lacks_keys_) run_.need = Need::kKeys;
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
    if (bytes > TransactionRequest::kBytesMax)
      run_.error = too_large_error("write", TransactionRequest::kBytesMax);
  }

 private:
  // It would store each key that it has only read, and recovery looks at all. And the flush of one
  // database must not abort what it has written in another.
  bool can_commit_at_once() const {
    constexpr size_t kKeysMax = 1024;
    constexpr size_t kReadKeysMax = 32;  // beside two for each written one
    constexpr size_t kBytesMax = 128 << 10;
    const auto written = static_cast<size_t>(std::ranges::count_if(keys_, &Key::is_written));
    if (written == 0 || keys_.size() > std::min(kKeysMax, kReadKeysMax + 3 * written)) return false;
    size_t bytes = 0;
    for (size_t i = 0; i < keys_.size(); ++i) {
      if (storage::database_of(keys_[i].name) != storage::database_of(keys_[0].name)) return false;
      bytes += keys_[i].name.size() + (keys_[i].is_written ? 0 : run_.keys[i].base.bytes);
    }
    return bytes <= kBytesMax;
  }

  Reply run(const TransactionRequest& request, std::set<std::string, std::less<>>& unnamed) {
    if (request.withdrawal.is_made()) return withdrawn_error();
    AtomicReply reply;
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
      const AtomicState& state = keys_[place].state;
      if (state.type != ValueType::kString) elements += state.value->size();
    }
    if (!effort_.may_take_long && takes_long(request.command, elements)) {
      run_.need = Need::kThread;
      return {};
    }
    own_.clear();
    for (const size_t place : places_) own_.push_back(std::move(keys_[place]));
    const Keyspace keyspace =
        run_steps(request.command, own_, run_.past_ms, run_.knows_time, effort_, run_, reply);
    for (size_t i = 0; i < own_.size(); ++i) keys_[places_[i]] = std::move(own_[i]);
    lacks_keys_ |= !keyspace.lacking.empty();
    for (const auto& [name, key] : keyspace.lacking) unnamed.insert(name);
    if (reply.outcome.refused_bytes() > 0) return LargeReply{reply.outcome.refused_bytes()};
    return reply;
  }

  std::optional<size_t> place_of(std::string_view name) const {
    const auto at = std::ranges::lower_bound(keys_, name, {}, &Key::name);
    if (at == keys_.end() || at->name != name) return std::nullopt;
    return at - keys_.begin();
  }

  std::span<Draft> drafts_;
  Effort& effort_;
  Run& run_;
  std::vector<Key> keys_;
  bool lacks_keys_ = false;
  // Of one transaction, which sees no other keys.
  std::vector<size_t> places_;
  std::vector<Key> own_;
};

bool are_quick(std::span<const Command> transactions, size_t keys) {
  constexpr size_t kQuickKeysMax = 2048;
  size_t script_bytes = 0;
  for (const Command& command : transactions) {
    for (const pb::AtomicStep& step : command.steps()->steps())
      script_bytes += step.script().size();
  }
  return keys <= kQuickKeysMax && kWorkPerScriptByte * script_bytes <= kQuickWorkMax;
}

}  // namespace

ErrorReply too_large_error(const std::string& verb, size_t bytes_max) {
  return {ErrorReply::kTooBig, "the transaction would " + verb + " more than " +
                                   std::to_string(bytes_max >> 20) + " MiB of values"};
}

void Run::take_one_time(std::optional<uint64_t> now_ms) {
  const auto has_expired = [this](const KeyRun& key) {
    const uint64_t end = key.base.view().expires_at();
    return end > past_ms && end <= key.past_ms;
  };
  if (!knows_time || std::ranges::any_of(keys, has_expired)) {
    past_ms = now_ms.value_or(0);
    knows_time = now_ms.has_value();
    for (const KeyRun& key : keys) {
      past_ms = std::max(past_ms, key.past_ms);
      knows_time |= key.knows_time;
    }
  }
  // A read has judged each expiry by the time at which it began, and stores no end.
  for (KeyRun& key : keys) {
    if (!key.ballot) continue;
    key.past_ms = past_ms;
    key.knows_time = knows_time;
  }
}

void Run::run(std::span<const Command> commands, PageSet& pages, bool may_take_long) {
  need = Need::kNothing;
  outcomes.clear();
  outcomes.reserve(commands.size());
  error.reset();
  const bool are_transactions = !commands.empty() && commands.front().transaction() != nullptr;
  if (are_transactions && !may_take_long && !are_quick(commands, keys.size())) {
    need = Need::kThread;
    return;
  }
  const auto is_get = [](const Command& command) { return command.as<GetRequest>() != nullptr; };
  if (!are_transactions && !keys.front().ballot && std::ranges::all_of(commands, is_get))
    return run_gets(commands, *this);
  Effort effort{pages, may_take_long};
  std::vector<Draft> drafts;
  drafts.reserve(keys.size());
  for (KeyRun& key : keys) drafts.emplace_back(key, effort, *this);
  are_transactions ? Transactions(drafts, effort, *this).run(commands)
                   : run_on_single_keys(commands, drafts, effort, *this);
  // Only now, so that all commands have named the pages that they lack.
  if (pages.lacks() && need == Need::kNothing && !error) need = Need::kPages;
}

}  // namespace torc::node
