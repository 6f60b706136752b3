// PurgeFence: the time (HLC) up to which this daemon is closed: it accepts no older write of a
// client, and no older record that it may have purged. Durable before it counts, and it never
// falls. Used by the Replica and the DigestDesk.
//
// Why a deletion that was purged stays done. The owners of a partition drop a tombstone t in these
// steps (repair/comparer.h):
//
//   1. Each owner closes up to a time w, at or above t. No client's write at or below w enters any
//      more, so the garbage up to w can only spread among the owners.
//   2. All owners hold the same garbage up to w. So each one holds t, and none an older value.
//   3. Each owner closes above everything that any owner was closed up to in step 2, and drops t.
//
// An older value v can then only arrive in a message that was sent before. A client's write is
// refused since v is below the fence. A repair tells how far the replicas were closed when v was
// read from them. That was before step 2, so it is below the fence, and v is refused unless it is
// held here: whoever repairs has to read again.
//
// Comparisons raise the fence every second, and a large record can take longer to arrive. So what
// was read from owners is refused only by the fence under which its partition was last purged here:
// until then t is still there, and wins.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "daemon/node/base/runtime/runtime.h"

namespace torc::node {

class PurgeFence final : public Part {
 public:
  // The durable name under which it is kept, as a durable_counter.
  static constexpr std::string_view kName = "closed";

  explicit PurgeFence(Runtime& runtime) : runtime_(runtime) {}

  // `stored` is what the disk holds, 0 on an empty one.
  void start(uint64_t stored);

  // Everything accepted before is in the store.
  uint64_t closed() const { return closed_; }
  // Refused already, though it may not be durable yet.
  uint64_t refused() const { return refused_; }

  // Refuses from now on what is at or below `hlc`, unless that is implausible, and begins to close.
  // The returned name and value are to be stored together with what relies on that.
  std::pair<std::string, std::string> refuse(uint64_t hlc);

  // Whether the daemon is closed up to `hlc`; else it begins to close, and the caller asks again.
  bool close(uint64_t hlc);

  // Records of this partition are about to be dropped.
  void note_purge(uint32_t partition) { purged_under_[partition] = closed_; }
  // closed() at that time; it can be too high.
  uint64_t purged_under(uint32_t partition) const;

  void on_storage_done(uint64_t cookie, storage::StorageResult& result) override;

 private:
  std::pair<std::string, std::string> durable() const;

  Runtime& runtime_;
  uint64_t closed_ = 0;  // durable
  uint64_t refused_ = 0;
  uint64_t storing_ = 0;  // 0: no write is in flight
  std::map<uint32_t, uint64_t> purged_under_;
  uint64_t all_purged_under_ = 0;  // before the start, or by copies
};

}  // namespace torc::node
