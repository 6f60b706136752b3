#include "daemon/node/moves/move_log.h"

#include <algorithm>
#include <utility>

namespace torc::node {

void MoveLog::on_view_changed(const ClusterView* before) {
  const ClusterView& view = *cluster_.view;
  const uint32_t left = view.unsettled_count();
  const auto log = [this](const std::string& text) { runtime_.env.log(LogLevel::kInfo, text); };
  if (view.transition_id() == transition_) {
    if (left > moving_ / 2 || std::exchange(is_half_told_, true)) return;
    return log("moving data: half done, " + std::to_string(left) + " partitions are left");
  }
  const bool was_moving = std::exchange(transition_, view.transition_id()) != 0;
  if (transition_ == 0) {
    if (was_moving && before != nullptr) log_end(*before);
    is_half_told_ = true;
    return;
  }
  moving_ = left;
  is_half_told_ = false;
  began_at_ = runtime_.now.at;
  log("moving data: the owners of " + std::to_string(left) + " partitions change");
}

void MoveLog::log_end(const ClusterView& before) {
  uint32_t stayed = 0;
  for (uint32_t partition = 0; partition < before.partitions(); ++partition) {
    if (!before.is_settled(partition) &&
        std::ranges::is_permutation(before.owners(partition), cluster_.view->owners(partition))) {
      ++stayed;
    }
  }
  const auto ms =
      std::chrono::duration_cast<std::chrono::milliseconds>(runtime_.now.at - began_at_).count();
  runtime_.env.log(LogLevel::kInfo,
                   (stayed == 0 ? "moving data: done"
                                : "moving data: aborted, " + std::to_string(stayed) +
                                      " partitions stay where they were") +
                       " after " + std::to_string(ms) + " ms");
}

}  // namespace torc::node
