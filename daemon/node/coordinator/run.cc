#include "daemon/node/coordinator/run.h"

#include <algorithm>
#include <utility>

#include "daemon/node/base/key_log.h"
#include "daemon/node/coordinator/causal_context.h"
#include "daemon/node/coordinator/causal_write.h"
#include "daemon/node/time/expiry_clock.h"
#include "daemon/node/values/decision.h"
#include "daemon/node/values/steps.h"
#include "storage/hlc.h"

namespace torc::node {
namespace {

using storage::RecordView;

// The commands behind so many bytes of answers wait for the next attempt.
constexpr size_t kAnswerBytesMax = 256 << 10;
// A write after a WATCH can have a ballot this much before it: a daemon that restarts skips 4 s.
constexpr uint64_t kClockLag = storage::Hlc::from_ms(10'000);

bool is_new_lock(const Command& command, std::string_view lock) {
  return !lock.empty() && (command.met_lock.empty() || command.met_lock == lock);
}

Outcome wrong_type(bool is_causal) {
  return {ErrorReply{ErrorReply::kWrongType, wrong_type_text(is_causal)}};
}

// The key while the commands change it.
class Draft {
 public:
  Draft(const Copy& base, const RunFacts& facts, Run& run)
      : base_(base),
        facts_(facts),
        run_(run),
        record_(base.view()),
        log_(KeyLog::of(record_, facts.purged)),
        has_value_(base.is_whole()),
        is_causal_(record_.has_siblings()) {
    must_store_ = facts.must_store;
    run.alive_until = record_.expires_at();
    record_.old.reset();
    if (!record_.version || is_causal_) remove();
    if (!record_.tombstone) record_.causal = {};
    if (!facts.rules.keeps(Rule::kLockHoldsExpiry) || record_.lock.empty()) expire();
    if (record_.tombstone) run.alive_until = 0;
    // An owner whose time is ahead has shed it, and another may yet have the bytes.
    if (record_.is_shed) run.need = Run::Need::kTime;
  }

  Outcome run(const Command& command) {
    if (command.as<GetRequest>() != nullptr) return get(command);
    if (command.as<HealRequest>() != nullptr) return {IntegerReply{}};
    const auto* const atomic = command.as<AtomicRequest>();
    if (!command.aborted_lock.empty()) unlock(command.aborted_lock, nullptr);
    if (atomic != nullptr && atomic->command.has_unlock()) {
      const pb::Unlock& asked = atomic->command.unlock();
      unlock(asked.lock(), asked.has_written() ? &asked.written() : nullptr);
      must_store_ |= asked.is_fence();
      if (atomic->command.steps().empty()) return {AtomicReply{}};
    }
    const bool reads = atomic != nullptr && only_reads(atomic->command);
    if (!record_.lock.empty() && !reads && facts_.rules.keeps(Rule::kLockBlocksWrites))
      return {.lock = std::string(record_.lock)};
    if (!command.is_blind()) need_time_for(record_.expiry_ms);
    if (const auto* const causal = command.as<CausalPutRequest>()) return put(*causal);
    if (is_causal_) return wrong_type(true);
    if (atomic == nullptr) return put(*command.as<PutRequest>());
    Outcome outcome = apply_steps(atomic->command);
    if (reads && is_new_lock(command, record_.lock)) outcome.lock = record_.lock;
    return outcome;
  }

  bool has_done_enough() const {
    return answer_bytes_ > kAnswerBytesMax ||
           work_ > (facts_.may_take_long ? kWorkMax : kQuickWorkMax);
  }

  void finish() {
    if (!facts_.ballot || (!run_.has_effect && !must_store_)) return;
    if (!has_value_) run_.need = Run::Need::kValue;
    if (run_.need != Run::Need::kNothing) return;
    run_.record = encode();
  }

 private:
  std::string encode() const {
    const std::string log = !facts_.is_blind
                                ? log_.encode({facts_.ballot.hlc, facts_.writer}, run_.has_effect)
                                : std::string(facts_.is_weak ? kWeakLog : "");
    RecordView record = record_;
    record.version = facts_.ballot;
    record.log = log;
    return storage::encode(record);
  }

  void remove() {
    record_ = {.tombstone = true, .causal = record_.causal, .lock = record_.lock};
    has_value_ = true;
  }

  void set(std::string_view value, uint64_t expiry_ms, ValueType type) {
    record_ = {.value = value, .expiry_ms = expiry_ms, .type = type, .lock = record_.lock};
    has_value_ = true;
  }

  void set(AtomicState state) {
    if (!state.value) return remove();
    value_ = *std::move(state.value);
    set(value_, state.expires_at_ms, state.type);
  }

  // The end of a value is written down: else a renewal that one owner holds could bring it back.
  void expire() {
    if (record_.expiry_ms == 0 || record_.expiry_ms > facts_.past_ms) return;
    remove();
    must_store_ |= facts_.rules.keeps(Rule::kEndIsWritten);
  }

  void need_time_for(uint64_t expiry_ms) {
    if (expiry_ms > facts_.past_ms && !facts_.knows_time) run_.need = Run::Need::kTime;
  }

  void note_write(bool has_changed, uint64_t made) {
    run_.has_effect = true;
    log_.made = made;
    if (has_changed) log_.changed = facts_.ballot.hlc;
  }

  // All commands of an attempt wait at the same time, so a read can count as the first, unless it
  // has a place in a pipeline.
  Outcome get(const Command& command) {
    if (command.place == 0 || !run_.has_effect) return get(command, base_);
    if (!has_value_) run_.need = Run::Need::kValue;
    Copy present{encode()};
    present.bytes = present.record.size();
    return get(command, present);
  }

  Outcome get(const Command& command, const Copy& copy) {
    const RecordView stored = copy.view();
    need_time_for(stored.expires_at());
    const size_t bytes_max = command.as<GetRequest>()->bytes_max;
    const bool is_shown =
        stored.is_live(facts_.past_ms) && (bytes_max == 0 || copy.bytes <= bytes_max);
    if (is_shown && !copy.is_whole()) run_.need = Run::Need::kValue;
    if (run_.need != Run::Need::kNothing) return {};
    const size_t kept = copy.record.size() - (is_shown ? 0 : stored.value.size());
    answer_bytes_ += kept;
    return read_outcome(command, {copy.record.substr(0, kept), copy.bytes}, facts_);
  }

  Outcome put(const PutRequest& request) {
    PutReply reply{.existed = !record_.tombstone, .version = facts_.ballot};
    uint64_t made = facts_.ballot.hlc;
    if (request.kept_under) {
      made = request.kept_under->hlc;
      // Nobody knows any more whether the key was deleted since (repair/handoff.h).
      if (log_.made == 0 && made <= log_.forgotten) {
        if (!request.written_at_ms) return {reply};
        if (facts_.may_be_out)
          return {ErrorReply{ErrorReply::kUnavailable, "this daemon may be out"}};
      }
    } else if (request.written_at_ms) {
      made = std::min(made, storage::Hlc::from_ms(*request.written_at_ms + 1) - 1);
    }
    if ((request.kept_under || request.written_at_ms) && log_.made >= made) return {reply};
    if (request.expires_in_ms > 0 && !facts_.begin_ms) run_.need = Run::Need::kTime;
    // The deletion of nothing is stored, too: an older write may yet be handed over.
    note_write(!request.tombstone || reply.existed, made);
    if (request.tombstone) {
      remove();
    } else {
      set(request.value,
          request.expires_in_ms   ? expiry_in(*request.expires_in_ms, facts_.begin_ms.value_or(0))
          : request.expires_at_ms ? expiry_at(*request.expires_at_ms)
                                  : 0,
          ValueType::kString);
      expire();
    }
    return {reply};
  }

  Outcome put(const CausalPutRequest& request) {
    if (!record_.tombstone) return wrong_type(false);
    const auto written = write_causal(request, record_.causal, facts_.ballot);
    if (!written) return {written.error()};
    if (!written->warning.empty()) run_.warning = written->warning;
    if (written->encoded != record_.causal) {
      record_.causal = causal_ = written->encoded;
      is_causal_ = record_.has_siblings();
      work_ += causal_.size() / kBytesPerWork;
      note_write(true, facts_.ballot.hlc);
    }
    return {PutReply{.existed = written->has_replaced, .version = facts_.ballot}};
  }

  bool is_as_watched(const pb::AtomicCommand& command) const {
    if (command.had_value() == record_.tombstone) return false;
    if (log_.changed != 0) return log_.changed == command.watched_hlc();
    return command.watched_at() > log_.forgotten + kClockLag;
  }

  Outcome apply_steps(const pb::AtomicCommand& command) {
    AtomicReply reply;
    if (command.is_watched() && !is_as_watched(command)) {
      reply.outcome.set_is_changed(true);
      return {std::move(reply)};
    }
    if (command.kept_hlc() != 0 && log_.made >= command.kept_hlc()) {
      reply.outcome.add_steps()->set_is_done(true);
      return {std::move(reply)};
    }
    const size_t elements = record_.type != ValueType::kString ? record_.value.size() : 0;
    if (!facts_.may_take_long && takes_long(command, elements)) run_.need = Run::Need::kThread;
    if (!has_value_) run_.need = Run::Need::kValue;
    if (run_.need != Run::Need::kNothing) return {};

    Key key{.state = {.expires_at_ms = record_.expiry_ms, .type = record_.type}};
    if (!record_.tombstone) key.state.value.emplace(record_.value);
    const uint64_t begin_ms = std::max(facts_.begin_ms.value_or(0), facts_.past_ms);
    Keyspace keyspace{.keys = {&key, 1},
                      .now_ms = facts_.past_ms,
                      .margin_ms = begin_ms - facts_.past_ms,
                      .is_hurried = !facts_.may_take_long};
    reply.outcome = apply(command, keyspace);
    work_ += keyspace.work;
    answer_bytes_ += keyspace.answer_bytes();
    if ((keyspace.has_read_time && !facts_.knows_time) ||
        (keyspace.has_begun_lifetime && !facts_.begin_ms)) {
      run_.need = Run::Need::kTime;
    }
    if (keyspace.is_cut_short) run_.need = Run::Need::kThread;
    if (reply.outcome.refused_bytes() > 0) return {LargeReply{reply.outcome.refused_bytes()}};
    if (key.is_written) {
      set(std::move(key.state));
      note_write(true, std::min(facts_.ballot.hlc - 1, command.kept_hlc() - 1) + 1);
    }
    // A lock is no write: it ends no WATCH.
    if (command.steps_size() == 1 && command.steps(0).kind() == pb::AtomicStep::LOCK) {
      record_.lock = command.steps(0).value();
      run_.has_effect = true;
    }
    return {std::move(reply)};
  }

  void unlock(std::string_view lock, const pb::Written* written) {
    if (record_.lock != lock && facts_.rules.keeps(Rule::kOwnLockOnly)) return;
    record_.lock = {};
    run_.has_effect = true;
    if (written != nullptr) {
      set(state_of(*written));
      note_write(true, facts_.ballot.hlc);
    }
    expire();
  }

  const Copy& base_;
  const RunFacts& facts_;
  Run& run_;
  RecordView record_;  // points into the base, a command, or the two strings
  KeyLog log_;
  std::string value_;
  std::string causal_;
  bool has_value_;  // else only the head of the base is here
  bool is_causal_;
  bool must_store_ = false;
  uint64_t work_ = 0;
  size_t answer_bytes_ = 0;
};

}  // namespace

Run run_commands(std::span<const Command> commands, const Copy& base, const RunFacts& facts) {
  Run run;
  Draft draft(base, facts, run);
  run.outcomes.reserve(commands.size());
  for (const Command& command : commands) {
    if (run.need != Run::Need::kNothing) return run;
    if (facts.may_stop_early && draft.has_done_enough()) break;
    const bool is_stopped = !run.outcomes.empty() && run.outcomes.back().is_obstructed() &&
                            command.follows(commands[run.outcomes.size() - 1]);
    run.outcomes.push_back(is_stopped ? Outcome{.way = Outcome::Way::kReturned}
                                      : draft.run(command));
  }
  draft.finish();
  return run;
}

Outcome read_outcome(const Command& command, Copy&& base, const RunFacts& facts) {
  const GetRequest& request = *command.as<GetRequest>();
  const RecordView record = base.view();
  const bool is_found = record.is_live(facts.past_ms);
  const bool is_causal = record.has_siblings();
  Outcome outcome;
  if (is_found && !takes(request.wanted, is_causal)) {
    outcome = wrong_type(is_causal);
  } else if (is_found && request.bytes_max != 0 && base.bytes > request.bytes_max) {
    outcome.reply = LargeReply{base.bytes};
  } else if (request.wanted == ValueKind::kCausal) {
    outcome.reply = causal_reply(request.key, record);
  }
  if (is_new_lock(command, record.lock)) outcome.lock = record.lock;
  if (outcome.reply) return outcome;
  auto& reply = std::get<GetReply>(outcome.reply.emplace());
  reply.found = is_found;
  reply.value_offset = is_found ? base.record.size() - record.value.size() : 0;
  reply.expires_at_ms = static_cast<int64_t>(is_causal ? 0 : record.expiry_ms);
  reply.now_ms = static_cast<int64_t>(facts.begin_ms.value_or(0));
  reply.version = record.version;
  reply.causal = is_causal;
  reply.type = record.type;
  reply.changed = KeyLog::of(record).changed;
  reply.read_at = facts.clock;
  reply.record = std::move(base.record);
  return outcome;
}

}  // namespace torc::node
