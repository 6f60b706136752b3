#include "storage/salvage.h"

#include <algorithm>

namespace torc::storage {
namespace {

constexpr size_t kKeysAtOnce = 256;

// The first key behind the position of `from` at which a scan works again, or the partition's end.
// An exponential search. It can pass a sound stretch between two gaps only if that is shorter than
// about a quarter of the first.
std::string end_of_gap(Engine& engine, const Snapshot* at, uint32_t partition,
                       const std::string& from) {
  const std::string end = partition_range(partition).end;
  const auto key_at = [&](uint64_t position) {
    return position == kPositionsEnd
               ? end
               : partition_range(partition, static_cast<uint32_t>(position)).begin;
  };
  const auto is_readable = [&](uint64_t position) {
    return position == kPositionsEnd ||
           engine.scan(key_at(position), end, [](auto, auto) { return false; }, at).ok();
  };
  const auto key = decode_data_key(from);
  uint64_t damaged = key ? key->position : 0;
  uint64_t readable = damaged + 1;
  for (uint64_t step = 1; !is_readable(readable); step += step / 4 + 1) {
    damaged = readable;
    readable = std::min(readable + step, kPositionsEnd);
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

}  // namespace

void salvage(Engine& engine, const Snapshot* at, uint32_t partition, const KeyRange& range,
             const Engine::Visitor& visit, const GapVisitor& on_gap) {
  for (std::string begin = range.begin; begin < range.end;) {
    std::string unread = begin;
    const auto follow = [&](std::string_view key, std::string_view value) {
      unread.assign(key).push_back('\0');
      return visit(key, value);
    };
    if (engine.scan(begin, range.end, follow, at).ok()) return;
    begin = std::min(end_of_gap(engine, at, partition, unread), range.end);
    on_gap(begin);
    if (!visit_gap(engine, {unread, begin}, visit)) return;
  }
}

}  // namespace torc::storage
