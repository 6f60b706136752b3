#include "tests/sim/atomic_workload.h"

#include <algorithm>
#include <utility>

#include "tests/sim/lifetimes.h"
#include "tests/sim/wall_clock.h"

namespace torc::sim {
namespace {

using Step = pb::Step;

// Of one key. The check takes longer the more there are.
constexpr size_t kCommandsMax = 200;

// All that a RecordRequest tells, but for the stored bytes of a collection.
pb::StepList reads_of(const std::string& key) {
  return command_from({{"TYPE", key}, {"MGET", key}, {"PEXPIRETIME", key}});
}

node::KeyState state_in(const node::RecordReply& read) {
  if (!read.found) return {};
  return {std::string(read.value()), static_cast<uint64_t>(read.expires_at_ms), read.type};
}

// A lock that counts its holders, as a library would write it.
constexpr const char* kLockScript =
    "if redis.call('TYPE', KEYS[1]).ok ~= 'hash' then redis.call('DEL', KEYS[1]) end "
    "if redis.call('HSETNX', KEYS[1], 'owner', ARGV[1]) == 0 then "
    "return redis.call('HDEL', KEYS[1], 'owner') - 2 end "
    "return cjson.encode({redis.call('HINCRBY', KEYS[1], 'fence', 1)})";

constexpr const char* kUnlockScript =
    "return redis.pcall('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1])";

// So many elements take three levels of pages.
Words with_many(Words words, const std::string& value, bool are_pairs) {
  for (char letter = 'a'; letter < 'm'; ++letter) {
    if (are_pairs) words.push_back(std::to_string(letter % 5));
    words.push_back(value + letter);
  }
  return words;
}

// The whole of a collection, in an order that does not depend on how it is stored.
void add_content_reads(const std::string& key, pb::StepList& command) {
  *command.add_steps() = call_step({"SORT_RO", key, "ALPHA"});
  *command.add_steps() = call_step({"HMGET", key, "0", "1", "2", "3", "4", "field", "owner"});
}

// They meet each other's types, too.
Step collection_step(const std::string& key, const std::string& value, uint64_t dice) {
  if (dice < 8) return call_step({"DEL", key});
  if (dice < 20) return script_step(kLockScript, {key}, {value});
  if (dice < 35) return call_step(with_many({"RPUSH", key}, value, false));
  if (dice < 45) return call_step({"RPUSH", key, value});
  if (dice < 55) return call_step({"LPOP", key, std::to_string(1 + dice % 5)});
  if (dice < 63) return call_step({"LRANGE", key, "0", "-1"});
  if (dice < 68) return call_step(with_many({"HSET", key}, value, true));
  if (dice < 71) return call_step({"HSET", key, "field", value});
  if (dice < 77) return call_step(with_many({"ZADD", key}, value, true));
  if (dice < 82) return call_step({"ZINCRBY", key, "1", "member"});
  if (dice < 86) return call_step({"ZPOPMIN", key, "3"});
  if (dice < 92) return call_step(with_many({"SADD", key}, std::to_string(dice), false));
  if (dice < 95) return call_step(with_many({"SREM", key}, std::to_string(dice - 5), false));
  return call_step({"SORT_RO", key, "ALPHA"});
}

// Some 300 bytes take three levels of pages.
Step text_step(const std::string& key, uint64_t dice) {
  const char letter = static_cast<char>('a' + dice % 26);
  if (dice < 45) return call_step({"APPEND", key, std::string(1, letter)});
  if (dice < 70)
    return call_step({"SETRANGE", key, std::to_string(dice), std::string(250, letter)});
  if (dice < 85)
    return call_step({"BITFIELD", key, "INCRBY", "u8", std::to_string(dice * 31), "1"});
  if (dice < 93) return call_step({"GETRANGE", key, std::to_string(dice), "200"});
  return call_step({"BITCOUNT", key});
}

}  // namespace

AtomicWorkload::AtomicWorkload(Cluster& cluster, size_t clients, Random random)
    : cluster_(cluster), clients_(clients), random_(random) {
  for (size_t kind = 0; kind < kKinds; ++kind) replace(static_cast<Kind>(kind));
}

void AtomicWorkload::start() {
  for (size_t client = 0; client < clients_; ++client) think();
}

void AtomicWorkload::replace(Kind kind) {
  static constexpr std::array<const char*, kKinds> kNames = {"counter", "lock", "text",
                                                             "collection"};
  keys_.push_back({.name = kNames[kind] + std::to_string(keys_.size()), .kind = kind});
  current_[kind] = &keys_.back();
}

void AtomicWorkload::think() {
  const Duration pause = random_.coin() ? Duration(random_.range(0, 2000))
                                        : std::chrono::milliseconds(random_.range(1, 60));
  cluster_.queue().after(pause, [this] {
    if (!stopped_) act();
  });
}

void AtomicWorkload::act() {
  const size_t i = random_.below(cluster_.size());
  if (!cluster_.node(i).running()) return think();
  const auto kind = static_cast<Kind>(random_.below(kKinds));
  if (current_[kind]->history.size() >= kCommandsMax) replace(kind);
  Key& key = *current_[kind];
  if (random_.chance(250'000)) return send(i, key, read(key), true);
  if (random_.chance(150'000)) return send(i, key, write(key), true);
  send(i, key, change(key), true);
}

void AtomicWorkload::read_all(size_t i) {
  if (clients_ == 0) return;
  for (Key& key : keys_) {
    send(i, key, read(key), false);
    node::StepsRequest get{.key = key.name, .command = reads_of(key.name)};
    add_content_reads(key.name, get.command);
    send(i, key, {.request = get, .command = get.command}, false);
  }
}

std::string AtomicWorkload::new_value() {
  return std::to_string(++values_ * 1000);
}

AtomicWorkload::Ask AtomicWorkload::read(const Key& key) {
  return {.request = get_request(key.name), .command = reads_of(key.name)};
}

// Of a lock; most are short, so that commands meet their end.
int64_t AtomicWorkload::new_expiry() {
  const int64_t most_ms = random_.chance(200'000) ? 25'000 : random_.coin() ? 2000 : 200;
  return WallClock().ms(cluster_.now()) + random_.range(1, most_ms);
}

AtomicWorkload::Ask AtomicWorkload::write(const Key& key) {
  if (random_.chance(300'000)) {
    Ask ask{.request = delete_request(key.name)};
    *ask.command.add_steps() = call_step({"DEL", key.name});
    return ask;
  }
  const std::string value = new_value();
  Ask ask{.request = put_request(key.name, value)};
  Words set{"SET", key.name, value};
  if (random_.chance(key.kind == kLock ? 500'000 : 100'000)) {
    const int64_t at_ms = new_expiry();
    std::get<node::PutRequest>(ask.request).expires_at_ms = at_ms;
    set.insert(set.end(), {"PXAT", std::to_string(at_ms)});
  }
  ask.command = command_from({set});
  return ask;
}

AtomicWorkload::Ask AtomicWorkload::change(const Key& key) {
  node::StepsRequest request{.key = key.name, .command = {}};
  if (key.history.size() % 16 == 15) request.level = {node::Level::kAll};
  add_steps(key, request.command);
  Ask ask{.command = request.command};
  if (key.changed != 0 && random_.chance(100'000)) {
    request.command.set_is_watched(true);
    request.command.set_watched_hlc(key.changed);
    request.command.set_had_value(key.state.value.has_value());
    ask.command = reads_of(key.name);
    node::KeyState watched = key.state;
    ask.watched = apply_to(watched, ask.command);
    ask.command.mutable_steps()->MergeFrom(request.command.steps());
  }
  ask.request = std::move(request);
  return ask;
}

Words AtomicWorkload::lifetime_words(const std::string& key) {
  static constexpr std::array<const char*, 4> kConditions = {"NX", "XX", "GT", "LT"};
  const std::string at = std::to_string(new_expiry());
  switch (random_.below(8)) {
    case 0:
      return {"PERSIST", key};
    case 1:
      return {"SET", key, new_value(), "KEEPTTL"};
    case 2:
      return {"GETEX", key, "PXAT", at};
    case 3:
      return {"PEXPIRETIME", key};
    case 4:
      return {"PEXPIREAT", key, at};
    default:
      return {"PEXPIREAT", key, at, kConditions[random_.below(kConditions.size())]};
  }
}

void AtomicWorkload::add_steps(const Key& key, pb::StepList& command) {
  const auto call = [&](const Words& words) { *command.add_steps() = call_step(words); };
  const std::string& name = key.name;
  const std::string seen = key.state.value.value_or("");
  const uint64_t common = random_.below(100);
  if (common < 8) return call({"SET", name, new_value(), "IFEQ", seen});
  if (common < 12) return call({"GETSET", name, new_value()});
  if (common < 14) return call({"GETDEL", name});
  if (common < 30) return call(lifetime_words(name));
  const uint64_t dice = random_.below(100);
  switch (common < 45 ? static_cast<Kind>(random_.below(kKinds)) : key.kind) {
    case kCounter:
      call({"INCR", name});
      if (dice < 15) call({"GET", name});
      if (dice < 8) call({"INCRBY", name, "10"});
      return;
    case kLock:
      if (dice < 30) {
        *command.add_steps() = script_step(kUnlockScript, {name}, {seen});
        return;
      }
      if (dice >= 90) return call({"SETNX", name, new_value()});
      return call({"SET", name, new_value(), dice < 45 ? "XX" : "NX", "PXAT",
                   std::to_string(new_expiry())});
    case kCollection:
      *command.add_steps() = collection_step(name, new_value(), dice);
      return;
    case kText:
      *command.add_steps() = text_step(name, dice);
  }
}

void AtomicWorkload::send(size_t i, Key& key, Ask ask, bool thinks) {
  const LinearHistory::Id id = key.history.begin(cluster_.now(), ask.command);
  ++running_;
  node::Request request = ask.request;
  cluster_.submit(i, std::move(request),
                  [this, &key, id, thinks, ask = std::move(ask)](const node::Reply* reply) {
                    --running_;
                    if (reply == nullptr) {
                      ++figures_.unknown;
                    } else {
                      hear(key, id, ask, *reply);
                    }
                    if (thinks) think();
                  });
}

void AtomicWorkload::hear(Key& key, LinearHistory::Id id, const Ask& ask,
                          const node::Reply& reply) {
  const Instant now = cluster_.now();
  if (const auto* error = std::get_if<node::ErrorReply>(&reply)) {
    hear_error(key, id, *error);
  } else if (const auto* got = std::get_if<node::RecordReply>(&reply)) {
    ++figures_.reads;
    key.state = state_in(*got);
    const pb::StepListOutcome outcome = apply_to(key.state, ask.command);
    key.changed = got->changed;
    key.history.end(id, now, &outcome);
  } else if (const auto* done = std::get_if<node::StepsReply>(&reply)) {
    if (done->outcome.is_changed()) {
      ++figures_.refused;
      return key.history.refuse(id);
    }
    ++figures_.commands;
    pb::StepListOutcome outcome = ask.watched;
    outcome.mutable_steps()->MergeFrom(done->outcome.steps());
    key.history.end(id, now, &outcome);
  } else {
    ++figures_.commands;
    // A deletion tells whether there was something to delete.
    const auto& put = std::get<node::PutRequest>(ask.request);
    pb::StepListOutcome outcome;
    outcome.add_steps()->set_value(std::get<node::PutReply>(reply).existed ? ":1\r\n" : ":0\r\n");
    key.history.end(id, now, put.tombstone ? &outcome : nullptr);
  }
}

void AtomicWorkload::hear_error(Key& key, LinearHistory::Id id, const node::ErrorReply& error) {
  ++figures_.refused;
  if (error.code == node::ErrorReply::kUnavailable) return key.history.refuse(id);
  if (error.code == node::ErrorReply::kTimeout) return;
  cluster_.verdict().fail(Outcome::kWrong,
                          "key " + key.name + ": a command was refused: " + error.message);
}

void AtomicWorkload::check() {
  for (const Key& key : keys_) {
    if (key.history.size() == 0) continue;
    const LinearHistory::Finding finding = key.history.check(Lifetimes::slack_ms(cluster_));
    ++figures_.keys;
    figures_.too_hard += finding.is_too_hard;
    if (finding.violation.empty()) continue;
    return cluster_.verdict().fail(Outcome::kWrong, "key " + key.name + ": " + finding.violation);
  }
}

std::vector<std::string> AtomicWorkload::keys() const {
  std::vector<std::string> names;
  for (const Key& key : keys_) {
    if (key.history.size() > 0) names.push_back(key.name);
  }
  return names;
}

void AtomicFigures::add(const AtomicFigures& other) {
  commands += other.commands;
  reads += other.reads;
  refused += other.refused;
  unknown += other.unknown;
  keys += other.keys;
  too_hard += other.too_hard;
}

std::string AtomicFigures::to_string() const {
  return "atomic: " + std::to_string(commands) + " commands, " + std::to_string(reads) +
         " reads; " + std::to_string(refused) + " refused, " + std::to_string(unknown) +
         " unknown; " + std::to_string(keys) + " histories checked, " + std::to_string(too_hard) +
         " too hard";
}

}  // namespace torc::sim
