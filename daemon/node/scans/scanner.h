// Scanner: runs SCAN and KEYS: reads ranges of some partitions at a time, in their order, until
// enough keys were looked at. Nothing is kept between two calls: a cursor says all, the partition
// in its high half and the position in it below. So a key that lives through a whole scan comes at
// least once, whichever daemons the calls go to. Where the keys of one position fill several ranges
// (storage/partitions/read_range.h), that takes a key in the cursor, too. Driven by its Node.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/util/glob.h"
#include "daemon/node/base/util/token_bucket.h"
#include "daemon/node/scans/range_fetcher.h"

namespace torc::node {

class Scanner final : public Part {
 public:
  static constexpr uint32_t kCountMax = 10'000;  // of one SCAN
  // Running at once; more are refused. Clients' calls wait for a permit first (resp/budget.h).
  static constexpr size_t kCallsMax = 256;
  // Few keys are in many partitions, and a busy machine makes each batch wait for its turn.
  static constexpr uint32_t kPartitionsAtOnce = 256;
  // The ranges behind one that is too small for its partition were read in vain. The next batch
  // then has one range, also that of the next call, and each further one at most so many times
  // more.
  static constexpr uint32_t kBatchGrowth = 4;
  static constexpr uint32_t kRangesAtOnce = 512;  // of all calls, and one more for each
  // Of the keys that all calls have found.
  static constexpr size_t kFoundBytesMax = 48 << 20;
  // After so long a SCAN answers what it has. KEYS goes on while its ranges come.
  static constexpr Duration kScanTimeMax = std::chrono::milliseconds(250);
  // Long keys and long patterns must leave time for other requests: all calls together match so
  // many of Glob's steps in a second, and each so many before the next one has its turn. A batch
  // that fits into one turn waits for no other.
  static constexpr uint64_t kStepsPerSecond = 100'000'000;
  static constexpr uint64_t kStepsOfTurn = 250'000;

  Scanner(Runtime& runtime, const ClusterState& cluster, RangeFetcher& ranges)
      : runtime_(runtime), cluster_(cluster), ranges_(ranges) {}

  // REQUIRES: the view is set.
  void on_scan(RequestId id, ScanRequest request);
  void on_keys(RequestId id, KeysRequest request);
  // Goes on with the ranges that have come; to be called after every input.
  void follow_up();
  // `cookie`: the number of a call whose time is over; 0: there are steps again.
  void on_deadline(uint64_t cookie) override;

  size_t running() const { return calls_.size(); }

 private:
  struct Call {
    RequestId client = 0;
    bool wants_all = false;  // KEYS
    uint32_t count = 0;      // keys to look at
    std::string pattern{};
    std::optional<Glob> glob{};  // the pattern, once the call has begun
    Level level{};
    ValueKind wanted = ValueKind::kAny;
    std::optional<ValueType> type{};
    std::optional<Database> database{};
    VisibleKeys visible{};
    bool is_exhaustive = false;
    bool leaves_locked = false;
    // If it is set, the call covers only the partitions of which this daemon is the master.
    std::shared_ptr<const SlotMasters> masters{};
    // Its level is above a majority, so it can wait for a silent owner. Such calls leave half of
    // the ranges to others.
    bool is_strict = false;
    Instant ends_at{};
    Deadlines::Handle timer = 0;  // for the time limit of a SCAN, or of a batch of KEYS
    bool is_answered = false;     // it only waits for the end of its batch

    uint64_t begin = 0;  // as cursors
    uint64_t cursor = 0;
    std::optional<std::string> after{};  // a key at `begin`, until the range behind it has come
    uint32_t looked_at = 0;
    std::vector<std::string> keys{};
    std::vector<std::string> locked{};  // as in ScanReply
    size_t found_bytes = 0;             // of the keys

    uint32_t batch = 1;                          // partitions to read at once
    uint32_t batch_max = 1;                      // see kBatchGrowth
    std::vector<std::optional<Reply>> ranges{};  // of this batch
    size_t awaited = 0;
    size_t taken = 0;    // of the ranges
    uint64_t steps = 0;  // that all of them take, at most
  };

  void add(Call call);
  // Moves the cursor past the partitions that the call leaves out. False: no partition is left.
  bool skip_to_covered(Call& call) const;
  void begin(Call call);
  void set_timer(uint32_t number, Call& call);
  // Of kRangesAtOnce; at least 1.
  uint32_t share_of(const Call& call) const;
  void read_on(uint32_t number, Call& call);
  void take_turn(uint32_t number);
  enum class Next { kTurn, kBatch, kNothing };  // kNothing: the call has been answered
  // Takes in ranges of the batch, for one turn.
  Next take_ranges(Call& call);
  // Keeps those that are wanted, and returns the steps; nullopt: they are too many.
  std::optional<uint64_t> take_keys(Call& call, std::vector<std::string>& keys,
                                    std::vector<std::string>& kept);
  // The range has ended behind this key, and more of its position may follow.
  Next finish_behind(Call& call, std::string key);
  Next end_batch(Call& call);
  Next finish(Call& call, Reply reply);

  Runtime& runtime_;
  const ClusterState& cluster_;
  RangeFetcher& ranges_;
  std::vector<std::pair<RequestId, Reply>> read_;  // ranges, by call and place
  std::map<uint32_t, Call> calls_;                 // by number
  uint32_t last_number_ = 0;
  uint32_t batch_max_ = kPartitionsAtOnce;  // of the call that took in the last batch
  // The mean distance of two keys, as of cursors, in the last call that listed all types.
  std::map<std::optional<Database>, uint64_t> spacing_;

  size_t found_bytes_ = 0;       // of all calls
  uint32_t ranges_awaited_ = 0;  // likewise, until their batch has been taken in
  std::deque<uint32_t> ready_;   // calls whose batch has come
  TokenBucket steps_;
  Deadlines::Handle timer_ = 0;  // until there are steps again
};

}  // namespace torc::node
