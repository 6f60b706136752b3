#include "daemon/node/coordinator/write_brake.h"

#include <utility>

namespace torc::node {
namespace {

// A script may name no key, but its step names the database.
Database database_of_command(const Command& command) {
  const TransactionRequest* const transaction = command.transaction();
  if (transaction == nullptr) return storage::database_of(command.key());
  const auto& steps = transaction->command.steps();
  return steps.empty() ? 0 : steps.begin()->database() % kDatabases;
}

}  // namespace

bool WriteBrake::hold(std::vector<Command>& commands, Batch::Mode mode, Instant now) {
  const Command& first = commands.front();
  const Database database = database_of_command(first);
  // A command that has inherited a near deadline would be refused after the wait.
  if (!cluster_.databases.slowed[database] || mode == Batch::Mode::kRead ||
      connection_of(first.id) == kInnerConnection ||
      first.deadline - now < request_timeout(*cluster_.view) / 2) {
    return false;
  }
  queues_[database].push_back({std::move(commands), mode, now + kWait});
  return true;
}

std::optional<WriteBrake::Held> WriteBrake::release(Instant now) {
  for (auto at = queues_.begin(); at != queues_.end(); ++at) {
    auto& [database, queue] = *at;
    if (cluster_.databases.slowed[database] && now < queue.front().until) continue;
    Held held = std::move(queue.front());
    queue.pop_front();
    if (queue.empty()) queues_.erase(at);
    return held;
  }
  return std::nullopt;
}

}  // namespace torc::node
