// AtomicLog: how a command on an atomic key is carried out once, however often it is sent. The
// record of the key holds, for each daemon that sent commands lately, its newest bundle and what
// came of it. A daemon sends the next bundle of a key only when it waits for the last one no more,
// so older ones need not be known. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "daemon/node/base/atomic.pb.h"
#include "daemon/node/data/replica.h"
#include "membership/node_id.h"
#include "storage/record.h"

namespace torc::node {

class AtomicLog {
 public:
  // The log of this record. If it holds none, the key had no older bundle than `purged` that can
  // still be known, and `has_removed` tells whether it is the deletion of a value.
  AtomicLog(const storage::RecordView& record, uint64_t purged, bool has_removed = false);

  enum class Found {
    kNothing,   // it has not been carried out
    kOutcomes,  // it has, and what came of it is in `outcomes`
    kUnknown,   // it may have been, too long ago; or what came of it was too large to keep
  };
  Found find(NodeId node, uint64_t id,
             google::protobuf::RepeatedPtrField<pb::AtomicOutcome>& outcomes) const;
  // Whether the outcomes that were too large are those of this attempt, as given to add().
  bool is_cut_from(NodeId node, uint64_t id, uint64_t attempt) const;
  // Whether the command, which this daemon has sent as a plain write before, has happened as such.
  bool has_plain(NodeId node, const pb::AtomicCommand& command) const;
  // Whether that write has deleted a value.
  bool has_plain_removed() const { return log_.plain_has_removed(); }

  // The last write of a client to the key. It can be older than the record: a leader also writes a
  // record again, under a new version, for an owner that lacks it or to note an outcome.
  struct LastWrite {
    storage::Version stored;  // of the first record that held it
    storage::Version made;    // the same, or the older one under which it was kept for the owners
  };
  // `record` is the version of the record that this log is, or will be, part of.
  LastWrite last_write(const storage::Version& record) const;
  void set_last_write(const storage::Version& record, const LastWrite& write);

  // The bundle is carried out by the record that this log will be part of. `attempt` tells this run
  // of it from any other.
  void add(NodeId node, uint64_t id,
           const google::protobuf::RepeatedPtrField<pb::AtomicOutcome>& outcomes,
           uint64_t attempt = 0);
  std::string encode() const { return log_.SerializeAsString(); }

  // A sender gives up long before, so older entries are forgotten when others are added.
  static constexpr int64_t kKeptMs = 60'000;
  static constexpr int kEntriesMax = 64;
  static constexpr size_t kOutcomeBytesMax = 16 * 1024;  // of one bundle
  // Of all. With the entries that are cut, the log takes up to kLogBytesMax (data/replica.h).
  static constexpr size_t kOutcomesBytesMax = kLogBytesMax - 64 * kEntriesMax;

 private:
  pb::AtomicLog log_;
};

}  // namespace torc::node
