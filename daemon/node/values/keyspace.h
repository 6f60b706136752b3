// Keyspace: all that the steps of one command see and change: its keys, the time, the caller's
// rights, and how much work they have done. Plain values.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/base/interface/request.h"
#include "daemon/node/values/disk_gate.h"
#include "daemon/node/values/key_events.h"
#include "daemon/node/values/waiter.h"
#include "storage/tree/pages.h"

namespace torc::node {

constexpr const char* kWrongType =
    "WRONGTYPE Operation against a key holding the wrong kind of value";
constexpr const char* kCausalKey =
    "WRONGTYPE the key is causal: use TORC.GETV, TORC.SETV and TORC.DELV";
constexpr const char* kTooMuch = "TOOBIG the answers have more than 16 MiB together";
// Of an outcome: the largest value, the framing of RESP, and short answers beside it.
constexpr size_t kOutcomeBytesMax = kValueBytesMax + (256 << 10);
// Of one that lists elements of a large collection for a client.
constexpr size_t kListingBytesMax = 128 << 20;
constexpr const char* kListsTooMuch =
    "TOOBIG the answers have more than 128 MiB together: read the collection in parts";

// Work is counted in instructions of Lua, and all else by about how long it takes. At this much, a
// tenth of a second or so, a batch takes no further command, and a script ends that has no clock.
constexpr uint64_t kWorkMax = 25'000'000;
// More does not run on the thread of the Node: a few milliseconds.
constexpr uint64_t kQuickWorkMax = kWorkMax / 100;
// Of all steps of a transaction.
constexpr uint64_t kAllWorkMax = 4 * kWorkMax;
constexpr const char* kTooMuchWork =
    "TOOBIG the commands go through too many elements, and nothing is written: send fewer at once";
constexpr const char* kVoidRun = "UNAVAILABLE the run is void";
// Of the pages of which one command reads all elements.
constexpr uint64_t kRangeBytesMax = 256 << 20;
constexpr uint64_t kBytesPerWork = 32;      // that are copied
constexpr uint64_t kWorkPerScriptByte = 8;  // to compile it

// What the steps see of a key, and leave behind.
struct KeyState {
  std::optional<std::string> value{};  // none: there is no such key
  uint64_t expires_at_ms = 0;          // since the Unix epoch; 0: never, or there is no value
  ValueType type = ValueType::kString;
  // Only while steps run: the rest of a root, of which `value` then has just the header.
  storage::tree::Layers layers{};

  bool operator==(const KeyState&) const = default;
};

inline const char* wrong_type_error(ValueType found) {
  return found == ValueType::kCausal ? kCausalKey : kWrongType;
}

struct Key {
  std::string_view name{};
  KeyState state{};
  bool is_written = false;   // be it the value that was there
  bool was_there = false;    // at its last event; only while there are any (Call::notify)
  uint64_t new_entries = 0;  // of a stream: about so many are left for a blocked reader
  // The value is a copy of this key's, whose pages serve it until it is stored.
  std::optional<std::string_view> copied_from{};
  // As in pb::UsedKey.
  uint64_t stamp = 0;
  bool is_read = false;
  bool is_tracked = false;
  std::optional<ValueType> former_type{};  // before the steps; only in a run with a Waiter

  // As clients see it. None: there is no such key.
  std::optional<ValueType> type() const {
    return state.value ? std::optional(storage::shown_type(state.type)) : std::nullopt;
  }
  std::string_view key_of_pages() const { return copied_from.value_or(name); }
};

using Guess = std::function<KeyState(std::string_view key)>;
// How many subscribers a message would reach now. Only the thread of the Node may call it.
using ReceiverCount = std::function<int64_t(const pb::Publication&)>;

struct Keyspace {
  // By name. A single one needs none: the steps of its batch name no other.
  std::span<Key> keys{};
  uint64_t now_ms = 0;     // since the Unix epoch; an expiry that is set to it or before deletes
  uint64_t margin_ms = 0;  // positive durations are longer by so much
  // Beyond kQuickWorkMax the steps are cut short, and change nothing.
  bool is_hurried = false;
  bool is_cut_short = false;
  // What has come of them depends on `now_ms`, or on the margin, too.
  bool has_read_time = false;
  bool has_begun_lifetime = false;
  uint64_t work = 0;
  size_t room = kOutcomeBytesMax;  // for the values in the outcome
  bool is_listing = false;         // the room has grown to kListingBytesMax
  size_t returned_bytes_max = 0;   // of the command
  size_t withheld_bytes = 0;       // about, of the replies that were not made because of that
  int64_t root_growth_bytes = 0;   // of all large collections
  std::vector<pb::Publication> publications{};
  EventList notified{};
  std::string retry_words{};             // as in pb::StepListOutcome
  storage::PageSource* pages = nullptr;  // null: every page is lacking
  storage::TreeLimits limits{};
  DiskGate disk{};
  // A command has lacked a page, and has failed. What has come of the steps is void.
  bool lacks_pages = false;
  bool lists_used_keys = false;  // as the command asks
  // Likewise these keys, which stand here as `guess` has them, or else as absent (other_keys.h).
  std::map<std::string, Key, std::less<>> lacking{};
  size_t keys_max = TransactionRequest::kKeysMax;  // with those
  size_t lacking_name_bytes = 0;
  const ReceiverCount* count_receivers = nullptr;  // for a run without a Waiter; null: none listens
  const Guess* guess = nullptr;
  Waiter* waiter = nullptr;  // null: nothing can be waited for

  size_t answer_bytes() const { return (is_listing ? kListingBytesMax : kOutcomeBytesMax) - room; }

  // Null if it is none of these keys.
  Key* find(std::string_view name) {
    return keys.size() == 1 && lacking.empty() ? keys.data() : find_named(name);
  }
  // For a name that the steps need not have. REQUIRES: the keys have their names.
  Key* find_named(std::string_view name) {
    const auto at = std::ranges::lower_bound(keys, name, {}, &Key::name);
    if (at != keys.end() && at->name == name) return &*at;
    const auto other = lacking.find(name);
    return other != lacking.end() ? &other->second : nullptr;
  }
};

// The next of a sequence of random numbers (SplitMix64: Steele, Lea and Flood, 2014).
inline uint64_t next_random(uint64_t& state) {
  uint64_t mixed = state += 0x9e3779b97f4a7c15;
  mixed = (mixed ^ mixed >> 30) * 0xbf58476d1ce4e5b9;
  mixed = (mixed ^ mixed >> 27) * 0x94d049bb133111eb;
  return mixed ^ mixed >> 31;
}

}  // namespace torc::node
