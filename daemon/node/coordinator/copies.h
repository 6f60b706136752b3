// Copies: the different records that the owners of a key have sent in one round, and who holds
// which. An owner may have sent only the head of its record. Pure.
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "daemon/node/owners/quorum.h"
#include "storage/records/record.h"

namespace torc::node {

struct Copy {
  std::string record{};  // or its head; empty: absent
  size_t bytes = 0;      // of the whole
  ReplicaSet holders = 0;
  ReplicaSet sources = 0;  // have its value

  bool is_whole() const { return record.size() == bytes; }
  storage::RecordView view() const { return *storage::RecordView::parse(record); }
};

class Copies {
 public:
  void clear() {
    copies_.clear();
    joined_.reset();
  }
  // False: it is malformed.
  bool add(uint32_t owner, std::string_view record, size_t bytes);

  // Those that have no record, or only a log of updates.
  ReplicaSet absent() const;

  // The newest that is no weak write, if it has a lock; else null. Also null if a majority has weak
  // writes, which that lock would have kept out.
  Copy* locked_under_weak(const Quorum& majority);

  // Both are valid until the next call.
  // Null if the quorum holds none.
  Copy* held_by(const Quorum& quorum);
  // The join of those that any of `owners` holds. REQUIRES: there is one.
  Copy& newest(ReplicaSet owners, bool prefers_bytes = true);

 private:
  absl::InlinedVector<Copy, 1> copies_;
  std::unique_ptr<Copy>
      joined_;  // of logs of updates or of an older format, which no owner may hold
};

}  // namespace torc::node
