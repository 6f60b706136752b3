#include "daemon/node/epochs/durable_state.h"

#include <tuple>

#include "daemon/node/base/shared/purge_fence.h"
#include "daemon/node/base/util/durable_counter.h"
#include "daemon/node/health/login_guard.h"
#include "daemon/node/identity/address_book.h"
#include "daemon/node/identity/identity.pb.h"
#include "daemon/node/time/clock_keeper.h"
#include "daemon/node/time/expiry_clock.h"

namespace torc::node {

std::string DurableState::encode_identity(NodeId id, uint64_t cluster_id, const std::string& name) {
  pb::Identity identity;
  identity.set_node_id(id.value);
  identity.set_cluster_id(cluster_id);
  identity.set_name(name);
  return identity.SerializeAsString();
}

bool DurableState::is_ok(const Status& status) {
  if (status.ok()) return true;
  const std::string why = explain(status).message();
  status.code() == StatusCode::kCorruption ? runtime_.stop_damaged(why)
                                           : runtime_.env.stop(ExitCode::kFailed, why);
  return false;
}

std::vector<std::string> DurableState::names() {
  return {std::string(kIdentityName),
          std::string(kRestartsName),
          std::string(kTopologyName),
          std::string(ClockKeeper::kCeilingName),
          std::string(kAgreementName),
          std::string(ExpiryClock::kFloorName),
          std::string(PurgeFence::kName),
          std::string(kClearedName),
          std::string(ExpiryClock::kMajorityFloorName),
          std::string(AddressBook::kName),
          std::string(kTagsName),
          std::string(LoginGuard::kName),
          std::string(kBackupName)};
}

void DurableState::start() {
  runtime_.submit(storage::ReadMeta{names()}, [this](const auto& result) { on_read(result); });
}

Status DurableState::explain(const Status& error) {
  const bool is_damaged = error.code() == StatusCode::kCorruption;
  return {error.code(), std::string(is_damaged ? "the store is damaged: " : "") +
                            "the identity cannot be read or stored: " + error.message()};
}

NodeId DurableState::renew_id() {
  for (id_ = {}; !id_;) id_.value = runtime_.env.random();
  // If this fails, the first topology stores the identity.
  runtime_.submit(
      storage::WriteMeta{{{std::string(kIdentityName), encode_identity(id_, 0, name_)}}});
  return id_;
}

void DurableState::on_read(const storage::StorageResult& result) {
  if (!is_ok(result.status)) return;
  const std::string wrong = take(std::get<storage::ReadMetaResult>(result.value));
  if (!wrong.empty()) return runtime_.stop_damaged("the data directory is damaged: " + wrong);
  if (!id_) {
    while (!id_) id_.value = runtime_.env.random();
    name_ = runtime_.config.name;
  } else if (name_ != runtime_.config.name) {
    runtime_.env.log(LogLevel::kWarning, "this data directory belongs to '" + name_ +
                                             "'; the name '" + runtime_.config.name +
                                             "' is ignored");
  }
  ++restarts_;
  runtime_.submit(
      storage::WriteMeta{{{std::string(kIdentityName), encode_identity(id_, cluster_id_, name_)},
                          {std::string(kRestartsName), encode_counter(restarts_)}}},
      [this](const auto& stored) { ready_ = is_ok(stored.status); });
}

std::string DurableState::take(const storage::ReadMetaResult& stored) {
  if (stored.values.size() != names().size())
    return "storage answered with the wrong number of values";
  const auto& [identity, restarts, topology, ceiling, agreement, floor] =
      std::tie(stored.values[0], stored.values[1], stored.values[2], stored.values[3],
               stored.values[4], stored.values[5]);

  if (identity) {
    pb::Identity parsed;
    if (!parsed.ParseFromString(*identity) || parsed.node_id() == 0) {
      return "the identity does not parse";
    }
    id_.value = parsed.node_id();
    cluster_id_ = parsed.cluster_id();
    name_ = parsed.name();
  }
  if (identity.has_value() != restarts.has_value()) {
    return "the identity or the restart counter is missing";
  }
  if (restarts) {
    const auto count = decode_counter(*restarts);
    if (!count) return "the restart counter does not parse";
    restarts_ = *count;
  }
  if ((cluster_id_ != 0) != topology.has_value()) {
    return "the cluster id or the topology is missing";
  }
  if (topology && !topology_.emplace().ParseFromString(*topology)) {
    return "the topology does not parse";
  }
  const std::tuple<const std::optional<std::string>&, uint64_t&, const char*> counters[] = {
      {ceiling, hlc_ceiling_, "the clock's ceiling"},
      {floor, expiry_floor_, "the expiry clock's floor"},
      {stored.values[6], closed_, "the purge fence"},
      {stored.values[7], ready_transition_, "the last transition"},
      {stored.values[8], majority_floor_, "the majority's floor"}};
  for (const auto& [encoded, counter, what] : counters) {
    if (!encoded) continue;
    const auto decoded = decode_counter(*encoded);
    if (!decoded) return std::string(what) + " does not parse";
    counter = *decoded;
  }
  format_ = stored.format;
  addresses_ = stored.values[9].value_or("");
  tags_ = stored.values[10].value_or("");
  members_with_users_ = stored.values[11].value_or("");
  last_backup_ = stored.values[12].value_or("");
  agreement_ = agreement.value_or("");
  return {};
}

}  // namespace torc::node
