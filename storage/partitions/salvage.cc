#include "storage/partitions/salvage.h"

#include "storage/engine/flushes.h"

#include <algorithm>

namespace torc::storage {
namespace {

constexpr size_t kKeysAtOnce = 256;

struct Partitions {
  uint32_t first;
  uint32_t last;
};

// The order of the keys of all partitions, as a number.
constexpr uint64_t offset_of(uint64_t partition, uint32_t position = 0) {
  return partition * kPositionsEnd + position;
}

// The first key behind the position of `from` at which a scan works again, or the partitions' end.
// An exponential search. It can pass a sound stretch between two gaps only if that is shorter than
// about a quarter of the first.
std::string end_of_gap(Engine& engine, const Snapshot* at, Partitions partitions,
                       const std::string& from) {
  const std::string end = partition_range(partitions.last).end;
  const uint64_t end_offset = offset_of(partitions.last + 1);
  const auto key_at = [&](uint64_t offset) {
    const auto partition = static_cast<uint32_t>(offset / kPositionsEnd);
    return offset == end_offset ? end
                                : partition_range(partition, static_cast<uint32_t>(offset)).begin;
  };
  const auto is_readable = [&](uint64_t offset) {
    return offset == end_offset ||
           engine.scan(key_at(offset), end, [](auto, auto) { return false; }, at).ok();
  };
  const auto key = decode_data_key(from);
  uint64_t damaged = key ? offset_of(key->partition, key->position) : offset_of(partitions.first);
  uint64_t readable = damaged + 1;
  for (uint64_t step = 1; !is_readable(readable); step += step / 4 + 1) {
    damaged = readable;
    readable = std::min(readable + step, end_offset);
  }
  while (readable - damaged > 1) {
    const uint64_t middle = (damaged + readable) / 2;
    (is_readable(middle) ? readable : damaged) = middle;
  }
  return key_at(readable);
}

// False: the visitor has ended it.
bool visit_gap(Engine& engine, KeyRange gap, const Engine::Visitor& visit) {
  while (true) {
    const std::vector<std::string> keys = engine.keys_in_gap(gap.begin, gap.end, kKeysAtOnce);
    if (keys.empty()) return true;
    for (const std::string& key : keys) {
      const auto value = engine.get(key);
      if (value && *value && !visit(key, **value)) return false;
    }
    gap.begin = keys.back() + '\0';
  }
}

void salvage(Engine& engine, const Snapshot* at, Partitions partitions, const KeyRange& range,
             const Engine::Visitor& visit, const GapVisitor& on_gap) {
  for (std::string begin = range.begin; begin < range.end;) {
    std::string unread = begin;
    const auto follow = [&](std::string_view key, std::string_view value) {
      unread.assign(key).push_back('\0');
      return visit(key, value);
    };
    if (engine.scan(begin, range.end, follow, at).ok()) return;
    begin = std::min(end_of_gap(engine, at, partitions, unread), range.end);
    on_gap(begin);
    if (!visit_gap(engine, {unread, begin}, visit)) return;
  }
}

}  // namespace

void salvage(Engine& engine, const Snapshot* at, uint32_t partition, const KeyRange& range,
             const Engine::Visitor& visit, const GapVisitor& on_gap) {
  salvage(engine, at, Partitions{partition, partition}, range, visit, on_gap);
}

size_t salvage_all(Engine& engine, const Engine::Visitor& visit) {
  const Partitions all{0, kPartitionsMax - 1};
  const KeyRange range{partition_range(all.first).begin, partition_range(all.last).end};
  size_t gaps = 0;
  FlushMarks flushes;
  static_cast<void>(flushes.load(engine));  // a key too many is better than none
  const auto visit_kept = [&](std::string_view key, std::string_view value) {
    return flushes.hides(key, value) || visit(key, value);
  };
  salvage(engine, nullptr, all, range, visit_kept, [&gaps](const std::string&) { ++gaps; });
  return gaps;
}

}  // namespace torc::storage
