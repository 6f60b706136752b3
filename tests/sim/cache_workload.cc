#include "tests/sim/cache_workload.h"

#include <algorithm>
#include <map>
#include <ranges>
#include <utility>

#include "tests/sim/calls.h"
#include "tests/sim/describe.h"

namespace torc::sim {
namespace {

using std::chrono::milliseconds;

constexpr storage::Database kCacheDatabase = 2;
constexpr storage::Database kRefusingDatabase = 3;
constexpr size_t kKeysOfClient = 24;  // in each database
constexpr uint64_t kLimitBytes = 6000;

node::LimitRequest limit_request(storage::Database database, uint64_t max_bytes) {
  return {database, max_bytes, database == kCacheDatabase};
}

}  // namespace

CacheWorkload::CacheWorkload(Cluster& cluster, size_t clients, Random random)
    : cluster_(cluster), clients_(clients), random_(random) {
  for (size_t client = 0; client < clients; ++client) {
    for (const storage::Database database : {kCacheDatabase, kRefusingDatabase}) {
      for (size_t key = 0; key < kKeysOfClient; ++key)
        keys_.push_back({database, "limited" + std::to_string(client * kKeysOfClient + key)});
    }
  }
}

void CacheWorkload::start() {
  if (clients_ > 0) change_limits();
  for (size_t client = 0; client < clients_; ++client) think(client);
}

void CacheWorkload::change_limits() {
  if (is_stopped_) return;
  const size_t i = random_.below(cluster_.size());
  for (const storage::Database database : {kCacheDatabase, kRefusingDatabase}) {
    ++running_;
    cluster_.submit(i, limit_request(database, random_.range(kLimitBytes / 2, 2 * kLimitBytes)),
                    [this](const node::Reply*) { --running_; });
  }
  cluster_.queue().after(milliseconds(random_.range(0, 10'000)), [this] { change_limits(); });
}

void CacheWorkload::think(size_t client) {
  cluster_.queue().after(milliseconds(random_.range(0, 40)), [this, client] {
    if (is_stopped_) return;
    const size_t i = random_.below(cluster_.size());
    if (!cluster_.node(i).running()) return think(client);
    act(client, i);
  });
}

void CacheWorkload::act(size_t client, size_t i) {
  const size_t first = (2 * client + (random_.chance(250'000) ? 1 : 0)) * kKeysOfClient;
  const size_t place = random_.below(kKeysOfClient);
  std::vector<Key*> used{&keys_[first + place]};
  const uint64_t dice = random_.below(100);
  const bool reads = dice < 40;
  const std::string value = dice < 50 ? "" : new_value();
  node::Request request = get_request(used.front()->stored());
  if (dice >= 90) {
    used.push_back(&keys_[first + (place + 1) % kKeysOfClient]);
    pb::Step step = call_step({"MSET", used[0]->name, value, used[1]->name, value});
    step.set_database(used.front()->database);
    request = request_on({used[0]->stored(), used[1]->stored()}, {step});
  } else if (!value.empty()) {
    request = put_request(used.front()->stored(), value);
  } else if (!reads) {
    request = delete_request(used.front()->stored());
  }
  ++running_;
  cluster_.submit(i, std::move(request), [=, this](const node::Reply* reply) {
    --running_;
    for (Key* const key : used) reads ? on_read(*key, reply) : on_written(*key, value, reply);
    think(client);
  });
}

// Some values are large for the simulator.
std::string CacheWorkload::new_value() {
  std::string value = std::to_string(++values_);
  value.resize(random_.range(50, 250), '.');
  return value;
}

void CacheWorkload::on_written(Key& key, const std::string& value, const node::Reply* reply) {
  const auto* const error = reply != nullptr ? std::get_if<node::ErrorReply>(reply) : nullptr;
  if (reply == nullptr || (error != nullptr && error->code == node::ErrorReply::kTimeout)) {
    key.in_doubt.insert(value);
  } else if (error == nullptr) {
    key.value = value;
  } else if (error->code == node::ErrorReply::kOverLimit && key.database == kRefusingDatabase &&
             !value.empty()) {
    ++refusals_seen_;
  } else if (error->code != node::ErrorReply::kUnavailable) {
    fail("a write to " + key.name + " has got " + describe(*reply));
  }
}

void CacheWorkload::on_read(Key& key, const node::Reply* reply) {
  const auto* const got = reply != nullptr ? std::get_if<node::RecordReply>(reply) : nullptr;
  if (got == nullptr) return;
  const std::string value(got->found ? got->value() : "");
  if (value == key.value) return;
  if (value.empty() && key.database == kCacheDatabase) {
    ++evictions_seen_;
  } else if (!key.in_doubt.contains(value)) {
    fail(key.name + " of database " + std::to_string(key.database) + " holds '" +
         value.substr(0, 8) + "' instead of '" + key.value.substr(0, 8) + "'");
  }
  // Several deletions may be in doubt, but each value is written once.
  if (!value.empty()) key.in_doubt.erase(value);
  key.value = value;
}

void CacheWorkload::check() {
  if (clients_ == 0 || !cluster_.verdict().clean()) return;
  std::vector<size_t> nodes;
  for (size_t i = 0; i < cluster_.size(); ++i) {
    if (!cluster_.is_gone(i) && cluster_.node(i).running()) nodes.push_back(i);
  }
  const auto call = [&](node::Request request) {
    node::Reply reply = cluster_.call(nodes[random_.below(nodes.size())], std::move(request))
                            .value_or(node::ErrorReply{.message = "the daemon has died"});
    const auto* const error = std::get_if<node::ErrorReply>(&reply);
    if (error != nullptr && error->code != node::ErrorReply::kOverLimit)
      fail("a healed cluster answers " + describe(reply));
    return reply;
  };
  const auto read = [&](Key& key) {
    const node::Reply reply = call(get_request(key.stored()));
    on_read(key, &reply);
  };
  // The database that refuses may have grown beyond its limit while that was higher.
  for (Key& key : keys_) {
    read(key);
    if (key.database != kRefusingDatabase || key.value.empty()) continue;
    const node::Reply reply = call(delete_request(key.stored()));
    on_written(key, "", &reply);
  }
  call(limit_request(kCacheDatabase, kLimitBytes));
  call(limit_request(kRefusingDatabase, kLimitBytes));
  cluster_.run_for(std::chrono::seconds(2));
  for (Key& key : keys_) {
    const std::string value = new_value();
    const node::Reply reply = call(put_request(key.stored(), value));
    on_written(key, value, &reply);
  }
  cluster_.run_for(std::chrono::seconds(5));
  std::map<storage::Database, uint64_t> sizes;
  for (Key& key : keys_) {
    read(key);
    sizes[key.database] += key.value.empty() ? 0 : key.name.size() + key.value.size();
  }
  for (const auto& [database, bytes] : sizes) {
    if (bytes < kLimitBytes * 3 / 4 || bytes > kLimitBytes * 5 / 4)
      fail("database " + std::to_string(database) + " holds " + std::to_string(bytes) + " bytes");
  }
}

std::vector<std::string> CacheWorkload::keys() const {
  return keys_ | std::views::transform(&Key::stored) | std::ranges::to<std::vector>();
}

void CacheWorkload::fail(const std::string& why) {
  cluster_.verdict().fail(Outcome::kWrong, "with limits: " + why);
}

}  // namespace torc::sim
