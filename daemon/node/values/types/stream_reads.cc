// XREAD and XREADGROUP. A read that finds nothing changes nothing, unless its consumer is new.
#include <optional>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/values/types/commands.h"
#include "daemon/node/values/types/stream_words.h"

namespace torc::node::commands {
namespace {

class StreamRead {
 public:
  explicit StreamRead(Call& call) : call_(call), options_(StreamReadOptions::of(call)) {}

  void run() {
    const Range keys = options_.keys;
    for (size_t key = keys.begin; key < keys.end && !call_.failed(); ++key)
      ids_.push_back(id_for(key));
    if (call_.failed()) return;
    // The keys are saved for an undo, since a later stream may fail after an earlier one is stored.
    std::vector<std::pair<Key*, Key>> before;
    for (size_t key = keys.begin; key < keys.end && !call_.failed(); ++key) {
      if (options_.group != 0 && key + 1 < keys.end && call_.spend(work_to_copy(key)))
        before.emplace_back(&call_.key(key), call_.key(key));
      read(key, ids_[key - keys.begin]);
    }
    for (; call_.is_void() && !before.empty(); before.pop_back())
      *before.back().first = std::move(before.back().second);
    end_reply();
  }

 private:
  std::string_view group() const { return call_[options_.group]; }
  std::string_view consumer() const { return call_[options_.group + 1]; }
  uint64_t work_to_copy(size_t key) {
    call_.limit_work();
    return call_.value(key, ValueType::kStream).size() / kBytesPerWork;
  }

  // Returns the id after which the key is read. For a group, the highest id stands for the entries
  // that are new to it.
  StreamId id_for(size_t key) {
    Stream stream(call_, key);
    const bool is_of_group = options_.group != 0;
    if (is_of_group && !stream.find_group(group()) && !call_.is_void()) {
      call_.fail("NOGROUP No such key " + quoted_name(call_[key]) + " or consumer group " +
                 quoted_name(group()) + " in XREADGROUP with GROUP option");
    }
    const size_t word = key + options_.keys.size();
    if ((call_[word] == "$" || call_[word] == "+") && is_of_group) {
      const std::string id = "The " + std::string(call_[word]) + " ID";
      call_.fail("ERR " + id +
                 " is meaningless in the context of XREADGROUP: you want to read the history of "
                 "this consumer by specifying a proper ID, or use the > ID to get new messages. " +
                 id + " would just return an empty result set.");
    } else if (call_[word] == ">" && !is_of_group) {
      call_.fail(
          "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> "
          "<consumer> option.");
    }
    if (call_[word] == "$") return stream.head.last_id;
    if (call_[word] == "+") return stream.head.last_id.previous().value_or(StreamId());
    return call_[word] == ">" ? StreamId::highest() : id_at(call_, word);
  }

  void read(size_t key, StreamId id) {
    Stream stream(call_, key);
    if (options_.group == 0) {
      show_first(key, stream, stream.places_behind(id));
      return;
    }
    const bool is_new = call_.notifies() && !stream.has_consumer(group(), consumer());
    id == StreamId::highest() ? deliver_new(key, stream) : deliver_pending(key, stream, id);
    if (is_new) call_.notify(key, "xgroup-createconsumer");
  }

  void begin_stream(size_t key) {
    ++streams_;
    if (call_.reply.protocol() == Protocol::kResp2) call_.reply.array(2);
    call_.reply.bulk(call_[key]);
  }

  std::vector<StreamEntry> show_first(size_t key, Stream& stream, Range places) {
    if (places.size() == 0) return {};
    places = first_of(places, options_.count);
    stream.expect_entries(places.size());
    std::vector<StreamEntry> entries = stream.entries_in(places);
    begin_stream(key);
    show_entries(call_, entries);
    return entries;
  }

  void deliver_new(size_t key, Stream& stream) {
    std::optional<StreamGroup> state = stream.find_group(group());
    if (!state) return;  // A page is lacking.
    const Range unread = stream.places_behind(state->last_id);
    const std::vector<StreamEntry> entries = show_first(key, stream, unread);
    if (entries.empty()) {
      if (stream.add_consumer(group(), consumer())) stream.store();
      return;
    }
    stream.touch_consumer(group(), consumer());
    for (const StreamEntry& entry : entries) stream.advance(*state, entry.id);
    if (!options_.acknowledges) stream.deliver(group(), consumer(), entries);
    stream.set_group(group(), *state);
    // The remaining entries are enough for so many more reads like this one.
    stream.offer((unread.size() - 1) / entries.size());
    stream.store();
  }

  void deliver_pending(size_t key, Stream& stream, StreamId behind) {
    const Stream::Holder holder{group(), consumer()};
    stream.touch_consumer(group(), consumer());
    const Range ranks = first_of(stream.pending_ranks(holder, {*behind.next()}), options_.count);
    stream.expect_entries(ranks.size());
    const auto held = stream.pending_in(holder, ranks);
    const auto fields = stream.fields_of(held | std::views::keys | std::ranges::to<std::vector>());
    begin_stream(key);
    call_.reply.array(held.size());
    for (size_t i = 0; i < held.size() && !call_.is_void(); ++i) {
      const auto& [id, pending] = held[i];
      if (fields[i]) {
        show_entry(call_, {id, *fields[i]});
        stream.deliver_again(group(), id, pending);
      } else {
        call_.reply.array(2);
        call_.show(id.text());
        call_.reply.null_array();
      }
    }
    stream.store();
  }

  void end_reply() {
    if (streams_ == 0) {
      if (options_.timeout_ms && options_.group == 0) keep_ids();
      return call_.reply.null_array();
    }
    std::string header;
    ReplyWriter writer(header, call_.reply.protocol());
    writer.protocol() == Protocol::kResp2 ? writer.array(streams_) : writer.map(streams_);
    call_.prepend(header);
  }

  // Pins the ids, so that $ and + mean the same when a blocked command is tried again.
  void keep_ids() {
    CollectionWriter words;
    for (size_t i = 0; i < options_.keys.end; ++i) words.add(call_[i]);
    for (const StreamId id : ids_) words.add(id.text());
    call_.keyspace.retry_words = words.take();
  }

  Call& call_;
  const StreamReadOptions options_;
  std::vector<StreamId> ids_;
  size_t streams_ = 0;  // The reply has so many streams.
};

}  // namespace

void xread(Call& call) {
  StreamRead(call).run();
}

}  // namespace torc::node::commands
