#include "daemon/node/moves/catch_up.h"

#include <algorithm>
#include <vector>

#include "daemon/node/base/state/owners.h"
#include "storage/engine/stored_number.h"
#include "storage/partitions/purge.h"

namespace torc::node {

void CatchUp::begin(NodeId source, bool wants_all) {
  if (source_ || end_) return;
  source_ = source;
  wants_all_ = wants_all;
  has_room_for_all_ = true;
  task_ = copy_all();
  task_.start();
}

Task<> CatchUp::copy_all() {
  bool is_whole = true;
  for (uint32_t next = 0; is_whole && next < cluster_.view->partitions();) {
    const ClusterView& view = *cluster_.view;
    std::vector<uint32_t> partitions;
    for (; next < view.partitions() && partitions.size() < kPartitionsAtOnce; ++next) {
      const auto owners = view.owners(next);
      // A copy that this daemon has confirmed may be among what it has lost.
      const bool is_own =
          contains(owners, cluster_.self) || (wants_all_ && view.is_new_owner(next, cluster_.self));
      if (is_own && contains(owners, source_)) partitions.push_back(next);
    }
    if (!partitions.empty()) is_whole = co_await copy(std::move(partitions));
  }
  end_ = {std::exchange(source_, {}), is_whole, wants_all_};
}

Task<bool> CatchUp::copy(std::vector<uint32_t> partitions) {
  CopyStream& stream = stream_.emplace(runtime_.env.random(), std::move(partitions));
  storage::ReadMeta read;
  for (const uint32_t partition : stream.left())
    read.names.push_back(storage::purged_name(partition));
  const storage::StorageResult result = co_await result_of(runtime_, std::move(read));
  if (result.status.code() == StatusCode::kBusy) co_return false;
  std::vector<uint64_t> purged;
  if (result.status.ok()) {
    for (const auto& value : std::get<storage::ReadMetaResult>(result.value).values)
      purged.push_back(storage::parse_number(value.value_or("")));
  }
  purged.resize(stream.left().size());  // what cannot be read counts as 0

  std::optional<uint32_t> has_gap;  // the last partition that the source could not read whole
  while (!stream.is_received()) {
    if (!co_await ask(std::span(purged).last(stream.left().size()))) co_return false;
    pb::CopyReply reply = *std::exchange(reply_, std::nullopt);
    if (disk_.space) disk_.space->take(reply.block().size());
    storage::StoreBlock store{.block = std::move(*reply.mutable_block()),
                              .expected = {reply.records(), reply.digest()},
                              .purged = stream.purged(reply),
                              .is_catch_up = true};
    if (!store.purged.empty()) {
      const auto newest = std::ranges::max_element(store.purged, {}, &storage::PurgedRange::hlc);
      store.values.push_back(fence_.refuse(newest->hlc));
    }
    // A partition is caught up with its last block, unless the source had a gap in it.
    if (reply.purged_size() > 0 && reply.purged(0) == 0) has_gap = stream.partition();
    for (const storage::PurgedRange& range : store.purged) {
      if (range.last || range.partition == has_gap) continue;
      store.values.emplace_back(storage::purged_name(range.partition), std::to_string(range.hlc));
    }
    stream.advance(reply);
    if (!(co_await result_of(runtime_, std::move(store))).status.ok()) co_return false;
  }
  co_return true;
}

Task<bool> CatchUp::ask(std::span<const uint64_t> purged) {
  for (unanswered_ = 0;;) {
    if (wants_all_ && disk_.is_disk_low && std::exchange(has_room_for_all_, false)) {
      runtime_.env.log(LogLevel::kWarning, "the disk is too full for the writes that " +
                                               cluster_.name_of(source_) +
                                               " holds: this daemon will serve without them");
    }
    pb::Envelope message;
    pb::CopyRequest& request = *message.mutable_catch_up();
    stream_->ask(request);
    request.set_wants_all(wants_all_ && has_room_for_all_);
    request.mutable_purged()->Assign(purged.begin(), purged.end());
    runtime_.send(cluster_.address_of(source_), Channel::kStream, message);
    co_await timer_.wait(runtime_.now.at + kAskAgain);
    if (reply_) co_return true;
    const bool is_patient = wants_all_ && health_.reaches(source_);
    if (++unanswered_ >= (is_patient ? kUnansweredOfAllMax : kUnansweredMax)) co_return false;
  }
}

void CatchUp::on_reply(pb::Envelope& message) {
  pb::CopyReply& reply = *message.mutable_catch_up_reply();
  if (!timer_.is_set() || NodeId{message.from()} != source_ || !stream_->fits(reply)) return;
  unanswered_ = 0;
  const std::optional<DiskSpace>& disk = disk_.space;
  const bool is_low = disk_.is_disk_low || (disk && disk->free < disk->reserve());
  const bool lacks_room = is_low && reply.records() > 0;
  if (reply.status() != pb::CopyReply::OK || lacks_room) return;  // it is asked for again
  reply_ = std::move(reply);
  timer_.wake();
}

// ---- The source

void CatchUp::on_request(const pb::Envelope& message) {
  const pb::CopyRequest& request = message.catch_up();
  const ClusterView& view = *cluster_.view;
  const Address address = Address::from_bytes(message.sender());
  const bool is_served = std::ranges::contains(askers_, address);
  if (is_served || cluster_.named_in_topology({message.from()}) == nullptr) return;
  if (request.partitions().empty() || request.purged_size() != request.partitions_size()) return;

  storage::ReadBlock read = block_of(request, runtime_.config.copy_block_bytes);
  read.skips_damage = true;
  read.reads_all = request.wants_all();
  for (int i = 0; i < request.partitions_size(); ++i) {
    const uint32_t partition = request.partitions(i);
    if (partition >= view.partitions()) return;
    // Only an owner has all that lives.
    const bool owns = contains(view.owners(partition), cluster_.self);
    read.if_purged_above.push_back(owns ? request.purged(i) : UINT64_MAX);
  }
  askers_.push_back(address);
  runtime_.submit(std::move(read), [this, address, request](storage::StorageResult& result) {
    std::erase(askers_, address);
    pb::Envelope answer;
    *answer.mutable_catch_up_reply() = reply_to(request, result);
    runtime_.send(address, Channel::kBulk, answer);
  });
}

}  // namespace torc::node
