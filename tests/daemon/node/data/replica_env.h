// What the tests of the Replica ask it, and hear from it.
#pragma once

#include <doctest/doctest.h>

#include <string>
#include <utility>

#include "daemon/node/data/replica.h"
#include "tests/daemon/node/data/data_env.h"

namespace torc::node {

constexpr uint64_t kOperation = 0xabcdef;

inline pb::Envelope merge_from(const DataEnv& env, int member, const std::string& key,
                               std::string record, uint64_t epoch = 1) {
  pb::Envelope message = DataEnv::from(member);
  pb::MergeRequest& merge = *message.mutable_merge();
  merge.set_operation(kOperation);
  merge.set_epoch(epoch);
  merge.set_partition(env.context.cluster.view->partition_of(key));
  merge.set_key(key);
  merge.set_record(std::move(record));
  return message;
}

inline pb::Envelope read_from(const DataEnv& env, int member, const std::string& key,
                              uint64_t epoch = 1) {
  pb::Envelope message = DataEnv::from(member);
  pb::ReadRequest& read = *message.mutable_read();
  read.set_operation(kOperation);
  read.set_epoch(epoch);
  read.set_partition(env.context.cluster.view->partition_of(key));
  read.set_key(key);
  return message;
}

// The one message that was sent, which must go to this member.
inline pb::Envelope only_reply(DataEnv& env, int member) {
  REQUIRE(env.sent.size() == 1);
  CHECK(env.sent[0].to == peer_of(member));
  CHECK(env.sent[0].message.from() == id_of(1).value);
  pb::Envelope message = std::move(env.sent[0].message);
  env.sent.clear();
  return message;
}

inline pb::MergeReply merge_reply(DataEnv& env, pb::Envelope message, int member = 2) {
  env.replica.on_merge(message);
  env.run_storage();
  const pb::Envelope reply = only_reply(env, member);
  REQUIRE(reply.has_merge_reply());
  CHECK(reply.merge_reply().operation() == kOperation);
  return reply.merge_reply();
}

inline pb::ReadReply read_reply(DataEnv& env, pb::Envelope message, int member = 2) {
  env.replica.on_read(message);
  env.run_storage();
  const pb::Envelope reply = only_reply(env, member);
  REQUIRE(reply.has_read_reply());
  CHECK(reply.read_reply().operation() == kOperation);
  return reply.read_reply();
}

inline MergeCommand write_of(std::string key, std::string record, storage::Version version) {
  return {.kind = pb::MergeRequest::WRITE,
          .version = version,
          .newest_hlc = version.hlc,
          .key = std::move(key),
          .record = std::move(record)};
}

}  // namespace torc::node
