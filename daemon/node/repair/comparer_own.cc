// How a Comparer hands on what a damaged store holds, before that is set aside.
#include <vector>

#include "daemon/node/base/owners.h"
#include "daemon/node/repair/comparer.h"

namespace torc::node {

void Comparer::compare_own() {
  compares_own_ = true;
  own_advanced_at_ = context_.now.at;
  for (uint32_t partition = 0; partition < context_.view->partitions(); ++partition) {
    if (!contains(context_.view->owners(partition), context_.self)) continue;
    own_.insert(partition);
    suspect(partition);
  }
}

void Comparer::note_compared(uint32_t partition) {
  if (own_.erase(partition) > 0) own_advanced_at_ = context_.now.at;
}

void Comparer::go_on_without(NodeId owner) {
  Round& round = *round_;
  std::erase(round.owners, owner);
  round.left_out.push_back(owner);
  round.mark = {};
  round.number = ++last_number_;
  round.comparison.clear();
  ask();
}

void Comparer::note_round(const Round& round) {
  if (!own_.contains(round.partition)) return;
  const size_t others =
      round.owners.size() + round.left_out.size() - contains(round.owners, context_.self);
  // No other owner can read the partition: this copy stays until an operator gives it up.
  const bool is_last = round.owners.size() == 1 && !round.left_out.empty() &&
                       !context_.skips_damage && !context_.unreadable.contains(round.partition);
  if (others >= read_quorum(context_.view->owners(round.partition).size()) && !is_last) {
    note_compared(round.partition);
  } else {
    failed_.insert(round.partition);
  }
}

}  // namespace torc::node
