#include "daemon/node/repair/settler.h"

#include <algorithm>
#include <set>
#include <utility>

#include "storage/key_codec.h"

namespace torc::node {
namespace {

constexpr size_t kWalksMax = 4;  // partitions at once
constexpr uint32_t kPageKeys = 256;

// Damaged and full disks stay so until an operator acts.
bool may_pass(const ErrorReply& error) {
  return error.code != ErrorReply::kError && error.code != ErrorReply::kDiskFull;
}

}  // namespace

void Settler::settle(uint32_t partition, std::function<void()> then) {
  waiting_.push_back({partition, std::move(then)});
  begin_next();
}

void Settler::begin_next() {
  if (waiting_.empty() || walks_.size() >= kWalksMax) return;
  walks_.emplace(++last_number_, std::move(waiting_.front()));
  waiting_.pop_front();
  runtime_.deadlines.set(runtime_.now.at, *this, last_number_);
}

void Settler::go_on(uint64_t number) {
  Walk& walk = walks_.at(number);
  if (!has_old_majority(walk.partition)) return finish(number);
  walk.found.reset();
  walk.must_repeat = false;
  walk.running = 1;
  walk.page.keys_max = kPageKeys;
  walk.page.left_out = left_out(walk.partition);
  healer_.find_differences(*this, number, walk.partition, walk.page);
}

void Settler::on_healed(uint64_t cookie, const Reply& reply) {
  Walk& walk = walks_.at(cookie);
  if (const auto* const error = std::get_if<ErrorReply>(&reply))
    walk.must_repeat |= may_pass(*error);
  if (const auto* const found = std::get_if<ScanReply>(&reply)) {
    walk.found = *found;
    walk.running += found->keys.size();
    for (const std::string& key : found->keys)
      healer_.heal(*this, cookie, {.key = key, .left_out = walk.page.left_out});
  }
  if (--walk.running > 0) return;
  if (walk.must_repeat) {
    runtime_.deadlines.set(runtime_.now.at + kResendAfter, *this, cookie);
    return;
  }
  if (!walk.found || walk.found->cursor >= storage::kPositionsEnd) return finish(cookie);
  walk.page.from = static_cast<uint32_t>(walk.found->cursor);
  walk.page.after = walk.found->after;
  go_on(cookie);
}

void Settler::finish(uint64_t number) {
  walks_.extract(number).mapped().then();
  begin_next();
}

std::vector<NodeId> Settler::left_out(uint32_t partition) const {
  std::set<NodeId> members = health_.doubtful_members;
  // Those beyond a cut link are like dead ones, but a minority that agrees has settled nothing.
  const auto owners = cluster_.view->owners(partition);
  const auto reached = std::ranges::count_if(
      owners, [&](NodeId owner) { return health_.reaches(owner) && !members.contains(owner); });
  if (2 * static_cast<size_t>(reached) > owners.size())
    members.insert(health_.without_streams.begin(), health_.without_streams.end());
  return {members.begin(), members.end()};
}

bool Settler::has_old_majority(uint32_t partition) const {
  const ClusterView& view = *cluster_.view;
  const auto answering = std::ranges::count_if(view.owners(partition), [this](NodeId owner) {
    return cluster_.is_live(owner) && !health_.doubtful_members.contains(owner) &&
           !health_.is_disk_stuck(owner);
  });
  return !view.is_settled(partition) &&
         2 * static_cast<size_t>(answering) > view.owners(partition).size();
}

}  // namespace torc::node
