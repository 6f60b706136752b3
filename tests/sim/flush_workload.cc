#include "tests/sim/flush_workload.h"

#include <utility>

#include "storage/keys/databases.h"

namespace torc::sim {
namespace {

constexpr storage::Database kFlushedDatabase = 1;

std::string flushed_name(size_t key) {
  return "flushed" + std::to_string(key);
}

// The key goes behind the name of the command.
pb::StepList command_on(size_t key, Words words) {
  words.insert(words.begin() + 1, flushed_name(key));
  pb::StepList command;
  *command.add_steps() = call_step(words);
  return command;
}

}  // namespace

void FlushWorkload::start() {
  for (size_t client = 0; client < clients_; ++client) think(client < 2);
}

void FlushWorkload::think(bool flushes) {
  const Duration pause = std::chrono::milliseconds(random_.range(0, flushes ? 4000 : 40));
  cluster_.queue().after(pause, [this, flushes] {
    if (stopped_) return;
    const size_t i = random_.below(cluster_.size());
    if (!cluster_.node(i).running()) return think(flushes);
    flushes ? flush(i) : act(i);
  });
}

// Two keys are in use at a time, since long histories take long to check.
void FlushWorkload::act(size_t i) {
  constexpr uint64_t kCommandsOfPair = 250;
  const size_t first = 2 * (commands_++ / kCommandsOfPair) % kKeys;
  const size_t key = first + random_.below(2);
  const uint64_t dice = random_.below(100);
  if (dice < 40) return call(i, {key}, {"INCR"}, true);
  if (dice < 55) return call(i, {first, first + 1}, {"INCR"}, true);
  if (dice < 65) return call(i, {first, first + 1}, {"STRLEN"}, true);
  if (dice < 90) return call(i, {key}, {"GET"}, true);
  const std::string value = std::to_string(commands_ * 1000);
  const Use use{key, histories_[key].begin(cluster_.now(), command_on(key, {"SET", value}))};
  ++running_;
  cluster_.submit(i, put_request(storage::stored_key(kFlushedDatabase, flushed_name(key)), value),
                  [this, use](const node::Reply* reply) {
                    if (has_happened(reply, {use}))
                      histories_[use.key].end(use.id, cluster_.now(), nullptr);
                    think(false);
                  });
}

void FlushWorkload::call(size_t i, const std::vector<size_t>& keys, const Words& words,
                         bool thinks) {
  std::vector<Use> uses;
  std::vector<pb::Step> steps;
  Words names;
  for (const size_t key : keys) {
    const pb::StepList command = command_on(key, words);
    uses.push_back({key, histories_[key].begin(cluster_.now(), command)});
    steps.emplace_back(command.steps(0)).set_database(kFlushedDatabase);
    names.push_back(storage::stored_key(kFlushedDatabase, flushed_name(key)));
  }
  ++running_;
  cluster_.submit(i, request_on(names, steps), [this, uses, thinks](const node::Reply* reply) {
    if (has_happened(reply, uses)) {
      const auto& done = std::get<node::StepsReply>(*reply).outcome.steps();
      for (int step = 0; const Use& use : uses) {
        pb::StepListOutcome outcome;
        *outcome.add_steps() = done[step++];
        histories_[use.key].end(use.id, cluster_.now(), &outcome);
      }
    }
    if (thinks) think(false);
  });
}

void FlushWorkload::flush(size_t i) {
  std::vector<Use> uses;
  uses.reserve(kKeys);
  for (size_t key = 0; key < kKeys; ++key)
    uses.push_back({key, histories_[key].begin(cluster_.now(), command_on(key, {"DEL"}))});
  ++running_;
  cluster_.submit(i, node::FlushRequest{.database = kFlushedDatabase},
                  [this, uses](const node::Reply* reply) {
                    if (has_happened(reply, uses)) {
                      ++flushes_;
                      for (const Use& use : uses)
                        histories_[use.key].end(use.id, cluster_.now(), nullptr);
                    }
                    think(true);
                  });
}

bool FlushWorkload::has_happened(const node::Reply* reply, const std::vector<Use>& uses) {
  --running_;
  const auto* const error = reply != nullptr ? std::get_if<node::ErrorReply>(reply) : nullptr;
  if (error == nullptr) return reply != nullptr;
  if (error->code == node::ErrorReply::kUnavailable) {
    for (const Use& use : uses) histories_[use.key].refuse(use.id);
  } else if (error->code != node::ErrorReply::kTimeout) {
    cluster_.verdict().fail(Outcome::kWrong, "in the flushed database: " + error->message);
  }
  return false;
}

void FlushWorkload::read_all(size_t i) {
  for (size_t key = 0; key < kKeys && clients_ > 0; ++key) call(i, {key}, {"GET"}, false);
}

void FlushWorkload::check() {
  for (size_t key = 0; key < kKeys && clients_ > 0; ++key) {
    if (const std::string violation = histories_[key].check(0).violation; !violation.empty())
      return cluster_.verdict().fail(Outcome::kWrong, flushed_name(key) + ": " + violation);
  }
}

std::vector<std::string> FlushWorkload::keys() const {
  std::vector<std::string> names;
  for (size_t key = 0; key < kKeys && clients_ > 0; ++key)
    names.push_back(storage::stored_key(kFlushedDatabase, flushed_name(key)));
  return names;
}

}  // namespace torc::sim
