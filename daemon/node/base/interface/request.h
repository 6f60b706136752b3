// Request and Reply: what a client can ask of a Node, and the answers, independent of any wire
// format. Plain values.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "daemon/node/base/interface/change_steps.h"
#include "daemon/node/base/proto/clients.pb.h"
#include "daemon/node/base/proto/steps.pb.h"
#include "daemon/node/base/util/glob.h"
#include "membership/address.h"
#include "membership/instant.h"
#include "storage/common/version.h"
#include "storage/engine/backup.h"
#include "storage/keys/databases.h"
#include "storage/records/causal.h"
#include "storage/records/record.h"

namespace torc::node {

// Chosen by the caller; unique among the requests that are running.
using RequestId = uint64_t;
// Its high half is the same for all requests of one connection.
constexpr uint32_t connection_of(RequestId id) {
  return static_cast<uint32_t>(id >> 32);
}
constexpr RequestId first_request_of(uint32_t connection) {
  return RequestId{connection} << 32;
}
// No client has it: these requests are the Node's own (inner_requests.h).
constexpr uint32_t kInnerConnection = UINT32_MAX;

enum class Protocol : uint8_t { kResp2 = 2, kResp3 = 3 };
using storage::ValueType;
// All keys of requests and replies are stored ones, which name their database.
using storage::Database;
using storage::kDatabases;

constexpr size_t kKeyBytesMax = 64 * 1024;  // of its plain name
using storage::kSiblingBytesMax;
using storage::kSiblingsMax;
using storage::kValueBytesMax;
// Daemons that write a causal key at once can take it beyond its limits. A restore may go so many
// times as far: what five restores write at once must still fit into a record.
constexpr size_t kOversizeFactor = 4;

// How many replicas must answer: a majority, all, or a number. At kSloppy, for writes only, other
// members make up for owners that do not answer, and keep the write for them. kLinear is another
// name of kQuorum.
struct Level {
  enum Kind : uint8_t { kOne, kQuorum, kAll, kCount, kSloppy, kLinear };
  Kind kind = kQuorum;
  uint8_t count = 0;  // kCount only

  bool operator==(const Level&) const = default;
};

// What a reader takes; a key that holds something else answers kWrongType.
enum class ValueKind : uint8_t { kPlain, kCausal, kAny };
inline bool takes(ValueKind wanted, bool is_causal) {
  return wanted == ValueKind::kAny || is_causal == (wanted == ValueKind::kCausal);
}

// Of a request on one key, or of a transaction. Those of a connection that are given at once form a
// pipeline, and happen in their order; either all are transactions, or none. Any but the first can
// be answered by a ReturnedReply; then all behind it are.
struct Chain {
  bool has_next = false;    // another one follows at once
  bool is_counted = false;  // it was returned, and the hot keys have it already
  bool is_tracked = false;  // of a RecordRequest: its client may cache the reply
  Instant deadline{};       // of one before it that has failed; Instant(): it has its own
};

// Asks for the record of a key, as GET, EXISTS, TTL and WATCH do. It changes no value, but the
// record may be stored again. Of a causal key, the answer is a CausalReply.
struct RecordRequest {
  std::string key;
  Level level;
  ValueKind wanted = ValueKind::kPlain;
  size_t bytes_max = 0;   // if the record has more, the answer is a LargeReply; 0: any
  uint32_t commands = 1;  // of clients, that it stands for
  Chain chain{};
  bool is_watch = false;  // no miss is notified
  bool is_mget = false;   // it takes any kind, and needs the bytes of a string
};

struct PutRequest {
  std::string key;
  std::string value;
  bool tombstone = false;  // a deletion; `value` is empty
  // At most one of the two is set, in milliseconds: from now, or since the Unix epoch.
  std::optional<int64_t> expires_in_ms;
  std::optional<int64_t> expires_at_ms;
  Level level;
  // The write counts as made at this time, in ms since the Unix epoch, unless that is to come:
  // whatever is newer stays, and the answer is the same.
  std::optional<int64_t> written_at_ms{};
  // Other members have acknowledged the write under this version, at level sloppy; now its owners
  // are to have it.
  std::optional<storage::Version> kept_under{};
  uint64_t kept_flush = UINT64_MAX;  // of its record then: a later one has deleted it
  uint32_t commands = 1;             // as in RecordRequest
  bool is_nx = false;                // with written_at_ms: an older value stays, too
  Chain chain{};
  // The deletion is an eviction, which leaves a key alone that was written after this HLC.
  std::optional<uint64_t> evicts_up_to{};

  bool only_sets() const { return !tombstone && !written_at_ms && !kept_under; }
  // Whether `later`, if both wait at once, may stand for this write: it fails for the same reasons,
  // and has the same events.
  bool collapses_into(const PutRequest& later) const {
    return key == later.key && only_sets() && later.only_sets() && level == later.level &&
           expires_in_ms.has_value() == later.expires_in_ms.has_value() &&
           expires_at_ms.has_value() == later.expires_at_ms.has_value();
  }
};

// Replaces the values of a causal key that its reader has seen, and keeps the others.
struct CausalPutRequest {
  std::string key;
  std::vector<std::string> values;  // all are written, or none; empty: a deletion
  std::string context;              // of a CausalReply; empty: nothing was seen
  bool is_oversize = false;         // see kOversizeFactor
  Chain chain{};
  Level level{};
  // It was sent to owners or stand-ins as this log of updates (storage/records/causal.h), and has
  // to stay the same so that it counts once. Then values and context are not looked at.
  std::string sent{};
  bool is_stale = false;             // most likely it has counted long ago (repair/handoff.h)
  uint64_t kept_flush = UINT64_MAX;  // as in PutRequest
};

// Lets whoever has sent steps take them back, on whichever thread they are to run. It is too late
// once they have run, unless they must run again.
class Withdrawal {
 public:
  static Withdrawal possible() {
    Withdrawal withdrawal;
    withdrawal.is_made_ = std::make_shared<std::atomic<bool>>();
    return withdrawal;
  }
  // REQUIRES: it is a copy of a possible() one.
  void make() const { *is_made_ = true; }
  bool is_made() const { return is_made_ != nullptr && *is_made_; }

 private:
  std::shared_ptr<std::atomic<bool>> is_made_;
};

// Steps on one key that happen together and exactly once, whatever else happens to it meanwhile.
// REQUIRES: there are some.
struct StepsRequest {
  std::string key;
  pb::StepList command;
  Level level{};  // a majority at least, but for a single read
  Chain chain{};
  bool is_single_read = false;  // of a client, outside MULTI and scripts
  Withdrawal withdrawal{};

  static constexpr size_t kStepBytes = 256;  // of memory, about, beside its values
};

// The same on several keys, or on none (coordinator/README.md). Answered by a StepsReply.
struct TransactionRequest {
  static constexpr size_t kKeysMax = 1'000'000;     // fewer with little memory (NodeConfig)
  static constexpr size_t kKeyBytesMax = 64 << 20;  // of all keys
  static constexpr size_t kBytesMax = 64 << 20;     // of the values that it reads, or writes

  struct Key {
    std::string name;
    bool needs_value = true;  // else no step looks at it before one has replaced it
    pb::StepList watch{};     // without steps
  };
  std::vector<Key> keys;  // by name
  pb::StepList command;
  Level level{};
  Chain chain{};
  Withdrawal withdrawal{};
};

// BLPOP and its kin: one step that is tried until its reply is not null (blocking/README.md).
// Answered by a StepsReply, at its timeout by a TextReply in RESP, or by a ReturnedReply.
struct BlockingRequest {
  TransactionRequest attempt;     // on one key or more
  std::vector<std::string> keys;  // of these, the ones that it waits for; each once
  std::string line{};             // those with the same compete for elements; empty: it takes none
  int64_t timeout_ms = 0;         // 0: never
  bool is_cancelled = false;      // its client has gone, so it is not even tried
  // Set by the Node, for when it comes again.
  size_t reply_bytes = 0;  // it needs a permit for so many; 0: it may hold none
  uint64_t arrival = 0;
  Instant ends_at = kNever;
};
// Ends the wait of a connection. Answered with the number of those that it has ended.
struct UnblockRequest {
  enum class Verb : uint8_t {
    kTimeout,
    kError,
    kClose,  // as kTimeout, and is not answered
  } verb;
  uint32_t connection = 0;
};

// Answered by a TextReply in RESP.
struct ScriptRequest {
  enum class Verb : uint8_t {
    kLoad,
    kExists,
    kList,
    kShow,
    kFlush,
    // Of FUNCTION.
    kLoadLibrary,
    kRestoreLibraries,
    kRemoveLibraries,
    kListLibraries,
    kDumpLibraries,
    kCountLibraries,
  } verb;
  // The script, or digests; the code, payload, name or pattern of libraries.
  std::vector<std::string> words{};
  pb::LibraryChange::Kind change = pb::LibraryChange::APPEND;
  bool with_code = false;  // of kListLibraries
  Protocol protocol = Protocol::kResp2;
  bool is_repeatable = false;  // as in pb::LibraryChange

  bool only_reads() const {
    using enum Verb;
    return verb == kExists || verb == kList || verb == kShow || verb == kListLibraries ||
           verb == kDumpLibraries || verb == kCountLibraries;
  }
};

// FLUSHDB and FLUSHALL. It may have to wait for another one first.
struct FlushRequest {
  Level level{};
  std::optional<Database> database{};  // none: all
};

// CONFIG SET notify-keyspace-events. Answered by a PutReply.
struct NotificationsRequest {
  std::optional<uint32_t> classes{};  // as in values/key_events.h; none: no events
};

// TORC.DATABASE sets the limit of a database. Answered by a PutReply.
struct LimitRequest {
  Database database = 0;
  uint64_t max_bytes = 0;  // 0 removes the limit
  bool evicts = false;
};

// CONFIG GET, if it names settings of the cluster. Answered at once by a TextReply in RESP.
struct ConfigRequest {
  static constexpr std::string_view kMaxMemory = "maxmemory";
  static constexpr std::string_view kPolicy = "maxmemory-policy";
  static constexpr std::string_view kEvents = "notify-keyspace-events";
  static constexpr std::array kNames{kMaxMemory, kPolicy, kEvents};

  std::string answer{};                   // The Node adds the names and their values to it.
  std::vector<std::string_view> names{};  // They are among kNames.
  Database database = 0;
};

// The patterns of the keys that a client may see; null: all.
using VisibleKeys = std::shared_ptr<const std::vector<Glob>>;

// Clients of the cluster port ask every master, and add up the answers. So a request with
// `is_cluster_port` is only about the slots of which this daemon is the master, or about its own
// connections.

// SCAN: the next keys behind `cursor`, in an order of the daemon's own.
struct ScanRequest {
  uint64_t cursor = 0;        // 0 begins; then as the last reply says
  uint32_t count = 10;        // about so many keys are looked at
  std::string pattern = "*";  // of the keys that are wanted (glob.h)
  Level level;
  ValueKind wanted = ValueKind::kAny;
  VisibleKeys visible{};
  // TORC.SCAN: the reply may end among keys of one hash. SCAN leaves out what no range has room
  // for.
  bool is_exhaustive = false;
  std::optional<std::string> after{};    // as the last reply says
  std::optional<ValueType> type{};       // of plain values; none: any
  std::optional<Database> database = 0;  // none: all
  bool leaves_locked = false;            // in ScanReply::locked, so that it waits for no lock
  bool is_cluster_port = false;
};
// KEYS: all keys of this pattern, or an error when they are too many.
struct KeysRequest {
  std::string pattern;
  Level level;
  VisibleKeys visible{};
  Database database = 0;
  bool leaves_locked = false;  // as in ScanRequest
  bool is_cluster_port = false;
};
// Answered by a ScanReply with one key, or none.
struct RandomKeyRequest {
  Level level;
  VisibleKeys visible{};
  Database database = 0;
  bool leaves_locked = false;  // as in ScanRequest
  bool is_cluster_port = false;
};

// TORC.HOTKEYS: the keys that this daemon was asked for most in the last second.
struct HotKeysRequest {
  VisibleKeys visible{};
};

// What a client can subscribe to; and what only a daemon does: a key (blocking/wakeups.h), and all
// keyspace notifications.
enum class TopicKind : uint8_t { kChannel, kPattern, kShardChannel, kKey, kMonitor, kKeyEvents };

// Each daemon tells its own clients there what it learns of the members.
constexpr std::string_view kMembersChannel = "__torc__:members";
// And there, as a Sentinel, that their daemon has gone (sentinel/README.md).
constexpr std::string_view kSwitchChannel = "+switch-master";
constexpr std::string_view kDownChannel = "+sdown";
// Libraries subscribe to the others in the same command. Of those, only -sdown is used.
inline bool is_sentinel_channel(std::string_view channel) {
  constexpr auto kChannels = std::to_array<std::string_view>(
      {kSwitchChannel, kDownChannel, "-sdown", "+odown", "-odown", "+reboot", "+sentinel", "+slave",
       "+slave-reconf-done", "+replica-reconf-done"});
  return std::ranges::find(kChannels, channel) != kChannels.end();
}
// No client can publish there.
inline bool is_reserved_channel(std::string_view channel) {
  return channel == kMembersChannel || is_sentinel_channel(channel);
}
constexpr std::string_view kReservedChannelError = "ERR only torc itself publishes on this channel";

// Answered with the number of receivers.
struct PublishRequest {
  std::shared_ptr<const pb::Publication> publication;
};
// For the connection that the request's id names. While it has subscriptions it gets
// MessageReplies.
struct SubscribeRequest {
  enum class Verb : uint8_t {
    kAdd,
    kRemove,  // without names: all of this kind
    kReset,   // removes all of any kind
    kClose,   // the same, and is not answered
  } verb;
  TopicKind kind = TopicKind::kChannel;
  Protocol protocol = Protocol::kResp2;
  std::vector<std::string> names{};
  Address client{};  // where the connection comes from
  bool is_cluster_port = false;
  bool is_sentinel_port = false;
};
// CLIENT TRACKING, for the connection that the request's id names; it gets MessageReplies. Answered
// by a TextReply in RESP. A SubscribeRequest that resets or closes ends it, too.
struct TrackRequest {
  enum class Verb : uint8_t {
    kOn,
    kOff,
    kBroken,  // a message has not found `redirect`; it is not answered
  } verb;
  bool is_noloop = false;
  uint32_t redirect = 0;                // the connection that gets its messages; 0: itself
  std::vector<std::string> prefixes{};  // of mode BCAST, which has at least the empty one
  std::string user{};
  bool is_cluster_port = false;
};
// PUBSUB, about the whole cluster. Answered by a TextReply in RESP.
struct TopicsRequest {
  enum class Verb : uint8_t { kList, kCountSubscribers, kCountPatterns } verb;
  TopicKind kind = TopicKind::kChannel;
  std::vector<std::string> words{};  // one pattern, or names
  VisibleKeys visible{};
  bool is_cluster_port = false;
};

// SENTINEL. Answered at once, whatever the state of the daemon, by a TextReply in RESP or an error.
struct SentinelRequest {
  enum class Verb : uint8_t {
    kAddress,  // GET-MASTER-ADDR-BY-NAME
    kMaster,
    kMasters,
    kReplicas,
    kSentinels,
    kCheckQuorum,
    kMyId,
    kRole,  // ROLE at the Sentinel port
    kInfo,  // INFO there, answered by its text
  } verb;
  std::string name{};  // of the master, if the verb has one; of kInfo the sections, between blanks
  Address client{};    // where the connection comes from
  Protocol protocol = Protocol::kResp2;
  bool is_sentinel_port = false;
};

// CLIENT LIST, KILL and UNBLOCK, about the whole cluster. A list is answered by a TextReply, the
// others by the number of connections.
struct ClientsRequest {
  pb::ClientsOrder order{};
  bool needs_one = false;  // else the answer is an error
  bool is_cluster_port = false;
};

struct OwnersRequest {
  std::string key;
};
struct RingRequest {        // TORC.RING
  bool shows_seed = false;  // with it one can choose keys that all fall into one partition
};
struct SizeRequest {  // DBSIZE
  Database database = 0;
  bool is_cluster_port = false;
};
struct StatusRequest {};  // TORC.STATUS
struct TimeRequest {};    // TIME: answered with milliseconds since the Unix epoch
// WAIT, WAITAOF and LASTSAVE
struct DurabilityRequest {
  enum class Verb : uint8_t { kStored, kSynced, kLastSave };
  Verb verb = Verb::kStored;
  uint8_t copies = UINT8_MAX;    // the fewest that a level of its connection has asked for
  bool syncs_each_write = true;  // the shell fills this in
};
struct InfoRequest {                    // INFO
  std::vector<std::string> sections{};  // in small letters; empty: all
  bool is_redis_cluster = false;        // at the port of its connection
  bool is_cluster_port = false;
  Database database = 0;  // of its connection
  // What only the server of the clients knows; it fills this in.
  uint64_t clients_connected = 0;
  uint64_t clients_accepted = 0;
  uint64_t commands = 0;
  uint64_t reads = 0;
  uint64_t writes = 0;
  uint64_t unavailable = 0;
  uint64_t timeouts = 0;
  uint64_t memory_bytes = 0;
  std::string read_latencies{};  // Latency::to_string()
  std::string write_latencies{};
  struct CommandStats {
    std::string name;
    uint64_t calls = 0;
    uint64_t failed_calls = 0;
    uint64_t microseconds = 0;
  };
  std::vector<CommandStats> by_command{};
  uint64_t hits = 0;
  uint64_t misses = 0;
  uint64_t errors = 0;
  uint64_t commands_per_second = 0;
  uint64_t clients_max = 0;
  uint64_t clients_refused = 0;
  uint64_t clients_cut_off = 0;
  uint64_t client_bytes = 0;  // held for them
  uint64_t received_bytes = 0;
  uint64_t sent_bytes = 0;
  uint64_t peak_memory_bytes = 0;
  uint64_t system_memory_bytes = 0;
  uint64_t system_cpu_us = 0;
  uint64_t user_cpu_us = 0;
  int64_t process_id = 0;
  bool syncs_each_write = true;
};

struct PlanRequest {
  ChangeSteps steps;
};
struct CommitRequest {
  std::string plan;  // its id
};
struct AbortRequest {};
// Ends an upgrade: the cluster goes on in the newest version, and no member can go back.
struct FinalizeRequest {};
// TORC.TAG
struct TagRequest {
  std::string member;   // its name
  std::string changes;  // as membership::change_tags() takes them
};
struct AcceptLossRequest {
  std::string member;  // its name
};
// The throttle of moving data, for the whole cluster; with neither set, a question how far it is.
constexpr uint64_t kMigrationRateMin = 64 * 1024;
struct MigrationRequest {
  std::optional<uint64_t> rate{};  // bytes/s of each stream
  std::optional<bool> paused{};

  bool is_question() const { return !rate && !paused; }
};

// The policy of the autopilot; with neither set, a question what it does next.
constexpr std::chrono::milliseconds kOutAfterMin = std::chrono::seconds(1);
constexpr std::chrono::milliseconds kAutopilotTimeMax = std::chrono::days(365);
struct AutopilotRequest {
  std::optional<std::chrono::milliseconds> out_after{};  // 0: never
  std::optional<std::chrono::milliseconds> hold{};       // from now on; 0 ends a hold

  bool is_question() const { return !out_after && !hold; }
};

// Has the copies of all partitions compared now, or of one. Answered at once; how far it is stands
// in the status.
struct RepairRequest {
  std::optional<uint32_t> partition{};
};

// TORC.BACKUP: of this daemon alone.
struct BackupRequest {
  storage::BackupStep step{};
  int64_t id = 0;  // of a hold, and of the parts that are created under it; 0: none
  // Instead of the step: holds the writes for so long at most. Zero releases them.
  std::optional<uint32_t> hold_ms{};
  // With the step kRead: the answer is the checksum of the whole file.
  bool wants_checksum = false;
  // Before the step: the daemon notes that there is a whole backup of so long ago.
  std::optional<uint32_t> whole_age_s{};
  // With the step kCreate: the tool can tell which parts are enough while data moves.
  bool knows_moves = false;

  static constexpr uint32_t kHoldMsMax = 1500;
};

using Request =
    std::variant<RecordRequest, PutRequest, CausalPutRequest, StepsRequest, ScanRequest,
                 KeysRequest, RandomKeyRequest, OwnersRequest, RingRequest, SizeRequest,
                 StatusRequest, InfoRequest, TimeRequest, PlanRequest, CommitRequest, AbortRequest,
                 MigrationRequest, RepairRequest, AcceptLossRequest, BackupRequest,
                 AutopilotRequest, HotKeysRequest, TransactionRequest, ScriptRequest, FlushRequest,
                 NotificationsRequest, PublishRequest, SubscribeRequest, TrackRequest,
                 TopicsRequest, ClientsRequest, TagRequest, BlockingRequest, UnblockRequest,
                 SentinelRequest, DurabilityRequest, FinalizeRequest, LimitRequest, ConfigRequest>;

template <typename... Kinds>
bool is_one_of(const Request& request) {
  return (std::holds_alternative<Kinds>(request) || ...);
}

// Null if the request has no steps.
template <typename MaybeConstRequest>
auto* command_of(MaybeConstRequest& request) {
  auto* const single = std::get_if<StepsRequest>(&request);
  auto* const transaction = std::get_if<TransactionRequest>(&request);
  auto* const blocking = std::get_if<BlockingRequest>(&request);
  return single != nullptr        ? &single->command
         : transaction != nullptr ? &transaction->command
         : blocking != nullptr    ? &blocking->attempt.command
                                  : nullptr;
}

// Null unless it can be part of a pipeline.
template <typename MaybeConstRequest>
auto* chain_of(MaybeConstRequest& request) {
  if (auto* const get = std::get_if<RecordRequest>(&request)) return &get->chain;
  if (auto* const put = std::get_if<PutRequest>(&request)) return &put->chain;
  if (auto* const single = std::get_if<StepsRequest>(&request)) return &single->chain;
  if (auto* const several = std::get_if<TransactionRequest>(&request)) return &several->chain;
  auto* const causal = std::get_if<CausalPutRequest>(&request);
  return causal != nullptr ? &causal->chain : nullptr;
}

struct RecordReply {
  bool found = false;
  std::string record;          // encoded; holds the value when found, else a tombstone or nothing
  size_t value_offset = 0;     // of the value in `record`
  int64_t expires_at_ms = 0;   // since the Unix epoch; 0 = never
  int64_t now_ms = 0;          // the cluster's time, which the expiry goes by; 0: unknown
  storage::Version version{};  // of the record
  ValueType type = ValueType::kString;  // kCausal: the value is not in the reply
  // For WATCH, both HLCs: the last change of the key, 0 if none is known; this daemon's clock.
  uint64_t changed = 0;
  uint64_t read_at = 0;
  uint64_t flush = 0;  // and the last one of its database

  std::string_view value() const { return std::string_view(record).substr(value_offset); }
};

// Nothing was read, since it takes a permit for so many bytes.
struct LargeReply {
  size_t bytes = 0;
  bool is_paged = false;  // or since it is a string in pages, which only a step can read
};

// Nothing has happened: it is to be sent again when those before it in its pipeline are answered.
struct ReturnedReply {
  std::shared_ptr<Request> request;
};

struct CausalReply {
  std::string context;              // printable; says which writes the reader has seen
  std::vector<std::string> values;  // the oldest first
};

struct PutReply {
  // A quorum read would have found a value before; of a causal write: it replaced a value.
  bool existed = false;
  storage::Version version{};  // of its record, which later writes can share
  std::string kept_by{};       // at level sloppy: the members that keep it for owners, by name
  // With is_nx, or for an eviction, this tells why nothing was written: EXISTS or DELETED.
  const char* obstacle = nullptr;
};

struct StepsReply {
  pb::StepListOutcome outcome;
};

struct ScanReply {
  uint64_t cursor = 0;  // 0 without `after`: that was all
  std::vector<std::string> keys;
  std::optional<std::string> after{};  // a key at the cursor: the scan goes on behind it
  // Of a range, or if it was asked for: they are intents, so only a read tells whether they exist.
  std::vector<std::string> locked{};
};

struct OwnersReply {
  struct Owner {
    std::string name;
    std::string id;
    std::string client;
    std::string liveness;
  };
  uint32_t partition = 0;
  std::vector<Owner> owners;
  std::vector<Owner> next_owners;  // while its data moves to them
};

struct HotKeysReply {
  std::vector<std::pair<std::string, uint64_t>> keys;  // with requests a second, the hottest first
};

struct SubscriptionCounts {
  size_t channels = 0;
  size_t patterns = 0;
  size_t shard_channels = 0;
  size_t monitors = 0;  // 1 after MONITOR

  size_t& of(TopicKind kind) {
    if (kind == TopicKind::kMonitor) return monitors;
    return kind == TopicKind::kChannel   ? channels
           : kind == TopicKind::kPattern ? patterns
                                         : shard_channels;
  }
  size_t of_pubsub() const { return channels + patterns + shard_channels; }
  size_t all() const { return of_pubsub() + monitors; }
};
struct SubscribeReply {
  std::string text;                    // in RESP
  SubscriptionCounts subscriptions{};  // that the connection has now
};
// Answers no request: its id only names the connection.
struct MessageReply {
  std::shared_ptr<const pb::Publication> publication;
  std::optional<std::string> pattern{};  // that it has matched
};

struct IntegerReply {
  int64_t value = 0;
};
struct TextReply {
  std::string text;
};

struct ErrorReply {
  enum Code {
    kError,
    kUnavailable,
    kTimeout,
    kDiskFull,
    kTooBig,
    kWrongType,
    kPlanChanged,
    kBusy,
    kLoading,    // never of the Node: as a session passes on a refusal (resp/burst.h)
    kOverLimit,  // of a database
  };
  Code code = kError;
  std::string message;  // without the code
  Instant deadline{};   // of a request that has found no owners, or no turn; else Instant()
};

inline ErrorReply long_key_error() {
  return {ErrorReply::kTooBig, "a key has at most " + std::to_string(kKeyBytesMax) + " bytes"};
}

inline ErrorReply withdrawn_error() {
  return {ErrorReply::kUnavailable, "nothing has happened: it was withdrawn"};
}

inline ErrorReply no_time_error() {
  return {ErrorReply::kUnavailable,
          "a value has a lifetime, and this daemon has heard too few clocks to tell the time"};
}

using Reply = std::variant<RecordReply, CausalReply, PutReply, StepsReply, ScanReply, OwnersReply,
                           IntegerReply, TextReply, ErrorReply, LargeReply, HotKeysReply,
                           SubscribeReply, MessageReply, ReturnedReply>;

// Else its request is to be sent again.
inline bool is_final(const Reply& reply) {
  return !std::holds_alternative<LargeReply>(reply) &&
         !std::holds_alternative<ReturnedReply>(reply);
}

}  // namespace torc::node
