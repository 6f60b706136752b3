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
// This limits an outcome. It has room for the largest value, the framing of RESP, and some short
// answers.
constexpr size_t kOutcomeBytesMax = kValueBytesMax + (256 << 10);
// This limit applies instead to an outcome that lists elements of a large collection for a client.
constexpr size_t kListingBytesMax = 128 << 20;
constexpr const char* kListsTooMuch =
    "TOOBIG the answers have more than 128 MiB together: read the collection in parts";

// Work is counted in instructions of Lua, and other work is converted by about how long it takes.
// After this much, which is about a tenth of a second, a batch takes no further command, and a
// script that has no clock is ended.
constexpr uint64_t kWorkMax = 25'000'000;
// The Node's thread does at most this much work in one run, which takes a few milliseconds.
constexpr uint64_t kQuickWorkMax = kWorkMax / 100;
// This limits the work of all steps of a transaction.
constexpr uint64_t kAllWorkMax = 4 * kWorkMax;
constexpr const char* kTooMuchWork =
    "TOOBIG the commands go through too many elements, and nothing is written: send fewer at once";
constexpr const char* kVoidRun = "UNAVAILABLE the run is void";
// This limits the size of the pages of which one command reads all elements.
constexpr uint64_t kRangeBytesMax = 256 << 20;
constexpr uint64_t kBytesPerWork = 32;      // Copying so many bytes is one unit of work.
constexpr uint64_t kWorkPerScriptByte = 8;  // This is the work of compiling a script.

// The state of a key, as the steps see it and leave it.
struct KeyState {
  std::optional<std::string> value{};  // This is empty if the key does not exist.
  // This counts from the Unix epoch. It is 0 if the key never expires, or has no value.
  uint64_t expires_at_ms = 0;
  ValueType type = ValueType::kString;
  // Layers exist only while steps run. They have the rest of a root, of which `value` then has only
  // the header.
  storage::tree::Layers layers{};

  bool operator==(const KeyState&) const = default;
};

inline const char* wrong_type_error(ValueType found) {
  return found == ValueType::kCausal ? kCausalKey : kWrongType;
}

struct Key {
  std::string_view name{};
  KeyState state{};
  bool is_written = false;  // A write counts even if the value stays the same.
  // The key existed at its last event. This is kept only while events are notified (Call::notify).
  bool was_there = false;
  uint64_t new_entries = 0;  // About so many entries of a stream are left for a blocked reader.
  // The value is a copy of this other key's value, and uses that key's pages until it is stored.
  std::optional<std::string_view> copied_from{};
  // These three fields are as in pb::UsedKey.
  uint64_t stamp = 0;
  bool is_read = false;
  bool is_tracked = false;
  // This was the type before the steps. It is set only in a run with a Waiter.
  std::optional<ValueType> former_type{};

  // Returns the type that clients see, or nullopt if the key does not exist.
  std::optional<ValueType> type() const {
    return state.value ? std::optional(storage::shown_type(state.type)) : std::nullopt;
  }
  std::string_view key_of_pages() const { return copied_from.value_or(name); }
};

using Guess = std::function<KeyState(std::string_view key)>;
// A ReceiverCount returns how many subscribers a message would reach now. Only the Node's thread
// may call it.
using ReceiverCount = std::function<int64_t(const pb::Publication&)>;

struct Keyspace {
  // The keys are sorted by name. A single key needs no name, since the steps of its batch name no
  // other.
  std::span<Key> keys{};
  // This counts from the Unix epoch. Setting an expiry at or before it deletes the key.
  uint64_t now_ms = 0;
  // A positive lifetime is lengthened by this margin, for the uncertainty of the time.
  uint64_t margin_ms = 0;
  // If this is set, steps that exceed kQuickWorkMax are cut short, and change nothing.
  bool is_hurried = false;
  bool is_cut_short = false;
  // The steps' result depends on `now_ms`; with `has_begun_lifetime`, it also depends on the
  // margin.
  bool has_read_time = false;
  bool has_begun_lifetime = false;
  uint64_t work = 0;
  size_t room = kOutcomeBytesMax;  // So many bytes are left for the values in the outcome.
  bool is_listing = false;         // The limit of the outcome has grown to kListingBytesMax.
  size_t returned_bytes_max = 0;   // This is the request's limit on its reply, or 0 for none.
  size_t withheld_bytes = 0;      // Replies of about this size were not made because of that limit.
  int64_t root_growth_bytes = 0;  // The roots of all large collections have grown by so much.
  std::vector<pb::Publication> publications{};
  EventList notified{};
  std::string retry_words{};             // This is as in pb::StepListOutcome.
  storage::PageSource* pages = nullptr;  // If this is null, every page is lacking.
  storage::TreeLimits limits{};
  DiskGate disk{};
  // A command has lacked a page, and has failed. The result of the steps is void.
  bool lacks_pages = false;
  bool lists_used_keys = false;  // The request asks for the list of the keys that it has used.
  // The steps have used these keys without having read them, which also makes their result void.
  // Each has the state that `guess` gives it, or else is absent (other_keys.h).
  std::map<std::string, Key, std::less<>> lacking{};
  size_t keys_max = TransactionRequest::kKeysMax;  // This limit includes the lacking keys.
  size_t lacking_name_bytes = 0;
  // A run without a Waiter counts receivers with this. Null means that there are none.
  const ReceiverCount* count_receivers = nullptr;
  const Guess* guess = nullptr;
  Waiter* waiter = nullptr;  // If this is null, the steps cannot wait for anything.

  size_t answer_bytes() const { return (is_listing ? kListingBytesMax : kOutcomeBytesMax) - room; }

  // Returns null if the keyspace has no such key.
  Key* find(std::string_view name) {
    return keys.size() == 1 && lacking.empty() ? keys.data() : find_named(name);
  }
  // Like find(), for a name that the steps need not have named. REQUIRES: the keys have their
  // names.
  Key* find_named(std::string_view name) {
    const auto at = std::ranges::lower_bound(keys, name, {}, &Key::name);
    if (at != keys.end() && at->name == name) return &*at;
    const auto other = lacking.find(name);
    return other != lacking.end() ? &other->second : nullptr;
  }
};

// Returns the next of a sequence of random numbers (SplitMix64: Steele, Lea and Flood, 2014).
inline uint64_t next_random(uint64_t& state) {
  uint64_t mixed = state += 0x9e3779b97f4a7c15;
  mixed = (mixed ^ mixed >> 30) * 0xbf58476d1ce4e5b9;
  mixed = (mixed ^ mixed >> 27) * 0x94d049bb133111eb;
  return mixed ^ mixed >> 31;
}

}  // namespace torc::node
