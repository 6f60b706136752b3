#include "daemon/node/owners/request_rules.h"

#include <algorithm>
#include <utility>

namespace torc::node {

std::expected<uint32_t, std::string> replicas_needed(Level level, uint32_t owners) {
  switch (level.kind) {
    case Level::kOne:
      return 1;
    case Level::kQuorum:
    case Level::kLinear:
    case Level::kSloppy:
      return static_cast<uint32_t>(membership::majority_of(owners));
    case Level::kAll:
      return std::max(owners, 1u);
    case Level::kCount:
      break;
  }
  if (level.count == 0) return std::unexpected("a level needs at least 1 replica");
  if (level.count > owners) {
    return std::unexpected("level " + std::to_string(level.count) + " of a key with " +
                           std::to_string(owners) + (owners == 1 ? " replica" : " replicas"));
  }
  return level.count;
}

ErrorReply too_few_replicas_error(uint32_t needed, uint32_t owners, const std::string& missing) {
  std::string message = "needs " + std::to_string(needed) + " of " + std::to_string(owners) +
                        (owners == 1 ? " replica" : " replicas");
  if (!missing.empty()) message += "; missing: " + missing;
  return {ErrorReply::kUnavailable, std::move(message)};
}

bool may_yet_be_heard(const Runtime& runtime, const ClusterState& cluster, NodeId member) {
  const membership::MemberInfo* heard = cluster.heard_of(member);
  return heard != nullptr && heard->incarnation == 0 &&
         runtime.now.at - heard->since < kFirstWordMax;
}

std::optional<ErrorReply> refusal_of_level(const Runtime& runtime, const ClusterState& cluster,
                                           const std::string& key, Level level) {
  if (level.kind != Level::kAll && level.kind != Level::kCount) return std::nullopt;
  const uint32_t partition = cluster.view->partition_of(key);
  for (const auto owners :
       {cluster.view->owners(partition), cluster.view->next_owners(partition)}) {
    if (owners.empty()) continue;
    const auto size = static_cast<uint32_t>(owners.size());
    const auto needed = replicas_needed(level, size);
    if (!needed) return ErrorReply{ErrorReply::kError, needed.error()};
    uint32_t living = 0;
    std::string missing;
    for (const NodeId owner : owners) {
      if (cluster.is_live(owner) || may_yet_be_heard(runtime, cluster, owner)) {
        ++living;
      } else {
        missing += (missing.empty() ? "" : " ") + cluster.name_of(owner);
      }
    }
    if (living < *needed) return too_few_replicas_error(*needed, size, missing);
  }
  return std::nullopt;
}

ErrorReply as_refusal(ErrorReply error) {
  constexpr std::string_view kUnknown = "outcome unknown: ";
  if (error.code != ErrorReply::kTimeout) return error;
  if (error.message.starts_with(kUnknown)) error.message.erase(0, kUnknown.size());
  return {ErrorReply::kUnavailable, "nothing has happened: " + error.message};
}

bool exceeds_majority(Level level, const ClusterView& view) {
  if (level.kind != Level::kCount) return level.kind == Level::kAll;
  return level.count > membership::majority_of(view.topology().body().parameters().replication());
}

bool is_weak(Level level, const ClusterView& view) {
  if (level.kind != Level::kCount) return level.kind == Level::kOne || level.kind == Level::kSloppy;
  return level.count < membership::majority_of(view.ring().owners(0).size());
}

}  // namespace torc::node
