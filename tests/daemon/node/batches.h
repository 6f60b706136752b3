// The entries of batches and of their replies, for tests that play a peer.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/base/messages/batch_entries.h"
#include "daemon/node/base/proto/peer.pb.h"
#include "storage/common/fixed_bytes.h"

namespace torc::node {

struct RequestEntry {
  RequestHead head;
  std::string key;
  std::string record;
};

struct ReplyEntry {
  ReplyHead head;
  std::string record;
};

inline std::vector<RequestEntry> entries_of(const pb::Batch& batch) {
  std::vector<RequestEntry> entries;
  for (storage::FixedReader reader(batch.entries()); !reader.rest().empty();) {
    const auto head = reader.take<RequestHead>();
    entries.push_back(
        {head, std::string(reader.take(head.key_bytes)),
         std::string(reader.take(carries_record(head.verb) ? head.record_bytes : 0))});
  }
  return entries;
}

inline std::vector<ReplyEntry> entries_of(const pb::BatchReply& reply) {
  std::vector<ReplyEntry> entries;
  for (storage::FixedReader reader(reply.entries()); !reader.rest().empty();) {
    const auto head = reader.take<ReplyHead>();
    entries.push_back({head, std::string(reader.take(head.kept_bytes))});
  }
  return entries;
}

// The head stays as it is, whatever follows.
template <typename Head = RequestHead>
std::string bytes_of(const Head& head, std::string_view rest = {}) {
  std::string bytes;
  storage::append_fixed(bytes, head);
  return bytes.append(rest);
}

}  // namespace torc::node
