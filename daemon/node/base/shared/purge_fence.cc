#include "daemon/node/base/shared/purge_fence.h"

#include <algorithm>

#include "daemon/node/base/util/durable_counter.h"

namespace torc::node {

// The clock follows, so that the versions of this daemon's own writes are always above.
void PurgeFence::start(uint64_t stored) {
  closed_ = refused_ = all_purged_under_ = stored;
  runtime_.hlc.observe(stored);
}

std::pair<std::string, std::string> PurgeFence::refuse(uint64_t hlc) {
  close(hlc);
  all_purged_under_ = refused_;
  return durable();
}

uint64_t PurgeFence::purged_under(uint32_t partition) const {
  const auto purged = purged_under_.find(partition);
  return std::max(std::min(all_purged_under_, closed_),
                  purged != purged_under_.end() ? purged->second : 0);
}

std::pair<std::string, std::string> PurgeFence::durable() const {
  return {std::string(kName), encode_counter(refused_)};
}

bool PurgeFence::close(uint64_t hlc) {
  if (hlc <= closed_) return true;
  if (runtime_.observe(hlc)) refused_ = std::max(refused_, hlc);
  if (storing_ != 0 || refused_ < hlc) return false;
  storing_ = refused_;
  runtime_.submit(*this, 0, storage::WriteMeta{{durable()}});
  return false;
}

void PurgeFence::on_storage_done(uint64_t /*cookie*/, storage::StorageResult& result) {
  const uint64_t stored = std::exchange(storing_, 0);
  if (!result.status.ok()) return;  // the next caller tries again
  closed_ = stored;
  close(refused_);
}

}  // namespace torc::node
