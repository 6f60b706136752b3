#include "daemon/node/scans/scanner.h"

#include <algorithm>
#include <utility>

#include "daemon/node/owners/request_rules.h"
#include "daemon/node/scans/locked_keys.h"
#include "storage/keys/key_codec.h"

namespace torc::node {
namespace {

constexpr int kPositionBits = 32;
// Ranges that began with their call time out before it: their errors name the owners.
constexpr Duration kRangesFirst = std::chrono::milliseconds(10);
constexpr const char* kTooSlowWords =
    "KEYS takes too long here: use SCAN, unless replicas do not answer (see torc status)";
constexpr const char* kTooManyStepsWords =
    "the patterns of this user take too long here: use SCAN with a lower COUNT";

// The request id of a range: the number of its call and its place in the batch.
constexpr int kPlaceBits = 8;
static_assert(Scanner::kPartitionsAtOnce <= 1 << kPlaceBits);
static_assert(Scanner::kRangesAtOnce >= 2 * Scanner::kCallsMax);  // so that no share is 0

// At most, but for a few steps a key.
uint64_t steps_of(const Reply& range, const Glob& glob, const VisibleKeys& visible) {
  const auto* const found = std::get_if<ScanReply>(&range);
  if (found == nullptr || found->keys.empty()) return 0;
  size_t bytes = 0;
  for (const std::string& key : found->keys) bytes += key.size();
  uint64_t steps = glob.steps_for(bytes);
  if (visible) {
    for (const Glob& own : *visible) steps += own.steps_for(bytes);
  }
  return steps;
}

}  // namespace

void Scanner::on_scan(RequestId id, ScanRequest request) {
  const uint32_t count = std::clamp(request.count, 1u, kCountMax);
  // As many partitions as should hold so many keys. Those behind them would be read in vain.
  const uint64_t span = static_cast<uint32_t>(request.cursor) + count * spacing_[request.database];
  const uint64_t batch = (span >> kPositionBits) + 1;
  add({.client = id,
       .count = count,
       .pattern = std::move(request.pattern),
       .level = request.level,
       .wanted = request.wanted,
       .type = request.type,
       .database = request.database,
       .visible = std::move(request.visible),
       .is_exhaustive = request.is_exhaustive,
       .leaves_locked = request.leaves_locked,
       .masters = request.is_cluster_port ? cluster_.masters : nullptr,
       .begin = request.cursor,
       .cursor = request.cursor,
       .after = std::move(request.after),
       .batch = static_cast<uint32_t>(std::clamp<uint64_t>(batch, 1, kPartitionsAtOnce))});
}

void Scanner::on_keys(RequestId id, KeysRequest request) {
  add({.client = id,
       .wants_all = true,
       .count = UINT32_MAX,
       .pattern = std::move(request.pattern),
       .level = request.level,
       .database = request.database,
       .visible = std::move(request.visible),
       .leaves_locked = request.leaves_locked,
       .masters = request.is_cluster_port ? cluster_.masters : nullptr,
       .batch = kPartitionsAtOnce});
}

void Scanner::add(Call call) {
  call.is_strict = exceeds_majority(call.level, *cluster_.view);
  if (call.pattern.size() > kPatternBytesMax) {
    finish(call, ErrorReply{ErrorReply::kTooBig, "a pattern has at most " +
                                                     std::to_string(kPatternBytesMax) + " bytes"});
  } else if (call.after &&
             storage::position_of(*call.after) != static_cast<uint32_t>(call.cursor)) {
    finish(call, ErrorReply{ErrorReply::kError, "invalid cursor"});
  } else if (!skip_to_covered(call)) {
    finish(call, ScanReply{});  // as Redis, which takes any number for a cursor
  } else if (calls_.size() == kCallsMax) {
    finish(call, ErrorReply{ErrorReply::kBusy,
                            "this daemon already runs " + std::to_string(kCallsMax) + " scans"});
  } else {
    begin(std::move(call));
  }
}

bool Scanner::skip_to_covered(Call& call) const {
  for (uint64_t partition = call.cursor >> kPositionBits;
       partition < cluster_.view->partitions();) {
    if (call.masters == nullptr || call.masters->is_own(static_cast<uint32_t>(partition)))
      return true;
    call.cursor = ++partition << kPositionBits;
  }
  return false;
}

void Scanner::begin(Call call) {
  call.begin = call.cursor;
  last_number_ = last_number_ % UINT32_MAX + 1;
  Call& begun = calls_.emplace(last_number_, std::move(call)).first->second;
  begun.ends_at = begun.wants_all ? kNever : runtime_.now.at + kScanTimeMax;
  set_timer(last_number_, begun);
  begun.glob.emplace(begun.pattern);
  begun.batch_max = batch_max_;
  read_on(last_number_, begun);
}

void Scanner::set_timer(uint32_t number, Call& call) {
  runtime_.deadlines.cancel(call.timer);
  call.timer = runtime_.deadlines.set(
      runtime_.now.at + request_timeout(*cluster_.view) + kRangesFirst, *this, number);
}

uint32_t Scanner::share_of(const Call& call) const {
  uint32_t strict_left = kRangesAtOnce / 2;
  uint32_t in_line = 0;
  const Call* first = nullptr;
  for (const auto& [number, one] : calls_) {
    in_line += !one.is_strict;
    if (first == nullptr && one.wants_all && !one.is_strict) first = &one;
    if (one.is_strict && &one != &call)
      strict_left -= std::min(strict_left - 1, static_cast<uint32_t>(one.ranges.size()));
  }
  const uint32_t share = kRangesAtOnce / static_cast<uint32_t>(calls_.size());
  if (call.is_strict) return std::min(share / 2, strict_left);
  // The oldest KEYS gets half of each other call's share: unlike a SCAN, it fails if it is late.
  if (first == nullptr) return share;
  return &call == first ? share * (in_line + 1) / 2 : share / 2;
}

void Scanner::read_on(uint32_t number, Call& call) {
  const auto first = static_cast<uint32_t>(call.cursor >> kPositionBits);
  const uint32_t left = kRangesAtOnce - std::min(ranges_awaited_, kRangesAtOnce - 1);
  const uint32_t share = std::min(left, share_of(call));
  uint32_t count =
      std::min({call.batch, call.batch_max, share, cluster_.view->partitions() - first});
  // A batch has no gaps, so it ends before the first partition of another master.
  for (uint32_t i = 1; call.masters != nullptr && i < count; ++i) {
    if (!call.masters->is_own(first + i)) count = i;
  }
  call.ranges.assign(count, std::nullopt);
  call.awaited = count;
  call.taken = call.steps = 0;
  ranges_awaited_ += count;
  for (uint32_t i = 0; i < count; ++i) {
    const RequestId id = RequestId{number} << kPlaceBits | i;
    ranges_.read(first + i,
                 {.from = i == 0 ? static_cast<uint32_t>(call.cursor) : 0,
                  .keys_max = call.count - call.looked_at,
                  .level = call.level,
                  .wanted = call.wanted,
                  .after = i == 0 ? call.after : std::nullopt,
                  .type = call.type,
                  .database = call.database},
                 [this, id](Reply& range) { read_.emplace_back(id, std::move(range)); });
  }
}

void Scanner::follow_up() {
  while (true) {
    auto ranges = std::exchange(read_, {});
    for (auto& [id, range] : ranges) {
      const auto number = static_cast<uint32_t>(id >> kPlaceBits);
      Call& call = calls_.at(number);
      call.steps += steps_of(range, *call.glob, call.visible);
      call.ranges[id & ((1u << kPlaceBits) - 1)] = std::move(range);
      if (--call.awaited > 0) continue;
      call.steps < kStepsOfTurn ? take_turn(number) : ready_.push_back(number);
    }
    if (!ranges.empty()) continue;
    if (ready_.empty() || timer_ != 0) return;
    if (steps_.free_at() > runtime_.now.at) {
      timer_ = runtime_.deadlines.set(steps_.free_at(), *this, 0);
      return;
    }
    const uint32_t number = ready_.front();
    ready_.pop_front();
    take_turn(number);
  }
}

void Scanner::on_deadline(uint64_t cookie) {
  if (cookie == 0) {
    timer_ = 0;
    return;
  }
  Call& call = calls_.at(static_cast<uint32_t>(cookie));
  call.timer = 0;
  if (call.wants_all) {
    finish(call, ErrorReply{ErrorReply::kError, kTooSlowWords});
  } else if (call.cursor == call.begin) {
    finish(call, ErrorReply{ErrorReply::kTimeout, "too few replicas have sent their keys in time"});
  } else {
    finish(call, ScanReply{call.cursor, std::move(call.keys)});
  }
  call.keys = {};
}

void Scanner::take_turn(uint32_t number) {
  Call& call = calls_.at(number);
  const Next next = call.is_answered ? Next::kNothing : take_ranges(call);
  if (call.wants_all && next != Next::kNothing) set_timer(number, call);
  if (next == Next::kTurn) return ready_.push_back(number);
  ranges_awaited_ -= static_cast<uint32_t>(call.ranges.size());
  if (next == Next::kBatch) return read_on(number, call);
  calls_.erase(number);
}

Scanner::Next Scanner::take_ranges(Call& call) {
  bool is_cut_short = false;
  for (uint64_t steps = 0; call.taken < call.ranges.size();) {
    if (steps >= kStepsOfTurn) {
      if (runtime_.now.at < call.ends_at) return Next::kTurn;
      break;
    }
    std::optional<Reply> reply = std::exchange(call.ranges[call.taken++], std::nullopt);
    auto* range = std::get_if<ScanReply>(&*reply);
    if (range == nullptr) {
      // What was found before is worth an answer; the next call begins with the trouble.
      if (call.wants_all || call.cursor == call.begin) return finish(call, *reply);
      return finish(call, ScanReply{call.cursor, std::move(call.keys)});
    }
    std::optional<uint64_t> range_steps = take_keys(call, range->keys, call.keys);
    if (range_steps && !take_keys(call, range->locked, call.locked)) range_steps.reset();
    const uint64_t taken = range_steps.value_or(kUserStepsMax);
    steps += taken;
    if (call.steps >= kStepsOfTurn) steps_.take(taken, kStepsPerSecond, runtime_.now.at);
    if (!range_steps) return finish(call, ErrorReply{ErrorReply::kTooBig, kTooManyStepsWords});
    const uint64_t partition = call.cursor >> kPositionBits;
    if (range->after && call.is_exhaustive) return finish_behind(call, *std::move(range->after));
    if (range->after) {
      runtime_.warn_of_client(
          "a scan leaves out keys of partition " + std::to_string(partition) +
          ": over 1 MiB of them have one hash, so a client has chosen them for it");
      ++range->cursor;
    }
    call.after.reset();
    const bool ends = range->cursor == storage::kPositionsEnd;
    call.cursor =
        ends ? (partition + 1) << kPositionBits : partition << kPositionBits | range->cursor;
    if (!skip_to_covered(call)) return finish(call, ScanReply{0, std::move(call.keys)});
    // A range that does not end its partition would leave a gap before the next one.
    is_cut_short = !ends && call.looked_at < call.count;
    if (!ends || call.looked_at >= call.count || found_bytes_ >= kFoundBytesMax) break;
  }
  const auto grown = std::min(kBatchGrowth * static_cast<uint32_t>(call.taken), kPartitionsAtOnce);
  batch_max_ = call.batch_max = is_cut_short ? 1 : std::max(call.batch_max, grown);
  return end_batch(call);
}

std::optional<uint64_t> Scanner::take_keys(Call& call, std::vector<std::string>& keys,
                                           std::vector<std::string>& kept) {
  uint64_t steps = 0;
  uint64_t user_steps = 0;
  for (std::string& key : keys) {
    ++call.looked_at;
    const std::string_view name = storage::plain_name(key);
    // First, so that no limit and no delay tells whether the pattern matches a hidden key.
    const bool is_visible = !call.visible || any_matches(*call.visible, name, user_steps);
    if (user_steps > kUserStepsMax) return std::nullopt;
    if (!is_visible || !call.glob->matches(name, steps)) continue;
    call.found_bytes += key.size() + sizeof(std::string);
    found_bytes_ += key.size() + sizeof(std::string);
    kept.push_back(std::move(key));
  }
  return steps + user_steps;
}

Scanner::Next Scanner::finish_behind(Call& call, std::string key) {
  batch_max_ = 1;
  const uint64_t cursor = call.cursor >> kPositionBits << kPositionBits | storage::position_of(key);
  return finish(call, ScanReply{cursor, std::move(call.keys), std::move(key)});
}

Scanner::Next Scanner::end_batch(Call& call) {
  const bool enough = call.looked_at >= call.count;
  const bool is_full = found_bytes_ >= kFoundBytesMax;
  if (!enough && !is_full && runtime_.now.at < call.ends_at) {
    // As many partitions as should hold the rest, by those that this call has read.
    const uint64_t passed = 1 + ((call.cursor - call.begin) >> kPositionBits);
    const uint64_t rest = (call.count - call.looked_at) * passed / std::max(call.looked_at, 1u);
    call.batch = static_cast<uint32_t>(std::clamp<uint64_t>(rest, 1, kPartitionsAtOnce));
    return Next::kBatch;
  }
  if (!call.wants_all) return finish(call, ScanReply{call.cursor, std::move(call.keys)});
  return finish(call, ErrorReply{ErrorReply::kError,
                                 "the keys that KEYS finds here have more than " +
                                     std::to_string(kFoundBytesMax >> 20) + " MiB: use SCAN"});
}

Scanner::Next Scanner::finish(Call& call, Reply reply) {
  call.is_answered = true;
  runtime_.deadlines.cancel(std::exchange(call.timer, 0));
  found_bytes_ -= call.found_bytes;
  if (call.cursor > call.begin && call.wanted == ValueKind::kAny && !call.type)
    spacing_[call.database] = (call.cursor - call.begin) / std::max(call.looked_at, 1u);
  auto* const found = std::get_if<ScanReply>(&reply);
  if (found != nullptr && call.leaves_locked) found->locked = std::exchange(call.locked, {});
  if (found != nullptr && !call.locked.empty()) {
    answer_with_locked(runtime_, call.client, std::move(*found), call.locked, call.type);
  } else {
    runtime_.reply(call.client, std::move(reply));
  }
  return Next::kNothing;
}

}  // namespace torc::node
