#include "daemon/node/values/types/string_value.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "daemon/node/base/interface/node_config.h"

namespace torc::node::commands {
namespace {

namespace paged = storage::paged_string;

// It takes this work to note a chunk's change, or to write the chunk into a new root and then into
// a page.
constexpr uint64_t kWorkPerChunk = 32;

}  // namespace

StringValue::StringValue(Call& call, size_t word) : call_(call), word_(word) {
  if (const KeyState& state = call.key(word).state; state.type != ValueType::kPagedString) {
    flat_ = call.value(word, ValueType::kString);
  } else if (storage::is_root(*state.value)) {
    pages_.emplace(call, word);
  } else {
    call.fail(kDamagedCollection);
  }
}

void StringValue::visit(Range range, const Visitor& visitor) {
  const auto visit_within = [&](Extent stored) {
    const size_t begin = std::max(stored.offset, range.begin);
    const size_t end = std::min(stored.end(), range.end);
    if (begin < end) visitor({begin, stored.bytes.substr(begin - stored.offset, end - begin)});
  };
  if (!pages_) return visit_within({0, flat_});
  if (range.size() == 0) return;
  pages_->visit_chunks({range.begin / paged::kChunkBytes, paged::chunks_below(range.end)},
                       visit_within);
}

std::string StringValue::read(Range range) {
  std::string bytes(range.size(), '\0');
  visit(range, [&](Extent stored) {
    stored.bytes.copy(bytes.data() + (stored.offset - range.begin), stored.bytes.size());
  });
  return bytes;
}

bool StringValue::may_read(Range range) {
  if (range.size() > kValueBytesMax) {
    call_.fail("TOOBIG the command would read " + std::to_string(range.size()) +
               " bytes of a string at once, at most " + std::to_string(kValueBytesMax) +
               ": read it in parts, with GETRANGE");
  }
  return !call_.failed();
}

std::string_view StringValue::view(Range range) {
  if (!pages_) return flat_.substr(range.begin, range.size());
  if (!may_read(range) || !call_.spend(range.size() / kBytesPerWork)) return {};
  return viewed_ = read(range);
}

void StringValue::show(Range range) {
  if (pages_ && range.size() > kSmallBytesMax && may_read(range))
    call_.expect_listing(range.size(), range.size());
  call_.show(view(range));
}

void StringValue::write(std::span<const Extent> parts, size_t size_min) {
  if (size_min > paged::kBytesMax)
    return call_.fail("ERR string exceeds maximum allowed size (proto-max-bulk-len)");
  const size_t after = std::max(size(), size_min);
  if (pages_) return pages_->write(parts, after);
  const bool is_whole = parts.size() == 1 && parts.front().bytes.size() == after;
  const size_t flat_bytes_max = is_whole ? kValueBytesMax : call_.keyspace.limits.flat_bytes;
  after <= flat_bytes_max ? write_flat(parts, after) : move_to_pages(parts, after);
}

void StringValue::write_flat(std::span<const Extent> parts, size_t size) {
  if (call_.is_void()) return;
  Key& key = call_.key(word_);
  call_.note_growth(static_cast<int64_t>(size - flat_.size()));
  key.is_written = true;
  call_.keyspace.work += size / kBytesPerWork;
  std::string& value = key.state.value ? *key.state.value : key.state.value.emplace();
  value.resize(size);
  for (const Extent& part : parts) part.bytes.copy(value.data() + part.offset, part.bytes.size());
}

void StringValue::move_to_pages(std::span<const Extent> parts, size_t size) {
  size_t bytes = flat_.size();
  for (const Extent& part : parts) bytes += part.bytes.size();
  if (!call_.spend(kWorkPerChunk * paged::chunks_below(bytes))) return;
  if (!call_.reserve(Footprint::kCopiesOfNewValue * bytes)) return;
  paged::Writer root(bytes, call_.keyspace.limits);
  const auto add = [&root](Extent extent) { root.add(extent); };
  size_t done = 0;
  for (const Extent& part : parts) {
    visit({done, part.offset}, add);
    add(part);
    done = part.end();
  }
  visit({done, size}, add);
  call_.put(word_,
            {root.take(size), call_.key(word_).state.expires_at_ms, ValueType::kPagedString});
}

size_t StringValue::Pages::length() {
  if (!length_) length_ = find_key(paged::kSizeKey).and_then(paged::size_in);
  if (!length_ && !call_.is_void()) call_.fail(kDamagedCollection);
  return length_.value_or(0);
}

void StringValue::Pages::visit_chunks(Range numbers, const Visitor& visitor) {
  constexpr size_t kLookupsMax = 3;  // Reading a range takes as many descents.
  size_t next = numbers.begin;
  const auto visit_entry = [&](const Entry& entry) {
    const std::optional<Extent> chunk = paged::chunk_in(entry);
    const size_t number = chunk ? chunk->offset / paged::kChunkBytes : SIZE_MAX;
    if (number < next || number >= numbers.end) return call_.fail(kDamagedCollection);
    next = number + 1;
    visitor(*chunk);
  };
  if (numbers.size() > kLookupsMax) {
    const size_t begin = rank_of_key(paged::chunk_key(numbers.begin));
    const size_t end = rank_of_key(paged::chunk_key(numbers.end));
    return visit_entries({begin, std::max(begin, end)}, visit_entry);
  }
  for (size_t number = numbers.begin; number < numbers.end; ++number) {
    const std::string key = paged::chunk_key(number);
    if (const auto bytes = find_key(key)) visit_entry({key, *bytes});
  }
}

void StringValue::Pages::write(std::span<const Extent> parts, size_t new_length) {
  const size_t old_length = length();
  // `open` is the chunk that is being changed. Several parts may fall into it.
  std::optional<size_t> open;
  std::string_view before;
  std::string bytes;
  for (const Extent& part : parts) {
    const Range numbers{part.offset / paged::kChunkBytes, paged::chunks_below(part.end())};
    if (!call_.spend(kWorkPerChunk * numbers.size())) return;
    const size_t first = numbers.begin + (open == numbers.begin ? 1 : 0);
    std::vector<Extent> stored;
    visit_chunks({first, std::max(first, std::min(numbers.end, paged::chunks_below(old_length)))},
                 [&stored](Extent chunk) { stored.push_back(chunk); });
    if (call_.is_void()) continue;  // The other parts still ask for their pages.
    auto next = stored.begin();
    for (size_t at = part.offset; at < part.end();) {
      const size_t number = at / paged::kChunkBytes;
      if (number != open) {
        if (open) change_chunk(*open, before, bytes);
        open = number;
        const bool is_stored = next != stored.end() && next->offset == number * paged::kChunkBytes;
        before = is_stored ? (next++)->bytes : std::string_view();
        bytes.assign(before).resize(paged::kChunkBytes);
      }
      const size_t within = at % paged::kChunkBytes;
      at += part.bytes.copy(bytes.data() + within, bytes.size() - within, at - part.offset);
    }
  }
  if (call_.is_void()) return;
  if (open) change_chunk(*open, before, bytes);
  if (new_length != old_length)
    map_->replace(paged::kSizeKey, paged::size_value(old_length), paged::size_value(new_length));
  store_changes();
}

void StringValue::Pages::change_chunk(size_t number, std::string_view before,
                                      std::string_view bytes) {
  const std::string_view after = paged::chunk_value(bytes);
  if (after == before) return;
  const std::string key = paged::chunk_key(number);
  if (before.empty()) return map_->insert(key, after);
  after.empty() ? map_->erase(key, before) : map_->replace(key, before, after);
}

}  // namespace torc::node::commands
