// The commands on keys of any type, and those that need no key.
#include <algorithm>
#include <cerrno>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/values/types/commands.h"
#include "daemon/node/values/types/dictionary.h"
#include "daemon/node/values/types/list.h"
#include "daemon/node/values/types/sorted_set.h"

namespace torc::node::commands {
namespace {

constexpr const char* kSameKeys = "ERR source and destination objects are the same";

struct SortOptions {
  int64_t offset = 0;
  int64_t count = -1;
  bool is_descending = false;
  bool is_alphabetic = false;

  static SortOptions of(Call& call) {
    SortOptions options;
    for (size_t i = 2; i < call.size() && !call.failed(); ++i) {
      if (call.is(i, "ASC") || call.is(i, "DESC")) {
        options.is_descending = call.is(i, "DESC");
      } else if (call.is(i, "ALPHA")) {
        options.is_alphabetic = true;
      } else if (call.is(i, "LIMIT") && i + 2 < call.size()) {
        options.offset = std::max<int64_t>(call.integer(++i), 0);
        options.count = call.integer(++i);
      } else if (call.is_option(i, "BY") || call.is_option(i, "GET") ||
                 call.is_option(i, "STORE")) {
        call.fail("ERR torc's SORT works on one key, and has neither BY, GET nor STORE");
      } else {
        call.fail(kSyntaxError);
      }
    }
    return options;
  }
};

}  // namespace

void del(Call& call) {
  size_t count = 0;
  for (size_t i = 1; i < call.size(); ++i) {
    count += call.exists(i);
    call.put(i, {});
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

void ttl(Call& call) {
  const AtomicState& state = call.key(1).state;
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
  if (copies) call.copy(1, target);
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
  }
  call.reply.integer(moves ? 1 : 0);
}

void memory(Call& call) {
  if (!call.is(1, "USAGE")) return call.fail("ERR torc has MEMORY USAGE only");
  if (call.size() < 3) return call.fail("ERR wrong number of arguments for 'memory|usage' command");
  for (size_t i = 3; i < call.size(); i += 2) {
    if (!call.is_option(i, "SAMPLES") || call.integer(i + 1) < 0) call.fail(kSyntaxError);
  }
  if (!call.exists(2)) return call.reply.null();
  call.show_count(call[2].size() + StoredCollection::stored_bytes(call, 2));
}

void sort(Call& call) {
  const SortOptions options = SortOptions::of(call);
  const ValueType found = call.key(1).state.type;
  Members members;
  if (found == ValueType::kSortedSet) {
    SortedSet set(call, 1);
    members = set.members(set.all());
  } else if (found == ValueType::kSet) {
    for (const std::string_view name : Dictionary(call, 1, found).elements())
      members.push_back({0, name});
  } else {
    List list(call, 1);
    for (const std::string_view name : list.elements(list.all())) members.push_back({0, name});
  }
  for (ScoredMember& member : members) {
    errno = 0;
    const auto number = options.is_alphabetic ? 0 : parse_loose_score(member.name);
    if (!number || errno == ERANGE)
      return call.fail("ERR One or more scores can't be converted into double");
    member.score = *number;
  }
  sort_members(call, members);
  if (options.is_descending) std::ranges::reverse(members);
  const size_t begin = std::min(static_cast<size_t>(options.offset), members.size());
  const size_t count = std::min(static_cast<size_t>(options.count), members.size() - begin);
  answer_members(call, std::span(members).subspan(begin, count), false);
}

void echo(Call& call) {
  if (call.size() > 2) return call.fail_arity();
  call.size() == 2 ? call.reply.bulk(call[1]) : call.reply.simple("PONG");
}

void time(Call& call) {
  call.keyspace.has_read_time = true;
  const uint64_t ms = call.keyspace.now_ms + call.keyspace.margin_ms;
  call.reply.array(2);
  call.reply.bulk(std::to_string(ms / 1000));
  call.reply.bulk(std::to_string(ms % 1000 * 1000));
}

// The message goes out when the command has happened.
void publish(Call& call) {
  constexpr size_t kFrameBytes = 16;
  if (call[1] == kMembersChannel) return call.fail(kMembersChannelError);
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
