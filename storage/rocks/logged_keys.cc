#include "storage/rocks/logged_keys.h"

#include <cassert>
#include <string_view>
#include <utility>

#include "storage/keys/key_codec.h"

namespace torc::storage {
namespace {

constexpr std::string_view kAnchorName = "anchor";
constexpr std::string_view kAnchoredName = "anchored";

}  // namespace

bool LoggedKeys::start(Engine& engine, std::vector<std::string> keys, bool accepts_loss) {
  const bool is_anchored = engine.get(meta_key(kAnchoredName)).value_or(std::nullopt).has_value();
  if (const auto anchor = engine.get(meta_key(kAnchorName))) {
    if (!*anchor && is_anchored && !accepts_loss) return false;
    anchor_ = *anchor ? Anchor::kThere : Anchor::kMissing;
  } else if (is_anchored) {
    anchor_ = Anchor::kThere;  // in a damaged table
  }
  keys_ = std::move(keys);
  is_due_ = true;
  return true;
}

void LoggedKeys::add_if_due(Engine& engine, rocksdb::WriteBatch& batch) {
  assert(batch.Count() == 0);
  if (!is_due_ || !is_due_.exchange(false)) return;
  if (anchor_ == Anchor::kMissing) batch.Put(meta_key(kAnchorName), {});
  if (anchor_ != Anchor::kUnknown) batch.Put(meta_key(kAnchoredName), {});
  const auto values = engine.multi_get(keys_);
  for (size_t i = 0; i < keys_.size(); ++i) {
    if (!values[i]) continue;
    // Without the deletion, a read of an absent key would look into every table.
    *values[i] ? batch.Put(keys_[i], **values[i]) : batch.Delete(keys_[i]);
  }
}

void LoggedKeys::note_write(const Status& written) {
  if (!written.ok()) {
    is_due_ = true;
  } else if (anchor_ == Anchor::kMissing) {
    anchor_ = Anchor::kThere;
  }
}

}  // namespace torc::storage
