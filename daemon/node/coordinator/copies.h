// Copies: the different records that the owners of a key have sent in one round, and which owners
// have each of them. An owner may have sent only the head of its record. Pure.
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
  std::string record{};  // This may be only the record's head. It is empty if the key is absent.
  size_t bytes = 0;      // This is the size of the whole record.
  ReplicaSet stored_by = 0;
  ReplicaSet sources = 0;  // The value can be fetched from these owners.

  bool is_whole() const { return record.size() == bytes; }
  storage::RecordView view() const { return *storage::RecordView::parse(record); }
};

class Copies {
 public:
  void clear() {
    copies_.clear();
    joined_.reset();
  }
  // Adds an owner's record, or its head, of `bytes` in all. Returns false if it is malformed.
  bool add(uint32_t owner, std::string_view record, size_t bytes);

  // Returns the owners that have no record, or only a log of causal updates.
  ReplicaSet absent() const;

  // Returns the newest copy that is not a weak write, if that copy is an intent, and otherwise
  // null. It also returns null if a majority has weak writes, which that intent would have kept
  // out.
  Copy* locked_under_weak(const Quorum& majority);

  // Returns the copy that a quorum of the owners has, or null if there is none. The result of this
  // function and of newest() is valid until the next call.
  Copy* stored_by_quorum(const Quorum& quorum);
  // Returns the join of the copies that any of `owners` has. REQUIRES: there is such a copy.
  Copy& newest(ReplicaSet owners, bool prefers_bytes = true);

 private:
  absl::InlinedVector<Copy, 1> copies_;
  // The join of causal logs, or of records of an older format, may be a record that no owner has.
  std::unique_ptr<Copy> joined_;
};

}  // namespace torc::node
