#include "storage/engine/flushes.h"

#include <algorithm>
#include <string>

#include "storage/common/fixed_bytes.h"
#include "storage/records/record.h"

namespace torc::storage {
namespace {

constexpr std::string_view kFlushesName = "flushes";  // 8 bytes for each database

}  // namespace

Flushes FlushMarks::all() const {
  Flushes flushes{};
  std::ranges::copy(marks_, flushes.begin());
  return flushes;
}

bool FlushMarks::is_older(std::string_view engine_key, std::string_view encoded) const {
  const auto key = decode_data_key(engine_key);
  return key && !is_internal(key->key) && flush_of(encoded) < of(database_of(key->key));
}

void FlushMarks::raise(const Flushes& flushes) {
  for (Database database = 0; database < kDatabases; ++database) {
    if (flushes[database] <= marks_[database]) continue;
    marks_[database] = flushes[database];
    has_any_ = true;
  }
}

Status FlushMarks::load(Engine& engine) {
  const auto stored = engine.get(meta_key(kFlushesName));
  if (!stored) return stored.error();
  if (*stored) raise(FixedReader(**stored).take<Flushes>());
  return {};
}

Mutation FlushMarks::save() const {
  std::string bytes;
  append_fixed(bytes, all());
  return {meta_key(kFlushesName), std::move(bytes)};
}

}  // namespace torc::storage
