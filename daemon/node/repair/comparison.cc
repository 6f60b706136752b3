#include "daemon/node/repair/comparison.h"

#include <algorithm>

namespace torc::node {
namespace {

template <typename Value>
uint64_t highest(const std::map<NodeId, pb::DigestReply>& replies, Value value) {
  uint64_t highest = 0;
  for (const auto& [owner, reply] : replies) highest = std::max<uint64_t>(highest, value(reply));
  return highest;
}

storage::PurgeMark swept_of(const pb::DigestReply& reply) {
  return {reply.swept_hlc(), reply.swept_expired_ms()};
}

}  // namespace

std::vector<uint32_t> Comparison::differing_leaves() const {
  const pb::DigestReply& first = replies_.begin()->second;
  const int leaves = first.live_size();
  std::vector<uint32_t> differing;
  for (int leaf = 0; leaf < leaves; ++leaf) {
    const bool is_equal = std::ranges::all_of(replies_, [&](const auto& entry) {
      const pb::DigestReply& reply = entry.second;
      return reply.live_size() == leaves && reply.garbage_size() == leaves &&
             reply.live(leaf) == first.live(leaf) && reply.garbage(leaf) == first.garbage(leaf);
    });
    if (!is_equal) differing.push_back(static_cast<uint32_t>(leaf));
  }
  return differing;
}

uint64_t Comparison::garbage_records() const {
  return highest(replies_, [](const auto& reply) { return reply.garbage_records(); });
}
bool Comparison::is_old_equal() const {
  const pb::DigestReply& first = replies_.begin()->second;
  return std::ranges::all_of(replies_, [&](const auto& entry) {
    const pb::DigestReply& reply = entry.second;
    return reply.has_old() && reply.old() == first.old() &&
           std::ranges::equal(reply.garbage(), first.garbage());
  });
}
uint64_t Comparison::first_expiry_ms() const {
  uint64_t first = UINT64_MAX;
  for (const auto& [owner, reply] : replies_)
    first = std::min<uint64_t>(first, reply.first_expiry_ms());
  return first;
}
storage::PurgeMark Comparison::swept_max() const {
  storage::PurgeMark mark;
  for (const auto& [owner, reply] : replies_) mark = std::max(mark, swept_of(reply));
  return mark;
}
bool Comparison::is_swept_alike() const {
  const storage::PurgeMark mark = swept_max();
  return std::ranges::all_of(replies_,
                             [&](const auto& entry) { return swept_of(entry.second) == mark; });
}
uint64_t Comparison::waste_bytes_max() const {
  return highest(replies_, [](const auto& reply) { return reply.waste_bytes(); });
}
uint64_t Comparison::records_max() const {
  return highest(replies_, [](const auto& reply) { return reply.records(); });
}
uint64_t Comparison::bytes_max() const {
  return highest(replies_, [](const auto& reply) { return reply.bytes(); });
}
uint64_t Comparison::closed_max() const {
  return highest(replies_, [](const auto& reply) { return reply.closed(); });
}

void Findings::add(const Comparison& told) {
  has_differed |= !told.differing_leaves().empty();
  has_garbage |= told.garbage_records() > 0;
  is_swept_alike &= told.is_swept_alike();
  swept_max = std::max(swept_max, told.swept_max());
  first_expiry_ms = std::min(first_expiry_ms, told.first_expiry_ms());
  closed_max = std::max(closed_max, told.closed_max());
}

}  // namespace torc::node
