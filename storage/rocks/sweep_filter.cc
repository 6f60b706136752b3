#include "storage/rocks/sweep_filter.h"

#include <rocksdb/slice.h>

#include <string>
#include <utility>

namespace torc::storage {
namespace {

class SweepFilter final : public rocksdb::CompactionFilter {
 public:
  explicit SweepFilter(std::shared_ptr<const Sweeper> sweeper) : sweeper_(std::move(sweeper)) {}

  bool Filter(int /*level*/, const rocksdb::Slice& key, const rocksdb::Slice& value,
              std::string* new_value, bool* is_changed) const override {
    const Sweeper::Fate fate =
        sweeper_->judge(key.ToStringView(), value.ToStringView(), *new_value);
    *is_changed = fate == Sweeper::Fate::kReplace;
    return fate == Sweeper::Fate::kDrop;
  }
  const char* Name() const override { return "torc.Sweep"; }

 private:
  const std::shared_ptr<const Sweeper> sweeper_;
};

}  // namespace

void SweepFilters::set(const std::shared_ptr<const Sweeper>& sweeper) {
  const std::lock_guard lock(mutex_);
  sweeper_ = sweeper;
}

std::unique_ptr<rocksdb::CompactionFilter> SweepFilters::CreateCompactionFilter(
    const rocksdb::CompactionFilter::Context& /*context*/) {
  const std::lock_guard lock(mutex_);
  return sweeper_ != nullptr ? std::make_unique<SweepFilter>(sweeper_) : nullptr;
}

}  // namespace torc::storage
