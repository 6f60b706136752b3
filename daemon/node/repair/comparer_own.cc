// How a Comparer hands on what a damaged store holds, before that is set aside.
#include <vector>

#include "daemon/node/base/owners.h"
#include "daemon/node/repair/comparer.h"
#include "storage/key_codec.h"
#include "storage/record_block.h"

namespace torc::node {
namespace {

constexpr size_t kSalvagedMax = 1024;  // keys that are read at once
constexpr uint64_t kCookieMask = UINT32_MAX;

}  // namespace

void Comparer::compare_own() {
  compares_own_ = true;
  own_advanced_at_ = context_.now.at;
  for (uint32_t partition = 0; partition < context_.view->partitions(); ++partition) {
    if (!contains(context_.view->owners(partition), context_.self)) continue;
    own_[partition].reset();
    suspect(partition);
  }
}

void Comparer::note_compared(uint32_t partition) {
  if (own_.erase(partition) > 0) own_advanced_at_ = context_.now.at;
}

void Comparer::go_on_without(NodeId owner) {
  Round& round = *round_;
  std::erase(round.owners, owner);
  if (owner == context_.self) {
    round.is_damaged = true;
  } else {
    round.left_out.push_back(owner);
  }
  if (round.owners.empty()) return finish_unequal();
  round.mark = {};
  round.number = ++last_number_;
  round.comparison.clear();
  ask();
}

void Comparer::salvage() {
  Round& round = *round_;
  const auto own = own_.find(round.partition);
  if (own == own_.end()) return finish(false);
  round.stage = Stage::kSalvaging;
  round.has_failed = false;
  round.keys.clear();
  round.ends_at = context_.now.at + kRoundMax;
  context_.submit(*this, round.number & kCookieMask,
                  storage::ReadBlock{.partitions = {round.partition},
                                     .after = own->second,
                                     .records_max = kSalvagedMax,
                                     .skips_damage = true});
}

void Comparer::on_storage_done(uint64_t cookie, storage::StorageResult& result) {
  if (!round_ || cookie != (round_->number & kCookieMask)) return;
  if (!result.status.ok()) return finish(false);
  const auto& read = std::get<storage::ReadBlockResult>(result.value);
  storage::RecordBlockReader block(read.block);
  for (std::string_view engine_key, record; block.next(engine_key, record);) {
    if (const auto key = storage::decode_data_key(engine_key)) round_->keys.emplace_back(key->key);
  }
  round_->after = read.last_key;
  round_->is_salvaged = read.finished > 0;
  salvage_on();
}

void Comparer::on_salvaged(const Reply& reply) {
  --round_->running;
  // A key that some disk cannot read has reached the other owners all the same.
  const auto* const error = std::get_if<ErrorReply>(&reply);
  round_->has_failed |= error != nullptr && error->code != ErrorReply::kError;
  salvage_on();
}

void Comparer::salvage_on() {
  Round& round = *round_;
  if (!round.has_failed) heal_keys();
  if (round.running > 0) return;
  if (round.has_failed || !own_.contains(round.partition)) return finish(false);
  if (round.is_salvaged) return finish_unequal();
  own_[round.partition] = round.after;
  own_advanced_at_ = context_.now.at;
  salvage();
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
