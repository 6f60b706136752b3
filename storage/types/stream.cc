#include "storage/types/stream.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "storage/tree/ordered_map.h"
#include "storage/types/collection.h"

namespace torc::storage {
namespace {

// The first byte of a key.
enum class StreamPart : char { kEntry = 1, kHead, kGroup, kConsumer, kPending, kOwned };

std::string stream_prefix(StreamPart part) {
  return {std::to_underlying(part)};
}

// False if the element is damaged.
bool visit_element(const tree::Entry& element, StreamVisitor& visitor) {
  FixedReader name(element.key);
  FixedReader value(element.value);
  const auto take_group = [&] { return name.take(std::byteswap(name.take<uint32_t>())); };
  switch (static_cast<StreamPart>(name.take<char>())) {
    case StreamPart::kEntry: {
      const std::optional<Elements> fields = decode_collection(element.value);
      if (!fields) return false;
      visitor.on_entry(stream_keys::id_in(element.key), *fields);
      break;
    }
    case StreamPart::kHead:
      visitor.on_head(value.take<StreamHead>());
      break;
    case StreamPart::kGroup:
      visitor.on_group(name.rest(), value.take<StreamGroup>());
      break;
    case StreamPart::kConsumer: {
      const std::string_view group = take_group();
      visitor.on_consumer(group, name.rest(), value.take<uint64_t>());
      break;
    }
    case StreamPart::kPending:
      visitor.on_pending(take_group(), stream_keys::id_in(element.key),
                         PendingEntry::of(element.value));
      break;
    case StreamPart::kOwned:
      break;
    default:
      return false;
  }
  return name.is_sound() && value.is_sound();
}

}  // namespace

std::optional<StreamId> StreamId::next() const {
  if (*this == highest()) return std::nullopt;
  return StreamId{sequence == UINT64_MAX ? ms + 1 : ms, sequence + 1};
}

std::optional<StreamId> StreamId::previous() const {
  if (*this == StreamId()) return std::nullopt;
  return StreamId{sequence == 0 ? ms - 1 : ms, sequence - 1};
}

PendingEntry PendingEntry::of(std::string_view value) {
  FixedReader reader(value);
  return {reader.take<uint64_t>(), reader.take<uint64_t>(), reader.rest()};
}

std::string PendingEntry::encode() const {
  return stream_value(delivered_ms) + stream_value(deliveries) + std::string(consumer);
}

namespace stream_keys {

std::string entry(StreamId id) {
  return with_id(stream_prefix(StreamPart::kEntry), id);
}

std::string head() {
  return stream_prefix(StreamPart::kHead);
}

std::string groups() {
  return stream_prefix(StreamPart::kGroup);
}

std::string consumers(std::string_view group) {
  return with_name(consumers(), group);
}

std::string consumers() {
  return stream_prefix(StreamPart::kConsumer);
}

std::string pending() {
  return stream_prefix(StreamPart::kPending);
}

std::string pending(std::string_view group) {
  return with_name(pending(), group);
}

std::string owned(std::string_view group, std::string_view consumer) {
  return with_name(owned(group), consumer);
}

std::string owned(std::string_view group) {
  return with_name(stream_prefix(StreamPart::kOwned), group);
}

std::string with_name(std::string prefix, std::string_view name) {
  append_fixed(prefix, std::byteswap(static_cast<uint32_t>(name.size())));
  prefix.append(name);
  return prefix;
}

std::string_view name_in(std::string_view key, size_t prefix_bytes) {
  FixedReader reader(key);
  reader.take(prefix_bytes);
  return reader.take(std::byteswap(reader.take<uint32_t>()));
}

std::string with_id(std::string prefix, StreamId id) {
  append_fixed(prefix, StreamId{std::byteswap(id.ms), std::byteswap(id.sequence)});
  return prefix;
}

StreamId id_in(std::string_view key) {
  const auto swapped =
      FixedReader(key.substr(key.size() - std::min(key.size(), sizeof(StreamId)))).take<StreamId>();
  return {std::byteswap(swapped.ms), std::byteswap(swapped.sequence)};
}

std::string behind(std::string prefix) {
  while (prefix.back() == '\xff') prefix.pop_back();  // never the first byte
  prefix.back() = static_cast<char>(static_cast<uint8_t>(prefix.back()) + 1);
  return prefix;
}

}  // namespace stream_keys

Status walk_stream(std::string_view key, std::string_view root, PageSource& pages,
                   StreamVisitor& visitor) {
  if (!is_root(root)) return {StatusCode::kCorruption, tree::kDamagedWords};
  const std::string groups = stream_keys::groups();
  const auto walk_half = [&](bool of_groups) {
    return tree::walk(key, root, pages, false, [&](std::span<const tree::Entry> batch) -> Status {
      for (const tree::Entry& element : batch) {
        if ((element.key >= groups) == of_groups && !visit_element(element, visitor))
          return {StatusCode::kCorruption, tree::kDamagedWords};
      }
      return visitor.end_batch();
    });
  };
  const Status walked = walk_half(true);
  return walked.ok() ? walk_half(false) : walked;
}

}  // namespace torc::storage
