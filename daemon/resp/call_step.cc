#include "daemon/resp/call_step.h"

#include <utility>

#include "daemon/resp/connection.h"
#include "placement/hash.h"

namespace torc::resp {

uint64_t next_seed(Connection& connection) {
  if (connection.random == 0)
    connection.random = placement::hash_bytes(connection.info.remote, connection.info.id);
  return node::next_random(connection.random);
}

node::Caller caller_of(Connection& connection) {
  return {.protocol = connection.protocol,
          .may_read = connection.user == nullptr || connection.user->may_read,
          .random = next_seed(connection),
          .database = connection.database,
          .is_tracked = connection.next_tracking().tracks_reads()};
}

pb::Step& add_call_step(pb::StepList& command, const node::Caller& caller, std::string words,
                        bool is_read_only) {
  pb::Step& step = *command.add_steps();
  step.set_value(std::move(words));
  step.set_is_read_only(is_read_only);
  step.set_wants_value(is_read_only);
  step.set_is_resp3(caller.protocol == Protocol::kResp3);
  step.set_denies_read(!caller.may_read);
  step.set_seed(caller.random);
  step.set_database(caller.database);
  step.set_is_tracked(caller.is_tracked);
  return step;
}

node::StepsRequest step_for_read(const node::RecordRequest& get, node::Caller caller,
                                 std::string words) {
  node::StepsRequest single{get.key, {}, get.level};
  single.is_single_read = true;
  caller.database = storage::database_of(get.key);
  add_call_step(single.command, caller, std::move(words), true);
  return single;
}

node::StepsRequest steps_for_get(const node::RecordRequest& get, node::Protocol protocol,
                                 bool with_expiry) {
  const auto words_of = [&get](std::string_view command) {
    storage::CollectionWriter words;
    words.add(command);
    words.add(storage::plain_name(get.key));
    return words.take();
  };
  const node::Caller caller{.protocol = protocol,
                            .database = storage::database_of(get.key),
                            .is_tracked = get.chain.is_tracked};
  node::StepsRequest single = step_for_read(get, caller, words_of(get.is_mget ? "MGET" : "GET"));
  if (with_expiry) add_call_step(single.command, caller, words_of("PEXPIRETIME"), true);
  return single;
}

}  // namespace torc::resp
