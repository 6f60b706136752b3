#include "daemon/rdb/writer.h"

#include <algorithm>
#include <bit>
#include <ranges>
#include <utility>

#include "storage/common/fixed_bytes.h"

namespace torc::rdb {

using storage::append_fixed;
using storage::stream_keys::with_id;

void append_length(std::string& out, uint64_t length) {
  if (length < 1 << 6) {
    out += static_cast<char>(length);
  } else if (length < 1 << 14) {
    append_fixed(out, std::byteswap(static_cast<uint16_t>(0x4000 | length)));
  } else if (length <= UINT32_MAX) {
    append_fixed(out, kLength32);
    append_fixed(out, std::byteswap(static_cast<uint32_t>(length)));
  } else {
    append_fixed(out, kLength64);
    append_fixed(out, std::byteswap(length));
  }
}

void append_string(std::string& out, std::string_view text) {
  append_length(out, text.size());
  out += text;
}

char code_of(ValueType type) {
  return static_cast<char>(type == ValueType::kList        ? Code::kList
                           : type == ValueType::kSet       ? Code::kSet
                           : type == ValueType::kHash      ? Code::kHash
                           : type == ValueType::kSortedSet ? Code::kSortedSet
                           : type == ValueType::kStream    ? Code::kStreamWithCounts
                                                           : Code::kString);
}

void append_element(std::string& out, ValueType type, const Element& element) {
  const bool has_name = type != ValueType::kString && type != ValueType::kList;
  if (has_name) append_string(out, element.name);
  if (!has_name || type == ValueType::kHash) append_string(out, element.value);
  if (type == ValueType::kSortedSet) append_fixed(out, std::bit_cast<uint64_t>(element.score));
}

void append_field_expiry(std::string& out, uint64_t expiry_ms) {
  append_fixed(out, expiry_ms != 0 ? expiry_ms : UINT64_MAX);
}

void append_library(std::string& out, std::string_view code) {
  append_fixed(out, Opcode::kFunctions);
  append_string(out, code);
}

void seal_payload(std::string& value, uint16_t version) {
  append_fixed(value, version);
  append_fixed(value, checksum_of(value));
}

void StreamWriter::on_group(std::string_view name, const storage::StreamGroup& group) {
  groups_[std::string(name)].position = group;
}

void StreamWriter::on_consumer(std::string_view group, std::string_view name, uint64_t seen_ms) {
  groups_[std::string(group)].consumers[std::string(name)].seen_ms = seen_ms;
}

void StreamWriter::on_pending(std::string_view group, storage::StreamId id,
                              const storage::PendingEntry& pending) {
  Group& holder = groups_[std::string(group)];
  holder.pending[id] = {pending.delivered_ms, pending.deliveries,
                        &holder.consumers[std::string(pending.consumer)]};
}

void StreamWriter::on_entry(storage::StreamId id, const std::vector<std::string_view>& fields) {
  // As Redis does by default. It trims and frees a node at a time.
  constexpr size_t kNodeLengthMax = 100;
  constexpr size_t kNodeBytesMax = 4096;
  const auto names = fields | std::views::stride(2);
  if (length_++ == 0) first_id_ = id;
  if (node_.length++ == 0) {
    node_.base = id;
    for (const std::string_view name : names) node_.usual_fields.emplace_back(name);
  }
  const bool is_usual = std::ranges::equal(names, node_.usual_fields);
  ListpackWriter& list = node_.entries;
  list.add(is_usual ? kEntryHasSameFields : 0);
  list.add(id.ms - node_.base.ms);
  list.add(id.sequence - node_.base.sequence);
  if (!is_usual) list.add(names.size());
  for (size_t i = is_usual ? 1 : 0; i < fields.size(); i += is_usual ? 2 : 1) list.add(fields[i]);
  list.add(is_usual ? 3 + names.size() : 4 + fields.size());
  if (node_.length == kNodeLengthMax || list.bytes() >= kNodeBytesMax) end_node();
}

void StreamWriter::end_node() {
  const Node node = std::exchange(node_, {});
  if (node.length == 0) return;
  constexpr uint64_t kNone = 0;
  ListpackWriter list;
  list.add(node.length);
  list.add(kNone);  // are deleted
  list.add(node.usual_fields.size());
  for (const std::string& name : node.usual_fields) list.add(name);
  list.add(kNone);
  list.add(node.entries);
  has_padding_ |= list.has_padding();
  append_string(ended_nodes_, with_id({}, node.base));
  append_string(ended_nodes_, list.whole());
  ++ended_count_;
}

void StreamWriter::append_to(std::string& out) {
  const auto append_id = [&out](storage::StreamId id) {
    append_length(out, id.ms);
    append_length(out, id.sequence);
  };
  end_node();
  append_length(out, ended_count_);
  out += std::exchange(ended_nodes_, {});
  append_length(out, length_);
  for (const auto id : {head_.last_id, first_id_, head_.max_deleted_id}) append_id(id);
  append_length(out, std::max(head_.entries_added, length_));
  append_length(out, groups_.size());
  for (const auto& [name, group] : groups_) {
    append_string(out, name);
    append_id(group.position.last_id);
    append_length(out, static_cast<uint64_t>(group.position.entries_read));
    append_length(out, group.pending.size());
    for (const auto& [id, delivery] : group.pending) {
      out += with_id({}, id);
      append_fixed(out, delivery.at_ms);
      append_length(out, delivery.count);
      delivery.consumer->ids += with_id({}, id);
    }
    append_length(out, group.consumers.size());
    for (const auto& [consumer_name, consumer] : group.consumers) {
      append_string(out, consumer_name);
      append_fixed(out, consumer.seen_ms);
      append_length(out, consumer.ids.size() / sizeof(storage::StreamId));
      out += consumer.ids;
    }
  }
}

}  // namespace torc::rdb
