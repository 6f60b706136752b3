#include "daemon/rdb/stream_reader.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "daemon/rdb/packed_list.h"

namespace torc::rdb {
namespace {

using storage::StreamId;

class StreamReader {
 public:
  StreamReader(Input& input, Code code, storage::StreamVisitor& visitor)
      : input_(input), code_(code), visitor_(visitor) {}

  std::string read() {
    std::vector<std::pair<StreamId, std::string>> nodes;
    for (uint64_t left = input_.length(); input_.counts_down(left);) {
      const StreamId base = id_in(input_.string());
      nodes.emplace_back(base, input_.string());
    }
    const storage::StreamHead head = read_head();
    for (uint64_t left = input_.length(); input_.counts_down(left);) read_group();
    if (code_ >= Code::kStreamWithProducers && skip_producers())
      return "torc cannot store the ids of XADD IDMP";
    for (const auto& [base, bytes] : nodes) visit_node(base, bytes);
    if (head.length != length_ || head.last_id < last_id_ || head.entries_added < length_)
      input_.fail("the counts of a stream do not fit its entries");
    if (!input_.failed()) visitor_.on_head(head);
    return {};
  }

 private:
  struct Delivery {
    uint64_t at_ms = 0;
    uint64_t count = 0;
    std::shared_ptr<const std::string> consumer{};
  };
  using Deliveries = std::map<StreamId, Delivery>;

  StreamId id_in(std::string_view bytes) {
    if (bytes.size() != sizeof(StreamId)) input_.fail("an id of a stream is malformed");
    return storage::stream_keys::id_in(bytes);
  }
  StreamId fixed_id() { return id_in(input_.bytes(sizeof(StreamId))); }
  StreamId short_id() { return {input_.length(), input_.length()}; }
  uint64_t time_ms() { return std::max<int64_t>(input_.fixed<int64_t>(), 0); }

  storage::StreamHead read_head() {
    storage::StreamHead head;
    head.entries_added = head.length = input_.length();
    head.last_id = short_id();
    if (code_ < Code::kStreamWithCounts) return head;
    short_id();  // of its first entry
    head.max_deleted_id = short_id();
    head.entries_added = input_.length();
    return head;
  }

  void read_group() {
    const std::string name = input_.string();
    storage::StreamGroup group{.last_id = short_id()};
    if (code_ >= Code::kStreamWithCounts)
      group.entries_read = std::max(static_cast<int64_t>(input_.length()), group.entries_read);
    visitor_.on_group(name, group);
    Deliveries pending;
    for (uint64_t left = input_.length(); input_.counts_down(left);) {
      const StreamId id = fixed_id();
      if (!pending.emplace(id, Delivery{time_ms(), input_.length()}).second || id == StreamId())
        input_.fail(kBadPending);
    }
    bool has_nameless = false;
    for (uint64_t left = input_.length(); input_.counts_down(left);) {
      std::string consumer = input_.string();
      has_nameless |= consumer.empty();
      visitor_.on_consumer(name, consumer, time_ms());
      if (code_ >= Code::kStreamWithActivity) time_ms();
      read_owned(std::move(consumer), pending);
    }
    // What XNACK has released goes to a consumer without a name.
    if (code_ >= Code::kStreamWithReleases && read_owned("", pending) && !has_nameless)
      visitor_.on_consumer(name, "", 0);
    for (const auto& [id, delivery] : pending) {
      if (!delivery.consumer) input_.fail(kBadPending);
      if (!input_.is_allowed(0)) return;
      visitor_.on_pending(name, id, {delivery.at_ms, delivery.count, *delivery.consumer});
    }
  }

  // Whether it has any.
  bool read_owned(std::string name, Deliveries& pending) {
    const auto consumer = std::make_shared<const std::string>(std::move(name));
    for (uint64_t left = input_.length(); input_.counts_down(left);) {
      const auto found = pending.find(fixed_id());
      if (found == pending.end() || std::exchange(found->second.consumer, consumer))
        input_.fail(kBadPending);
    }
    return consumer.use_count() > 1;
  }

  // Whether they have any ids.
  bool skip_producers() {
    bool has_ids = false;
    input_.skip_lengths(2);  // settings
    for (uint64_t producers = input_.length(); input_.counts_down(producers);) {
      input_.string();
      for (uint64_t ids = input_.length(); input_.counts_down(ids); has_ids = true) {
        input_.string();
        short_id();
      }
    }
    input_.skip_lengths(2);  // statistics
    return has_ids;
  }

  uint64_t count_fields(PackedList& list) {
    constexpr uint64_t kFieldsMax = 1'000'000;
    const uint64_t count = list.next_number();
    if (count == 0 || count > kFieldsMax)
      input_.fail("an entry of a stream has no fields, or more than a million");
    return count;
  }

  // A node begins with the fields that most of its entries have. Their ids count from its base.
  void visit_node(StreamId base, std::string_view bytes) {
    PackedList list(input_, Packing::kListpack, bytes);
    list.next_number();  // how many entries it has
    list.next_number();  // and deleted ones
    std::vector<std::string> usual;
    for (uint64_t left = count_fields(list); input_.counts_down(left);)
      usual.push_back(list.next());
    list.next_number();
    while (list.has_more()) {
      const uint64_t flags = list.next_number();
      const StreamId id{base.ms + list.next_number(), base.sequence + list.next_number()};
      const bool is_usual = (flags & kEntryHasSameFields) != 0;
      std::vector<std::string> own;
      for (uint64_t left = is_usual ? usual.size() : 2 * count_fields(list);
           input_.counts_down(left);) {
        own.push_back(list.next());
      }
      list.next_number();  // how many items it took
      if ((flags & kEntryIsDeleted) != 0) continue;
      if (id <= std::exchange(last_id_, id)) input_.fail("the ids of a stream do not rise");
      if (input_.failed()) return;
      std::vector<std::string_view> fields;
      for (size_t i = 0; i < own.size(); ++i) {
        if (is_usual) fields.emplace_back(usual[i]);
        fields.emplace_back(own[i]);
      }
      visitor_.on_entry(id, fields);
      ++length_;
    }
  }

  static constexpr const char* kBadPending = "a pending entry does not have exactly one consumer";

  Input& input_;
  const Code code_;
  storage::StreamVisitor& visitor_;
  uint64_t length_ = 0;
  StreamId last_id_;
};

}  // namespace

std::string read_stream(Input& input, Code code, storage::StreamVisitor& visitor) {
  return StreamReader(input, code, visitor).read();
}

}  // namespace torc::rdb
