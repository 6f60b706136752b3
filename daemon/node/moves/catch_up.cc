#include "daemon/node/moves/catch_up.h"

#include <algorithm>
#include <vector>

#include "daemon/node/base/owners.h"
#include "storage/purge.h"
#include "storage/stored_number.h"

namespace torc::node {

void CatchUp::begin(NodeId source, bool wants_all) {
  if (source_ || end_) return;
  source_ = source;
  wants_all_ = wants_all;
  has_room_for_all_ = true;
  next_partition_ = 0;
  has_gap_.reset();
  unanswered_ = 0;
  next_stream();
}

void CatchUp::next_stream() {
  const ClusterView& view = *cluster_.view;
  std::vector<uint32_t> partitions;
  storage::ReadMeta read;
  while (next_partition_ < view.partitions() && partitions.size() < kPartitionsAtOnce) {
    const uint32_t partition = next_partition_++;
    const auto owners = view.owners(partition);
    // A copy that this daemon has confirmed may be among what it has lost.
    const bool is_own = contains(owners, cluster_.self) ||
                        (wants_all_ && view.is_new_owner(partition, cluster_.self));
    if (!contains(owners, source_) || !is_own) continue;
    partitions.push_back(partition);
    read.names.push_back(storage::purged_name(partition));
  }
  if (partitions.empty()) return end(true);
  stream_.emplace(runtime_.env.random(), std::move(partitions));
  runtime_.submit(*this, kReadPurged, std::move(read));
}

void CatchUp::on_purged(const storage::StorageResult& result) {
  if (result.status.code() == StatusCode::kBusy) return end(false);
  purged_.clear();  // what cannot be read counts as 0
  if (result.status.ok()) {
    const auto& values = std::get<storage::ReadMetaResult>(result.value).values;
    for (size_t i = 0; i < values.size(); ++i) {
      purged_[stream_->left()[i]] = storage::parse_number(values[i].value_or(""));
    }
  }
  ask();
}

void CatchUp::ask() {
  if (stream_->is_received()) return next_stream();
  if (wants_all_ && disk_.is_disk_low && std::exchange(has_room_for_all_, false)) {
    runtime_.env.log(LogLevel::kWarning, "the disk is too full for the writes that " +
                                             cluster_.name_of(source_) +
                                             " holds: this daemon will serve without them");
  }
  pb::Envelope message;
  pb::CopyRequest& request = *message.mutable_catch_up();
  stream_->ask(request);
  request.set_wants_all(wants_all_ && has_room_for_all_);
  for (const uint32_t partition : stream_->left()) request.add_purged(purged_[partition]);
  runtime_.send(cluster_.address_of(source_), Channel::kStream, message);
  timer_ = runtime_.deadlines.set(runtime_.now.at + kAskAgain, *this, 0);
}

void CatchUp::on_deadline(uint64_t /*cookie*/) {
  timer_ = 0;
  const bool is_patient = wants_all_ && health_.reaches(source_);
  ++unanswered_ >= (is_patient ? kUnansweredOfAllMax : kUnansweredMax) ? end(false) : ask();
}

void CatchUp::on_reply(pb::Envelope& message) {
  pb::CopyReply& reply = *message.mutable_catch_up_reply();
  if (timer_ == 0 || NodeId{message.from()} != source_ || !stream_->fits(reply)) return;
  unanswered_ = 0;
  std::optional<DiskSpace>& disk = disk_.space;
  const bool is_low = disk_.is_disk_low || (disk && disk->free < disk->reserve());
  const bool lacks_room = is_low && reply.records() > 0;
  if (reply.status() != pb::CopyReply::OK || lacks_room) return;  // it is asked for again
  runtime_.deadlines.cancel(std::exchange(timer_, 0));
  if (disk) disk->take(reply.block().size());

  storage::StoreBlock store{.block = std::move(*reply.mutable_block()),
                            .expected = {reply.records(), reply.digest()},
                            .purged = stream_->purged(reply),
                            .is_catch_up = true};
  if (!store.purged.empty()) {
    const auto newest = std::ranges::max_element(store.purged, {}, &storage::PurgedRange::hlc);
    store.values.push_back(fence_.refuse(newest->hlc));
  }
  // A partition is caught up with its last block, unless the source had a gap in it.
  if (reply.purged_size() > 0 && reply.purged(0) == 0) has_gap_ = stream_->partition();
  for (const storage::PurgedRange& range : store.purged) {
    if (range.last || range.partition == has_gap_) continue;
    store.values.emplace_back(storage::purged_name(range.partition), std::to_string(range.hlc));
  }
  stream_->advance(reply);
  runtime_.submit(*this, kStore, std::move(store));
}

void CatchUp::end(bool is_whole) {
  end_ = {std::exchange(source_, {}), is_whole, wants_all_};
  stream_.reset();
}

void CatchUp::on_storage_done(uint64_t cookie, storage::StorageResult& result) {
  if (cookie == kReadPurged) return on_purged(result);
  if (cookie == kStore) return result.status.ok() ? ask() : end(false);
  serve(askers_.extract(cookie).mapped(), result);
}

// ---- The source

void CatchUp::on_request(const pb::Envelope& message) {
  const pb::CopyRequest& request = message.catch_up();
  const ClusterView& view = *cluster_.view;
  const Address address = Address::from_bytes(message.sender());
  const bool is_served = std::ranges::any_of(
      askers_, [&](const auto& asker) { return asker.second.address == address; });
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
  askers_[next_cookie_] = {address, request};
  runtime_.submit(*this, next_cookie_++, std::move(read));
}

void CatchUp::serve(const Asker& asker, storage::StorageResult& result) {
  pb::Envelope message;
  *message.mutable_catch_up_reply() = reply_to(asker.request, result);
  runtime_.send(asker.address, Channel::kBulk, message);
}

}  // namespace torc::node
