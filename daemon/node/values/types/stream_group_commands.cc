// The commands on the consumer groups of a stream, and on their pending entries.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/values/types/commands.h"
#include "daemon/node/values/types/stream_words.h"

namespace torc::node::commands {
namespace {

// Returns the group in word 2 of the stream in word 1. Fails the call if there is none.
StreamGroup required_group(Call& call, Stream& stream) {
  const std::optional<StreamGroup> group = stream.find_group(call[2]);
  if (!group) {
    call.fail("NOGROUP No such key " + quoted_name(call[1]) + " or consumer group " +
              quoted_name(call[2]));
  }
  return group.value_or(StreamGroup());
}

int64_t idle_ms_of(Call& call, const PendingEntry& pending) {
  const uint64_t now_ms = call.now_ms();
  return static_cast<int64_t>(now_ms - std::min(now_ms, pending.delivered_ms));
}

// ---- XGROUP

struct GroupOptions {
  bool may_create = false;
  int64_t entries_read = StreamGroup::kUnknown;

  static GroupOptions of(Call& call) {
    GroupOptions options;
    for (size_t i = 5; i < call.size(); ++i) {
      if (call.is(1, "CREATE") && call.is(i, "MKSTREAM")) {
        options.may_create = true;
      } else if (call.is_option(i, "ENTRIESREAD")) {
        options.entries_read = call.integer(++i);
        if (options.entries_read < StreamGroup::kUnknown)
          call.fail("ERR value for ENTRIESREAD must be positive or -1");
      } else {
        fail_subcommand(call);
      }
    }
    return options;
  }
};

// Runs XGROUP CREATE and XGROUP SETID.
void position_group(Call& call, Stream& stream, const GroupOptions& options, bool exists) {
  const bool creates = call.is(1, "CREATE");
  if (call.size() > (creates ? 8 : 7)) return fail_subcommand(call);
  const bool is_end = !creates && (call[4] == "-" || call[4] == "+");
  const StreamId id = call[4] == "$" ? stream.head.last_id
                      : is_end       ? lower_bound_at(call, 4)
                                     : id_at(call, 4);
  if (creates && exists) return call.fail("BUSYGROUP Consumer Group name already exists");
  stream.set_group(call[3], {id, options.entries_read});
  if (!creates) stream.offer(1);
  call.reply.simple("OK");
}

// ---- XPENDING

void summarize_pending(Call& call, Stream& stream) {
  const Stream::Holder group{call[2]};
  const Range all = stream.pending_ranks(group);
  call.reply.array(4);
  call.show_count(all.size());
  if (all.size() == 0) {
    call.reply.null();
    call.reply.null();
    return call.reply.null_array();
  }
  for (const size_t rank : {all.begin, all.end - 1}) {
    for (const auto& [id, pending] : stream.pending_in(group, {rank, rank + 1}))
      call.show(id.text());
  }
  std::vector<std::pair<std::string_view, size_t>> holders;
  const auto consumers = stream.consumers(call[2]);
  const Stream::Counter pending_of = stream.pending_by_consumer(call[2], consumers.size());
  for (const auto& [name, seen_ms] : consumers) {
    if (const size_t count = pending_of(name); count > 0) holders.emplace_back(name, count);
  }
  expect_rows(call, holders.size(), 16);
  call.reply.array(holders.size());
  for (const auto& [name, count] : holders) {
    call.reply.array(2);
    call.show(name);
    call.show(std::to_string(count));
  }
}

void list_pending(Call& call) {
  const bool has_idle = call.is(3, "IDLE");
  const int64_t idle_ms_min = has_idle ? call.integer(4) : 0;
  const size_t first = has_idle ? 5 : 3;
  if (first + 3 > call.size()) return call.fail(kSyntaxError);
  const auto count = static_cast<size_t>(std::max<int64_t>(call.integer(first + 2), 0));
  const IdRange ids{lower_bound_at(call, first), upper_bound_at(call, first + 1)};
  Stream::Holder holder{call[2]};
  if (first + 3 < call.size()) holder.consumer = call[first + 3];
  Stream stream(call, 1);
  required_group(call, stream);

  std::vector<std::pair<StreamId, PendingEntry>> found;
  // The entries are read in growing parts, since IDLE may skip any number of them.
  Range rest = stream.pending_ranks(holder, ids);
  for (size_t wanted = std::min(count, rest.size());
       rest.size() > 0 && found.size() < count && !call.is_void(); wanted *= 8) {
    const Range part = first_of(rest, wanted);
    rest.begin = part.end;
    for (const auto& one : stream.pending_in(holder, part)) {
      if (found.size() < count && idle_ms_of(call, one.second) >= idle_ms_min) found.push_back(one);
    }
  }
  expect_rows(call, found.size(), 28);
  call.reply.array(found.size());
  for (const auto& [id, pending] : found) {
    call.reply.array(4);
    call.show(id.text());
    call.show(pending.consumer);
    call.reply.integer(idle_ms_of(call, pending));
    call.show_count(pending.deliveries);
  }
}

// ---- XCLAIM and XAUTOCLAIM

// Claim gives pending entries of the group in word 2 to the consumer in word 3.
struct Claim {
  enum class Result { kClaimed, kDeleted, kPassed };

  Call& call;
  int64_t idle_ms_min = 0;
  uint64_t delivered_ms = call.now_ms();
  int64_t deliveries = -1;  // If this is negative, each entry's own count goes on.
  bool is_forced = false;
  bool shows_ids = false;
  std::vector<StreamEntry> claimed{};

  Result take(Stream& stream, StreamId id) {
    const std::optional<PendingEntry> pending = stream.find_pending(call[2], id);
    const std::optional<StreamEntry> entry = stream.find_entry(id);
    if (!entry) return stream.erase_pending(call[2], id) ? Result::kDeleted : Result::kPassed;
    if (pending ? idle_ms_of(call, *pending) < idle_ms_min : !is_forced) return Result::kPassed;
    const uint64_t counted = (pending ? pending->deliveries : 1) + (shows_ids ? 0 : 1);
    if (claimed.empty()) stream.touch_consumer(call[2], call[3]);
    stream.set_pending(
        call[2], id,
        {delivered_ms, deliveries >= 0 ? static_cast<uint64_t>(deliveries) : counted, call[3]});
    claimed.push_back(*entry);
    return Result::kClaimed;
  }

  void show() const {
    if (!shows_ids) return show_entries(call, claimed);
    call.reply.array(claimed.size());
    for (const StreamEntry& entry : claimed) call.show(entry.id.text());
  }
};

// Reads the options of XCLAIM from word `i` on.
void read_claim_options(Call& call, size_t i, Claim& claim, StreamGroup& group) {
  const auto number_of = [&](const std::string& option) {
    return call.integer(++i, ("ERR Invalid " + option + " option argument for XCLAIM").c_str());
  };
  const uint64_t now_ms = call.now_ms();
  StreamId last_id;
  for (; i < call.size() && !call.failed(); ++i) {
    if (call.is(i, "FORCE")) {
      claim.is_forced = true;
    } else if (call.is(i, "JUSTID")) {
      claim.shows_ids = true;
    } else if (call.is_option(i, "IDLE")) {
      claim.delivered_ms = now_ms - static_cast<uint64_t>(number_of("IDLE"));
    } else if (call.is_option(i, "TIME")) {
      claim.delivered_ms = static_cast<uint64_t>(number_of("TIME"));
    } else if (call.is_option(i, "RETRYCOUNT")) {
      claim.deliveries = number_of("RETRYCOUNT");
    } else if (call.is_option(i, "LASTID")) {
      last_id = id_at(call, ++i);
    } else {
      call.fail("ERR Unrecognized XCLAIM option " + quoted_name(call[i]));
    }
  }
  // A time in the future becomes now, and so does one before 1970, which has wrapped around.
  claim.delivered_ms = std::min(claim.delivered_ms, now_ms);
  group.last_id = std::max(group.last_id, last_id);
}

}  // namespace

void xgroup(Call& call) {
  if (const std::string flaw = flaw_of_subcommand(call.arguments); !flaw.empty())
    return call.fail(flaw);
  const GroupOptions options = GroupOptions::of(call);
  Stream stream(call, 2);
  if (!stream.exists() && !options.may_create) {
    return call.fail(
        "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to "
        "use the MKSTREAM option to create an empty stream automatically.");
  }
  const bool exists = stream.find_group(call[3]).has_value();
  if (!exists && !call.is(1, "CREATE") && !call.is(1, "DESTROY")) return fail_no_group(call);
  bool notifies = true;
  if (call.is(1, "DESTROY")) {
    call.show_count(exists ? 1 : 0);
    if (!exists) return;
    stream.destroy_group(call[3]);
    stream.offer(1);  // The group's blocked readers wake up and get an error.
  } else if (call.is(1, "CREATECONSUMER")) {
    notifies = stream.add_consumer(call[3], call[4]);
    call.show_count(notifies ? 1 : 0);
  } else if (call.is(1, "DELCONSUMER")) {
    notifies = call.notifies() && stream.has_consumer(call[3], call[4]);
    call.show_count(stream.erase_consumer(call[3], call[4]));
  } else {
    position_group(call, stream, options, exists);
  }
  stream.store();
  if (notifies && call.notifies()) call.notify(2, "xgroup-" + lower_case(call[1]));
}

void xack(Call& call) {
  Stream stream(call, 1);
  if (!stream.find_group(call[2]) && !call.is_void()) return call.reply.integer(0);
  size_t count = 0;
  for (size_t i = 3; i < call.size(); ++i) count += stream.erase_pending(call[2], id_at(call, i));
  call.show_count(count);
  stream.store();
}

void xpending(Call& call) {
  if (call.size() >= 6 && call.size() <= 9) return list_pending(call);
  if (call.size() != 3) return call.fail(kSyntaxError);
  Stream stream(call, 1);
  required_group(call, stream);
  summarize_pending(call, stream);
}

void xclaim(Call& call) {
  constexpr size_t kFirstId = 5;
  Stream stream(call, 1);
  StreamGroup group = required_group(call, stream);
  Claim claim{call, call.integer(4, "ERR Invalid min-idle-time argument for XCLAIM")};
  size_t end = kFirstId;
  while (end < call.size() && parse_stream_id(call[end])) ++end;
  read_claim_options(call, end, claim, group);
  stream.set_group(call[2], group);
  if (stream.add_consumer(call[2], call[3])) call.notify(1, "xgroup-createconsumer");
  // No entry has the id 0-0, so Redis ignores such a command. A copy of a stream uses it to set
  // when a consumer was last seen, for which Redis has no command.
  if (end == kFirstId + 1 && call[kFirstId] == "0-0")
    stream.set_consumer(call[2], call[3], claim.delivered_ms);
  for (size_t i = kFirstId; i < end && !call.failed(); ++i) claim.take(stream, id_at(call, i));
  claim.show();
  stream.store();
}

void xautoclaim(Call& call) {
  constexpr const char* kWrongCount = "ERR COUNT must be > 0";
  constexpr size_t kLooksPerClaim = 10;
  Claim claim{call, call.integer(4, "ERR Invalid min-idle-time argument for XAUTOCLAIM")};
  const StreamId first = lower_bound_at(call, 5);
  size_t count = 100;
  for (size_t i = 6; i < call.size(); ++i) {
    if (call.is_option(i, "COUNT")) {
      count = call.at_least(++i, 1, kWrongCount);
      if (count > INT64_MAX / sizeof(StreamId)) call.fail(kWrongCount);
    } else if (call.is(i, "JUSTID")) {
      claim.shows_ids = true;
    } else {
      call.fail(kSyntaxError);
    }
  }
  Stream stream(call, 1);
  required_group(call, stream);
  if (call.failed()) return;

  if (stream.add_consumer(call[2], call[3])) call.notify(1, "xgroup-createconsumer");
  const Stream::Holder group{call[2]};
  const size_t looks = kLooksPerClaim * count;
  const auto pending =
      stream.pending_in(group, first_of(stream.pending_ranks(group, {first}), looks + 1));
  std::vector<StreamId> deleted;
  size_t next = 0;
  for (; next < std::min(looks, pending.size()) && claim.claimed.size() + deleted.size() < count;
       ++next) {
    const StreamId id = pending[next].first;
    if (claim.take(stream, id) == Claim::Result::kDeleted) deleted.push_back(id);
  }
  call.reply.array(3);
  call.show((next < pending.size() ? pending[next].first : StreamId()).text());
  claim.show();
  call.reply.array(deleted.size());
  for (const StreamId id : deleted) call.show(id.text());
  stream.store();
}

}  // namespace torc::node::commands
