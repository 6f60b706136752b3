// Large records, and the messages that read them.
#pragma once

#include <string>

#include "tests/daemon/node/data/replica_env.h"

namespace torc::node::large_reads {

inline std::string large_record(uint64_t hlc = 200, size_t bytes = 20'000) {
  return record_of(std::string(bytes, static_cast<char>('a' + hlc % 26)), version_at(hlc, 3));
}
inline std::string value_of(const std::string& record) {
  return std::string(storage::RecordView::parse(record)->value);
}

// What a replica with this record says when the value may be left out.
inline void reply_summary(DataEnv& env, int member, uint64_t operation, const std::string& record) {
  const size_t left_out = value_of(record).size();
  pb::Envelope message = DataEnv::from(member);
  pb::ReadReply& reply = *message.mutable_read_reply();
  reply.set_operation(operation);
  reply.set_epoch(1);
  reply.set_record(record.substr(0, record.size() - left_out));
  reply.set_left_out(static_cast<uint32_t>(left_out));
  env.coordinator->on_read_reply(message);
}

inline pb::Envelope numbered_read(const DataEnv& env, int member, const std::string& key,
                                  uint64_t operation) {
  pb::Envelope message = read_from(env, member, key);
  message.mutable_read()->set_operation(operation);
  return message;
}

}  // namespace torc::node::large_reads
