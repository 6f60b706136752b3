// The command XINFO, which describes a stream, its groups or their consumers.
#include <algorithm>
#include <optional>
#include <string>

#include "daemon/node/values/types/commands.h"
#include "daemon/node/values/types/stream_words.h"

namespace torc::node::commands {
namespace {

class StreamInfo {
 public:
  explicit StreamInfo(Call& call) : call_(call), reply_(call.reply), stream_(call, 2) {}

  void answer() {
    if (!stream_.exists()) return call_.fail("ERR no such key");
    if (call_.is(1, "CONSUMERS")) return list_consumers(call_[3]);
    if (call_.is(1, "GROUPS")) return list_groups();
    if (call_.size() == 3) return describe();
    const bool has_count = call_.size() == 6 && call_.is(4, "COUNT");
    if (!call_.is(3, "FULL") || (call_.size() != 4 && !has_count)) return fail_subcommand(call_);
    if (const int64_t count = has_count ? call_.integer(5) : -1; count >= 0)
      count_ = static_cast<uint64_t>(count);
    describe_fully();
  }

 private:
  void text(std::string_view name, std::string_view value) {
    reply_.bulk(name);
    call_.show(value);
  }
  void number(std::string_view name, uint64_t value) {
    reply_.bulk(name);
    call_.show_count(value);
  }

  void show_progress(const StreamGroup& group) {
    text("last-delivered-id", group.last_id.text());
    reply_.bulk("entries-read");
    group.entries_read != StreamGroup::kUnknown ? reply_.integer(group.entries_read)
                                                : reply_.null();
    reply_.bulk("lag");
    const std::optional<int64_t> lag = stream_.lag_of(group);
    lag ? reply_.integer(*lag) : reply_.null();
  }

  void list_consumers(std::string_view group) {
    if (!stream_.find_group(group)) return fail_no_group(call_);
    const auto consumers = stream_.consumers(group);
    expect_rows(call_, consumers.size(), 64);
    const Stream::Counter pending_of = stream_.pending_by_consumer(group, consumers.size());
    reply_.array(consumers.size());
    for (const auto& [name, seen_ms] : consumers) {
      reply_.map(4);
      text("name", name);
      number("pending", pending_of(name));
      for (const char* const time : {"idle", "inactive"})
        number(time, call_.now_ms() - std::min(call_.now_ms(), seen_ms));
    }
  }

  void list_groups() {
    const auto groups = stream_.groups();
    expect_rows(call_, groups.size(), 112);
    const Stream::Counter consumers_of = stream_.consumers_by_group(groups.size());
    const Stream::Counter pending_of = stream_.pending_by_group(groups.size());
    reply_.array(groups.size());
    for (const auto& [name, group] : groups) {
      reply_.map(6);
      text("name", name);
      number("consumers", consumers_of(name));
      number("pending", pending_of(name));
      show_progress(group);
    }
  }

  // Writes the first seven fields of the reply.
  void show_head() {
    const storage::StreamHead& head = stream_.head;
    number("length", head.length);
    number("radix-tree-keys", 0);  // Clients expect these two fields.
    number("radix-tree-nodes", 0);
    text("last-generated-id", head.last_id.text());
    text("max-deleted-entry-id", head.max_deleted_id.text());
    number("entries-added", head.entries_added);
    text("recorded-first-entry-id", stream_.first_id().text());
  }

  void show_entry_at(std::string_view name, size_t place) {
    reply_.bulk(name);
    if (stream_.head.length == 0) return reply_.null();
    for (const StreamEntry& entry : stream_.entries_in({place, place + 1}))
      show_entry(call_, entry);
  }

  void describe() {
    reply_.map(10);
    show_head();
    number("groups", stream_.count_groups());
    show_entry_at("first-entry", 0);
    show_entry_at("last-entry", stream_.head.length - 1);
  }

  // Writes the two fields about pending entries.
  void show_pending(const Stream::Holder& holder, size_t count) {
    const Range all = count > 0 ? stream_.pending_ranks(holder) : Range();
    number("pel-count", all.size());
    const auto shown = stream_.pending_in(holder, first_of(all, count_));
    reply_.bulk("pending");
    reply_.array(shown.size());
    for (const auto& [id, pending] : shown) {
      reply_.array(holder.consumer ? 3 : 4);
      call_.show(id.text());
      if (!holder.consumer) call_.show(pending.consumer);
      call_.show_count(pending.delivered_ms);
      call_.show_count(pending.deliveries);
    }
  }

  void describe_fully() {
    reply_.map(9);
    show_head();
    reply_.bulk("entries");
    const Range shown = first_of({0, stream_.head.length}, count_);
    stream_.expect_entries(shown.size());
    show_entries(call_, stream_.entries_in(shown));
    const auto groups = stream_.groups();
    const Stream::Counter pending_of_group = stream_.pending_by_group(groups.size());
    reply_.bulk("groups");
    reply_.array(groups.size());
    for (const auto& [name, group] : groups) {
      if (call_.failed()) return;
      reply_.map(7);
      text("name", name);
      show_progress(group);
      show_pending({name}, pending_of_group(name));
      const auto consumers = stream_.consumers(name);
      const Stream::Counter pending_of = stream_.pending_by_consumer(name, consumers.size());
      reply_.bulk("consumers");
      reply_.array(consumers.size());
      for (const auto& [consumer, seen_ms] : consumers) {
        reply_.map(5);
        text("name", consumer);
        number("seen-time", seen_ms);
        number("active-time", seen_ms);
        show_pending({name, consumer}, pending_of(consumer));
      }
    }
  }

  Call& call_;
  ReplyWriter& reply_;
  Stream stream_;
  uint64_t count_ = 10;  // Each list of FULL has at most so many items, or all if this is 0.
};

}  // namespace

void xinfo(Call& call) {
  if (const std::string flaw = flaw_of_subcommand(call.arguments); !flaw.empty())
    return call.fail(flaw);
  StreamInfo(call).answer();
}

}  // namespace torc::node::commands
