#include "tests/sim/workload.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "storage/records/record.h"
#include "tests/sim/calls.h"

namespace torc::sim {

Workload::Workload(Cluster& cluster, History& history, WorkloadConfig config, Random random)
    : cluster_(cluster), history_(history), config_(config), random_(random) {
  for (size_t client = 0; client < config_.clients; ++client) {
    favourite_.push_back(random_.below(cluster_.size()));
  }
}

void Workload::start() {
  for (size_t client = 0; client < config_.clients; ++client) think(client);
}

void Workload::think(size_t client) {
  // Now and then a burst without a pause, so that requests for one key meet.
  const Duration pause = random_.chance(200'000)
                             ? Duration(random_.range(0, 1000))
                             : random_.between(config_.think_min, config_.think_max);
  cluster_.queue().after(pause, [this, client] {
    if (!stopped_) act(client);
  });
}

void Workload::act(size_t client) {
  if (random_.chance(300'000)) favourite_[client] = random_.below(cluster_.size());
  const size_t i = favourite_[client];
  if (!cluster_.node(i).running()) {
    ++figures_.not_connected;
    favourite_[client] = random_.below(cluster_.size());
    return think(client);
  }
  const std::string key = pick_key();
  const uint64_t dice = random_.below(1'000'000);
  if (dice < config_.puts) {
    ask_put(i, key, client);
  } else if (dice < config_.puts + config_.deletes) {
    ask_delete(i, key, client);
  } else if (dice < config_.puts + config_.deletes + config_.expires) {
    ask_expire(i, key, client);
  } else {
    ask_get(i, key, client);
  }
}

std::string Workload::pick_key() {
  if (random_.chance(config_.hot)) return "hot" + std::to_string(random_.below(config_.hot_keys));
  return "cold" + std::to_string(random_.below(config_.cold_keys));
}

void Workload::get(size_t i, const std::string& key) {
  ask_get(i, key, kNoClient);
}

void Workload::put(size_t i, const std::string& key) {
  ask_put(i, key, kNoClient);
}

void Workload::ask_get(size_t i, const std::string& key, size_t client) {
  const History::OperationId id = history_.begin_get(key);
  maybe_abandon(ask(i, get_request(key), id, client), client);
}

void Workload::ask_put(size_t i, const std::string& key, size_t client) {
  std::string value = "v" + std::to_string(++values_) + ".";
  if (random_.chance(100'000)) value.append(random_.below(3000), 'x');
  if (client != kNoClient && values_ % config_.sloppy_every == 0)
    return ask_sloppy_put(i, key, std::move(value), client);
  std::optional<int64_t> expires_in_ms;
  if (random_.chance(config_.expiring)) {
    expires_in_ms = pick_lifetime_ms();
    watch_end(key, *expires_in_ms);
    lifetimes_.begin_put(i, key, value, *expires_in_ms);
  }
  const History::OperationId id = history_.begin_put(key, value, expires_in_ms.has_value());
  maybe_abandon(ask(i, put_request(key, std::move(value), expires_in_ms), id, client), client);
}

void Workload::ask_sloppy_put(size_t i, const std::string& key, std::string value, size_t client) {
  history_.begin_weak_put(key, value);
  node::PutRequest request;
  request.key = key;
  request.value = std::move(value);
  request.level.kind = node::Level::kSloppy;
  ++running_;
  cluster_.submit(i, std::move(request), [this, client](const node::Reply*) {
    --running_;
    think(client);
  });
}

// Most live shortly, so that reads meet them at their end.
int64_t Workload::pick_lifetime_ms() {
  if (random_.chance(100'000)) return random_.range(8000, config_.expires_in_ms_long);
  return random_.range(1, random_.coin() ? 50 : config_.expires_in_ms_max);
}

// Clocks differ, so some readers are past the end before others are.
void Workload::watch_end(const std::string& key, int64_t expires_in_ms) {
  for (int reads = 0; reads < kReadsAtEnd; ++reads) {
    const int64_t at_ms = std::max<int64_t>(expires_in_ms + random_.range(-60, 20), 0);
    cluster_.queue().after(std::chrono::milliseconds(at_ms), [this, key] {
      const size_t i = random_.below(cluster_.size());
      if (!stopped_ && cluster_.node(i).running()) get(i, key);
    });
  }
}

void Workload::ask_delete(size_t i, const std::string& key, size_t client) {
  const History::OperationId id = history_.begin_delete(key);
  ask(i, delete_request(key), id, client);
}

void Workload::ask_expire(size_t i, const std::string& key, size_t client) {
  Words words{"PERSIST", key};
  if (!random_.chance(300'000)) {
    const int64_t lifetime_ms = pick_lifetime_ms();
    words = {"PEXPIRE", key, std::to_string(lifetime_ms)};
    watch_end(key, lifetime_ms);
  }
  lifetimes_.begin_expire(key);
  ask(i, request_on({key}, {call_step(words)}), history_.begin_expire(key), client);
}

node::RequestId Workload::ask(size_t i, node::Request request, History::OperationId id,
                              size_t client) {
  ++running_;
  return cluster_.submit(i, std::move(request),
                         [this, id, client, at = cluster_.now()](const node::Reply* reply) {
                           --running_;
                           hear(id, at, reply);
                           if (!history_.ok())
                             cluster_.verdict().fail(Outcome::kWrong, history_.violation());
                           if (client != kNoClient) think(client);
                         });
}

void Workload::maybe_abandon(node::RequestId request, size_t client) {
  if (client == kNoClient || !random_.chance(config_.abandoned)) return;
  cluster_.queue().after(random_.between(Duration(0), std::chrono::milliseconds(3)),
                         [this, request, client] {
                           if (!cluster_.abandon(request)) return;
                           --running_;
                           ++figures_.unknown;
                           think(client);
                         });
}

void Workload::hear(History::OperationId id, Instant asked_at, const node::Reply* reply) {
  if (!reply) {
    ++figures_.unknown;
  } else if (const auto* put = std::get_if<node::PutReply>(reply)) {
    ++(history_.is_delete(id) ? figures_.deletes : figures_.puts);
    history_.acknowledge(id, put->version);
  } else if (std::holds_alternative<node::StepsReply>(*reply)) {
    ++figures_.expires;
  } else if (const auto* got = std::get_if<node::RecordReply>(reply)) {
    hear_get(id, asked_at, *got);
  } else if (const auto* error = std::get_if<node::ErrorReply>(reply)) {
    hear_error(id, *error);
  } else {
    cluster_.verdict().fail(Outcome::kWrong, "a get or put was answered with something else");
  }
}

void Workload::hear_get(History::OperationId id, Instant asked_at, const node::RecordReply& reply) {
  const auto record = storage::RecordView::parse(reply.record);
  if (!record) {
    return cluster_.verdict().fail(Outcome::kWrong, "a get was answered with a broken record");
  }
  const std::string wrong = lifetimes_.check(asked_at, reply);
  if (!wrong.empty()) cluster_.verdict().fail(Outcome::kWrong, wrong);
  ++(reply.found ? figures_.gets_found : figures_.gets_absent);
  figures_.gets_expired += !reply.found && is_key(*record);
  history_.read(id, reply.version, reply.changed,
                reply.found ? std::optional(reply.value()) : std::nullopt);
}

void Workload::hear_error(History::OperationId id, const node::ErrorReply& reply) {
  switch (reply.code) {
    case node::ErrorReply::kUnavailable:
      ++figures_.unavailable;
      if (!history_.is_get(id)) history_.refuse(id);
      break;
    case node::ErrorReply::kTimeout:
      ++figures_.timeouts;
      break;
    default:
      ++figures_.errors;
  }
  cluster_.note(kNoNode, "error: " + reply.message);
}

}  // namespace torc::sim
