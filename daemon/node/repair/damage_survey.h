// DamageSurvey: reads the first record of each partition that this daemon owns, one after the
// other. A table that does not open hides nearly all partitions, and the comparison of the copies
// would take a minute to tell. Driven by the Repairer.
#pragma once

#include <cstdint>

#include "daemon/node/base/context.h"
#include "daemon/node/base/owners.h"

namespace torc::node {

class DamageSurvey final : public Part {
 public:
  explicit DamageSurvey(NodeContext& context) : context_(context) {}

  // The store has reported damage. REQUIRES: the view is set.
  void start() { read_from(0); }
  bool is_running() const { return reads_ > 0; }
  void on_storage_done(uint64_t cookie, storage::StorageResult& result) override {
    --reads_;
    const auto partition = static_cast<uint32_t>(cookie);
    context_.note_read(partition, result.status, false);
    read_from(partition + 1);
  }

 private:
  void read_from(uint32_t partition) {
    for (; partition < context_.view->partitions(); ++partition) {
      if (!contains(context_.view->owners(partition), context_.self)) continue;
      ++reads_;
      return context_.submit(*this, partition,
                             storage::ReadBlock{.partitions = {partition}, .records_max = 1});
    }
  }

  NodeContext& context_;
  uint32_t reads_ = 0;  // at the store
};

}  // namespace torc::node
