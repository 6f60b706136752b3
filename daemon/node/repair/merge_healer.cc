#include "daemon/node/repair/merge_healer.h"

#include <algorithm>
#include <set>
#include <utility>

#include "storage/keys/key_codec.h"

namespace torc::node {
namespace {

constexpr size_t kWalksMax = 4;  // partitions at once
constexpr uint32_t kRangeKeys = 256;

// Damaged and full disks stay so until an operator acts.
bool is_over(const Reply& reply) {
  const auto* const error = std::get_if<ErrorReply>(&reply);
  return error == nullptr || error->code == ErrorReply::kError ||
         error->code == ErrorReply::kDiskFull;
}

}  // namespace

void MergeHealer::heal(uint32_t partition, std::function<void()> then) {
  waiting_.push_back({partition, std::move(then)});
  if (workers_.size() < kWalksMax) workers_.start(work_off());
}

Task<> MergeHealer::work_off() {
  while (!waiting_.empty()) {
    const Order order = std::move(waiting_.front());
    waiting_.pop_front();
    co_await wait_for(runtime_, Duration(0));
    co_await walk(order.partition);
    order.then();
  }
}

Task<> MergeHealer::walk(uint32_t partition) {
  RangeQuery range{.keys_max = kRangeKeys};
  while (has_old_majority(partition)) {
    range.left_out = left_out(partition);
    const Reply reply = co_await healer_.find_differences(partition, range);
    const auto* const found = std::get_if<ScanReply>(&reply);
    if (found == nullptr) {
      if (is_over(reply)) break;
    } else if (co_await healer_.heal(found->keys, range.left_out, SIZE_MAX, is_over)) {
      if (found->cursor >= storage::kPositionsEnd) break;
      range.from = static_cast<uint32_t>(found->cursor);
      range.after = found->after;
      continue;
    }
    co_await wait_for(runtime_, kResendAfter);
  }
}

std::vector<NodeId> MergeHealer::left_out(uint32_t partition) const {
  std::set<NodeId> members = health_.doubtful_members;
  // Those beyond a cut link are like dead ones, but a minority that agrees has decided nothing.
  const auto owners = cluster_.view->owners(partition);
  const auto reached = std::ranges::count_if(
      owners, [&](NodeId owner) { return health_.reaches(owner) && !members.contains(owner); });
  if (2 * static_cast<size_t>(reached) > owners.size())
    members.insert(health_.without_streams.begin(), health_.without_streams.end());
  return {members.begin(), members.end()};
}

bool MergeHealer::has_old_majority(uint32_t partition) const {
  const ClusterView& view = *cluster_.view;
  const auto answering = std::ranges::count_if(view.owners(partition), [this](NodeId owner) {
    return cluster_.is_live(owner) && !health_.doubtful_members.contains(owner) &&
           !health_.is_disk_stuck(owner);
  });
  return !view.is_settled(partition) &&
         2 * static_cast<size_t>(answering) > view.owners(partition).size();
}

}  // namespace torc::node
