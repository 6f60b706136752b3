#include "storage/engine/swept_engine.h"

#include <algorithm>
#include <functional>
#include <string>

#include "storage/engine/stored_number.h"
#include "storage/keys/key_codec.h"

namespace torc::storage {
namespace {

// Each mark is a named value: "swept/PARTITION" = "HLC EXPIRED_MS".
constexpr std::string_view kSweptPrefix = "swept/";

std::string swept_key(uint32_t partition) {
  return meta_key(std::string(kSweptPrefix) + std::to_string(partition));
}

PurgeMark parse_mark(std::string_view text) {
  const size_t blank = text.find(' ');
  if (blank == std::string_view::npos) return {};
  return {parse_number(text), parse_number(text.substr(blank + 1))};
}

}  // namespace

Result<PurgeMark> read_swept_mark(Engine& engine, uint32_t partition) {
  const auto text = engine.get(swept_key(partition));
  if (!text) return std::unexpected(text.error());
  return parse_mark(text->value_or(""));
}

SweptEngine::SweptEngine(Engine& engine) : engine_(engine) {
  const std::string begin = meta_key(kSweptPrefix);
  static_cast<void>(
      engine_.scan(begin, begin + '\xff', [&](std::string_view key, std::string_view text) {
        const uint64_t partition = parse_number(key.substr(begin.size()));
        if (partition < PurgeMarks::kPartitionsMax)
          on_marked(static_cast<uint32_t>(partition), parse_mark(text));
        return true;
      }));
  static_cast<void>(flushes().load(engine_));  // the Node tells them again
  engine_.sweep_with(sweeper_);
}

// Keys lie in the order of their hashes, so the first ones are like all.
uint64_t SweptEngine::flushed_bytes() {
  constexpr uint64_t kSampleBytes = 64 << 10;
  const KeyRange all = data_range();
  uint64_t seen = 0;
  uint64_t hidden = 0;
  static_cast<void>(
      engine_.scan(all.begin, all.end, [&](std::string_view key, std::string_view value) {
        // One large value does not make the sample.
        const uint64_t bytes = std::min<uint64_t>(key.size() + value.size(), kSampleBytes / 16);
        seen += bytes;
        hidden += flushes().hides(key, value) ? bytes : 0;
        return seen < kSampleBytes;
      }));
  return hidden == 0 ? 0 : engine_.uncompressed_bytes(all.begin, all.end) / seen * hidden;
}

Mutation SweptEngine::marking(uint32_t partition, const PurgeMark& mark) {
  return {swept_key(partition), std::to_string(mark.hlc) + " " + std::to_string(mark.expired_ms)};
}

void SweptEngine::on_marked(uint32_t partition, const PurgeMark& mark) {
  marks_.raise(partition, mark);
  unsynced_.emplace_back(partition, mark);
}

std::vector<Result<std::optional<std::string>>> SweptEngine::multi_get(
    std::span<const std::string> keys) {
  auto values = engine_.multi_get(keys);
  for (size_t i = 0; i < values.size(); ++i) {
    if (!values[i]) continue;
    std::optional<std::string>& value = *values[i];
    if (value && hides(keys[i], *value)) value.reset();
  }
  return values;
}

void SweptEngine::visit_cached(std::span<const std::string_view> keys, const CacheVisitor& visit) {
  const auto visit_kept = [&](size_t index, std::string_view found, size_t bytes) {
    if (!hides(keys[index], found)) visit(index, found, bytes);
  };
  engine_.visit_cached(keys, std::cref(visit_kept));
}

Status SweptEngine::scan(std::string_view begin, std::string_view end, const Visitor& visit,
                         const Snapshot* at) {
  const auto visit_kept = [&](std::string_view key, std::string_view value) {
    return hides(key, value) || visit(key, value);
  };
  return engine_.scan(begin, end, visit_kept, at);
}

Status SweptEngine::write(std::span<const Mutation> mutations, bool sync) {
  Status written = engine_.write(mutations, sync);
  return sync ? note_sync(std::move(written)) : written;
}

Status SweptEngine::sync() {
  return note_sync(engine_.sync());
}

Status SweptEngine::note_sync(Status synced) {
  if (!synced.ok()) return synced;
  for (const auto& [partition, mark] : unsynced_) sweeper_->marks.raise(partition, mark);
  unsynced_.clear();
  return synced;
}

}  // namespace torc::storage
