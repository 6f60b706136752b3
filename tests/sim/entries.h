// The entries of a batch between daemons, for the checks and the faults that look into it.
#pragma once

#include <string_view>
#include <vector>

#include "daemon/node/base/messages/batch_entries.h"
#include "daemon/node/base/proto/peer.pb.h"
#include "storage/common/fixed_bytes.h"

namespace torc::sim {

struct Entry {
  node::RequestHead head;
  std::string_view key;
  std::string_view record;
};

// None if the message is no batch. They point into it.
inline std::vector<Entry> entries_of(const pb::Envelope& message) {
  std::vector<Entry> entries;
  for (storage::FixedReader reader(message.batch().entries()); !reader.rest().empty();) {
    const auto head = reader.take<node::RequestHead>();
    entries.push_back({head, reader.take(head.key_bytes),
                       reader.take(carries_record(head.verb) ? head.record_bytes : 0)});
  }
  return entries;
}

// The batch with only those that `is_kept` takes.
template <typename Filter>
pb::Envelope with_entries(const pb::Envelope& message, Filter is_kept) {
  pb::Envelope part = message;
  std::string& entries = *part.mutable_batch()->mutable_entries();
  entries.clear();
  for (const Entry& entry : entries_of(message)) {
    if (is_kept(entry)) node::append_entry(entries, entry.head, entry.key, entry.record);
  }
  return part;
}

}  // namespace torc::sim
