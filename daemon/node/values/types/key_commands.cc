// The commands on keys of any type, and those that need no key.
#include <algorithm>
#include <string>
#include <utility>

#include "daemon/node/values/aborts.h"
#include "daemon/node/values/types/commands.h"
#include "daemon/node/values/types/stored_collection.h"
#include "daemon/node/values/types/write_options.h"

namespace torc::node::commands {
namespace {

constexpr const char* kSameKeys = "ERR source and destination objects are the same";

// Returns the name of the encoding of Valkey that comes closest. REQUIRES: the key has a value.
std::string_view encoding_of(const KeyState& state) {
  constexpr size_t kEmbeddedBytesMax = 44;
  const std::string& value = *state.value;
  if (state.type == ValueType::kStream) return "stream";
  if (state.type == ValueType::kPagedString) return "raw";
  if (!storage::is_collection(state.type)) {
    if (value.size() > kEmbeddedBytesMax || state.type == ValueType::kCausal) return "raw";
    return parse_integer(value) ? "int" : "embstr";
  }
  if (!storage::is_root(value)) return "listpack";
  if (state.type == ValueType::kList) return "quicklist";
  return state.type == ValueType::kSortedSet ? "skiplist" : "hashtable";
}

}  // namespace

void del(Call& call) {
  size_t count = 0;
  for (size_t i = 1; i < call.size(); ++i) {
    count += call.exists(i);
    call.put(i, {});
    call.notify(i, "del");
  }
  call.show_count(count);
}

void exists(Call& call) {
  size_t count = 0;
  for (size_t i = 1; i < call.size(); ++i) count += call.exists(i);
  call.show_count(count);
}

void type(Call& call) {
  call.reply.simple(call.exists(1) ? storage::name_of(call.key(1).state.type) : "none");
}

void expire(Call& call) {
  const ExpireOptions options =
      call.is(0, "PERSIST") ? ExpireOptions{.if_some = true} : expire_options(call);
  Key& key = call.key(1);
  const bool is_set = key.state.value && options.allows(key.state.expires_at_ms,
                                                        options.expiry.time_in(call.keyspace));
  call.reply.integer(is_set ? 1 : 0);
  if (is_set) change_expiry(call, key, options.expiry);
}

void ttl(Call& call) {
  const KeyState& state = call.key(1).state;
  if (state.expires_at_ms == 0) return call.reply.integer(state.value ? -1 : -2);
  const bool is_absolute = call.is(0, "EXPIRETIME") || call.is(0, "PEXPIRETIME");
  if (!is_absolute && call.keyspace.now_ms == 0)
    return call.fail("UNAVAILABLE " + no_time_error().message);
  const uint64_t from_ms = is_absolute ? 0 : call.keyspace.now_ms + call.keyspace.margin_ms;
  const uint64_t ms = state.expires_at_ms - std::min(state.expires_at_ms, from_ms);
  call.show_count(call.is(0, "TTL") || call.is(0, "EXPIRETIME") ? (ms + 500) / 1000 : ms);
}

void rename(Call& call) {
  if (!call.exists(1)) return call.fail("ERR no such key");
  const bool only_new = call.is(0, "RENAMENX");
  if (only_new && call.exists(2)) return call.reply.integer(0);
  if (call[1] != call[2]) {
    call.copy(1, call.key(2));
    call.put(1, {});
    call.notify(1, "rename_from");
    call.notify(2, "rename_to");
  }
  only_new ? call.reply.integer(1) : call.reply.simple("OK");
}

void copy(Call& call) {
  bool replaces = false;
  Database database = call.database();
  for (size_t i = 3; i < call.size(); ++i) {
    if (call.is(i, "REPLACE")) {
      replaces = true;
    } else if (call.is_option(i, "DB")) {
      database = call.database_at(++i);
    } else {
      call.fail(kSyntaxError);
    }
  }
  if (call[1] == call[2] && database == call.database()) call.fail(kSameKeys);
  Key& target = call.key_in(database, 2);
  const bool copies = call.exists(1) && (replaces || !target.state.value);
  if (copies) {
    call.copy(1, target);
    call.notify(target, "copy_to");
  }
  call.reply.integer(copies ? 1 : 0);
}

void move_key(Call& call) {
  const Database database = call.database_at(2);
  if (database == call.database()) call.fail(kSameKeys);
  Key& target = call.key_in(database, 1);
  const bool moves = call.exists(1) && !target.state.value;
  if (moves) {
    call.copy(1, target);
    call.put(1, {});
    call.notify(1, "move_from");
    call.notify(target, "move_to");
  }
  call.reply.integer(moves ? 1 : 0);
}

void memory(Call& call) {
  if (!call.is(1, "USAGE")) return call.fail(kOnlyMemoryUsage);
  if (call.size() < 3) return call.fail("ERR wrong number of arguments for 'memory|usage' command");
  for (size_t i = 3; i < call.size(); i += 2) {
    if (!call.is_option(i, "SAMPLES") || call.integer(i + 1) < 0) call.fail(kSyntaxError);
  }
  if (!call.exists(2)) return call.reply.null();
  call.show_count(call[2].size() + StoredCollection::stored_bytes(call, 2));
}

void object(Call& call) {
  if (const std::string flaw = flaw_of_subcommand(call.arguments); !flaw.empty())
    return call.fail(flaw);
  if (!call.exists(2)) return call.reply.null();
  if (call.is(1, "ENCODING")) return call.show(encoding_of(call.key(2).state));
  if (call.is(1, "FREQ")) {
    return call.fail(
        "ERR An LFU maxmemory policy is not selected, access frequency not tracked. "
        "TORC.HOTKEYS names the keys that are used most");
  }
  call.reply.integer(call.is(1, "REFCOUNT") ? 1 : 0);
}

void echo(Call& call) {
  if (call.size() > 2) return call.fail_arity();
  call.size() == 2 ? call.reply.bulk(call[1]) : call.reply.simple("PONG");
}

void time(Call& call) {
  const uint64_t ms = call.now_ms();
  call.reply.array(2);
  call.reply.bulk(std::to_string(ms / 1000));
  call.reply.bulk(std::to_string(ms % 1000 * 1000));
}

// The message is only noted here. It is published once the request has taken effect.
void publish(Call& call) {
  constexpr size_t kFrameBytes = 16;
  if (is_reserved_channel(call[1])) return call.fail(kReservedChannelError);
  const size_t bytes = call[1].size() + call[2].size() + kFrameBytes;
  if (bytes > call.keyspace.room) return call.fail(kTooMuch);
  call.keyspace.room -= bytes;
  call.keyspace.work += bytes / kBytesPerWork;
  pb::Publication& publication = call.keyspace.publications.emplace_back();
  publication.set_channel(std::string(call[1]));
  publication.set_payload(std::string(call[2]));
  publication.set_is_sharded(call.is(0, "SPUBLISH"));
  call.reply.integer(0);
}

}  // namespace torc::node::commands
