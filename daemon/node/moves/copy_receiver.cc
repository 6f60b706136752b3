#include "daemon/node/moves/copy_receiver.h"

#include <algorithm>
#include <set>
#include <utility>

#include "daemon/node/base/owners.h"
#include "daemon/node/base/text.h"
#include "daemon/node/moves/copy_state.pb.h"

namespace torc::node {
namespace {

std::optional<pb::CopyState> parse(const std::optional<std::string>& value, uint64_t transition) {
  pb::CopyState state;
  if (!value || !state.ParseFromString(*value) || state.transition() != transition) return {};
  return state;
}

}  // namespace

std::string CopyReceiver::name_of(NodeId source) {
  return std::string(kConfirmedName) + "/" + source.to_string();
}

uint64_t CopyReceiver::cookie(const Source& source) const {
  return cookie(kStream + static_cast<uint64_t>(&source - sources_.data()));
}

Move CopyReceiver::move_of(uint32_t partition) const {
  return {cluster_.view->owners(partition), cluster_.view->next_owners(partition)};
}

std::vector<NodeId> CopyReceiver::copied_from(uint32_t partition) const {
  std::vector<NodeId> sources;
  for (const Source& source : sources_) {
    if (source.stored.copied.contains(partition)) sources.push_back(source.id);
  }
  return sources;
}

// ---- the transition ----

void CopyReceiver::on_view_changed() {
  const uint64_t transition = cluster_.view->transition_id();
  const uint64_t rate_max = cluster_.view->migration_rate();
  if (std::exchange(rate_max_, rate_max) != rate_max) {
    // Nothing waits for a turn that was given at the old rate.
    for (Source& source : sources_) {
      source.bucket = {};
      if (!source.asked) runtime_.deadlines.cancel(std::exchange(source.timer, 0));
    }
  }
  if (transition == transition_) {
    // Others were enough to settle a partition. It may be purged by now, and what a late source
    // still has of it must not come back.
    const auto is_settled = [this](uint32_t partition) {
      return cluster_.view->is_settled(partition);
    };
    for (Source& source : sources_) {
      if (source.stream && std::ranges::any_of(source.stream->left(), is_settled)) end(source);
    }
    return begin_streams();
  }
  for (Source& source : sources_) runtime_.deadlines.cancel(source.timer);
  runtime_.deadlines.cancel(std::exchange(confirm_timer_, 0));
  runtime_.deadlines.cancel(std::exchange(tell_timer_, 0));
  runtime_.deadlines.cancel(std::exchange(look_timer_, 0));
  runtime_.conditions.clear(Symptom::kLowSpaceForMove);
  sources_.clear();
  transition_ = transition;
  source_floor_ = 0;
  loaded_ = false;
  confirming_.reset();
  bytes_ = 0;
  rate_ = {};
  runtime_.conditions.clear(Symptom::kMoveNotStored);
  if (transition_ != 0) load();
}

void CopyReceiver::load() {
  const ClusterView& view = *cluster_.view;
  sources_.clear();  // of an attempt that failed
  wanted_ = merged_ = settling_ = copied_ = confirmed_ = PartitionSet(view.partitions());
  std::set<NodeId> owners;
  for (uint32_t partition = 0; partition < view.partitions(); ++partition) {
    if (view.is_settled(partition) || !must_copy(move_of(partition), cluster_.self)) continue;
    wanted_.insert(partition);
    owners.insert(view.owners(partition).begin(), view.owners(partition).end());
  }
  owners.erase(cluster_.self);
  std::vector<std::string> names{std::string(kConfirmedName)};
  for (const NodeId owner : owners) {
    sources_.push_back({.id = owner,
                        .stored = {.copied = PartitionSet(view.partitions())},
                        .failed = PartitionSet(view.partitions())});
    names.push_back(name_of(owner));
  }
  if (!wanted_.empty()) runtime_.submit(*this, cookie(kLoad), storage::ReadMeta{std::move(names)});
}

void CopyReceiver::on_loaded(const storage::StorageResult& result) {
  if (!result.status.ok()) {
    runtime_.deadlines.set(runtime_.now.at + kAskAgainMax, *this, cookie(kLoad));
    return;
  }
  const auto& values = std::get<storage::ReadMetaResult>(result.value).values;
  loaded_ = true;
  const uint32_t partitions = cluster_.view->partitions();
  if (const auto state = parse(values[0], transition_)) {
    copied_ = confirmed_ = PartitionSet(state->copied(), partitions);
    wanted_.insert(confirmed_);
  }
  for (size_t i = 0; i < sources_.size(); ++i) {
    const auto state = parse(values[i + 1], transition_);
    if (!state) continue;
    source_floor_ = std::max(source_floor_, state->expiry_floor());
    Place& stored = sources_[i].stored;
    stored.copied = PartitionSet(state->copied(), partitions);
    for (const uint32_t partition : stored.copied.partitions()) note_source(sources_[i], partition);
    if (!state->has_after()) continue;
    note_source(sources_[i], state->partition());
    stored.begun = state->partition();
    stored.after = state->after();
  }
  if (runtime_.now.at < hears_all_at_) look_at(hears_all_at_);
  look();
  tell();
}

void CopyReceiver::look() {
  if (!loaded_) return;
  for (const uint32_t partition : wanted_.partitions()) note_if_copied(partition);
  confirm_soon(Duration(0));
  begin_streams();
}

// ---- sessions ----

void CopyReceiver::begin_streams() {
  if (!loaded_ || is_paused()) return;
  size_t running = 0;
  size_t stalled = 0;
  for (Source& source : sources_) {
    if (source.stream && !is_live(source)) end(source);
    if (!source.stream) continue;
    ++(is_stalled(source) ? stalled : running);
    // Else there is a timer, or a block that waits for the disk.
    const bool was_paused = source.timer == 0 && !source.next;
    if (was_paused && !source.stream->is_received()) ask(source);
  }
  if (running >= kStreamsMax || !has_disk_space()) return;

  std::vector<const Source*> living;
  for (const Source& source : sources_) {
    if (may_live(source.id)) living.push_back(&source);
  }
  std::map<NodeId, std::vector<uint32_t>> wanted;
  for (uint32_t partition = 0; partition < cluster_.view->partitions(); ++partition) {
    if (cluster_.view->is_settled(partition) || copied_.contains(partition) ||
        settling_.contains(partition)) {
      continue;
    }
    for (const NodeId id : sources_of(partition, living)) wanted[id].push_back(partition);
  }
  for (Source& source : sources_) {
    if (running >= kStreamsMax) return;
    if (source.stream || source.storing || !is_live(source) || !wanted.contains(source.id))
      continue;
    if (is_stalled(source) && running + stalled >= kStreamsMax) continue;
    begin(source, std::move(wanted.at(source.id)));
    ++(is_stalled(source) ? stalled : running);
  }
}

std::vector<NodeId> CopyReceiver::sources_of(uint32_t partition,
                                             std::span<const Source* const> living) const {
  const Move move = move_of(partition);
  const std::vector<NodeId> copied = copied_from(partition);
  std::vector<NodeId> all;
  std::vector<NodeId> able;
  std::vector<NodeId> ready;
  for (const Source* source : living) {
    all.push_back(source->id);
    if (source->failed.contains(partition)) continue;
    able.push_back(source->id);
    if (!is_stalled(*source)) ready.push_back(source->id);
  }
  auto wanted = sources_wanted(move, cluster_.self, copied, ready, quorum_of(move));
  for (const NodeId source : sources_left_out(move, cluster_.self, copied, able)) {
    if (!contains(wanted, source)) wanted.push_back(source);
  }
  if (!wanted.empty() || ready.size() == all.size()) return wanted;
  return sources_wanted(move, cluster_.self, copied, all, quorum_of(move));
}

void CopyReceiver::begin(Source& source, std::vector<uint32_t> partitions) {
  // What failed is asked for again when everything else has had its turn.
  const auto has_failed = [&](uint32_t partition) { return source.failed.contains(partition); };
  source.is_last_resort = std::ranges::all_of(partitions, has_failed);
  if (source.is_last_resort) source.failed = PartitionSet(cluster_.view->partitions());
  std::erase_if(partitions, has_failed);
  if (partitions.size() > kSessionPartitionsMax) partitions.resize(kSessionPartitionsMax);
  for (const uint32_t partition : partitions) note_source(source, partition);
  std::optional<std::string> after;
  const Place& stored = source.stored;
  const auto begun = std::ranges::find(partitions, stored.begun);
  if (begun != partitions.end()) {
    std::rotate(partitions.begin(), begun, begun + 1);  // goes on where it stopped
    after = stored.after;
  }
  source.stream.emplace(++last_session_, std::move(partitions), std::move(after));
  source.ask_again = kAskAgain;
  ask(source);
}

void CopyReceiver::end(Source& source) {
  source.stream.reset();
  source.next.reset();
  source.asked = false;
  runtime_.deadlines.cancel(std::exchange(source.timer, 0));
}

void CopyReceiver::wait(Source& source) {
  ask_later(source, source.not_yet);
  source.not_yet = std::min(source.not_yet * 2, kAskAgainMax);
}

void CopyReceiver::ask_later(Source& source, Duration delay) {
  runtime_.deadlines.cancel(source.timer);
  source.timer = runtime_.deadlines.set(runtime_.now.at + delay, *this, cookie(source));
}

bool CopyReceiver::is_paused() const {
  return cluster_.view->topology().body().parameters().migration_paused();
}

void CopyReceiver::look_at(Instant time) {
  if (look_timer_ == 0) look_timer_ = runtime_.deadlines.set(time, *this, cookie(kLook));
}

bool CopyReceiver::has_disk_space() {
  if (!disk_.space) return true;
  const uint64_t free = disk_.space->free;
  const uint64_t needed = disk_.space->reserve_for_moves();
  const bool was_low = runtime_.conditions.holds(Symptom::kLowSpaceForMove);
  const bool is_low = free < (was_low ? DiskSpace::alarm_end(needed) : needed);
  runtime_.conditions.set(Symptom::kLowSpaceForMove, is_low);
  if (is_low) look_at(runtime_.now.at + kAskAgainMax);
  return free >= needed;
}

void CopyReceiver::ask(Source& source) {
  if (is_paused() || !has_disk_space()) return;  // begin_streams() goes on
  if (source.bucket.free_at() > runtime_.now.at) {
    return ask_later(source, source.bucket.free_at() - runtime_.now.at);
  }
  pb::Envelope message;
  pb::CopyRequest& request = *message.mutable_copy_request();
  request.set_transition(transition_);
  request.set_epoch(cluster_.view->epoch());
  request.set_takes_rest(source.is_last_resort);
  source.stream->ask(request);
  runtime_.send(cluster_.address_of(source.id), Channel::kStream, message);
  source.asked = true;
  ask_later(source, source.ask_again);
}

void CopyReceiver::on_reply(pb::Envelope& message) {
  pb::CopyReply& reply = *message.mutable_copy_reply();
  const auto source = std::ranges::find(sources_, NodeId{message.from()}, &Source::id);
  if (source == sources_.end() || !source->stream) return;
  const bool is_fit = runtime_.keeps(Rule::kSessionFence)
                          ? source->asked && source->stream->fits(reply)
                          : source->stream->has_room_for(reply);
  if (!is_fit) return;
  source->asked = false;
  runtime_.deadlines.cancel(std::exchange(source->timer, 0));
  if (reply.status() == pb::CopyReply::FAILED) return on_failed(*source);
  if (reply.status() != pb::CopyReply::OK) return wait(*source);
  source->ask_again = kAskAgain;
  Block block = receive(*source, reply);
  if (source->storing) {
    source->next = std::move(block);
  } else {
    store(*source, std::move(block));
  }
}

void CopyReceiver::on_failed(Source& source) {
  source.failed.insert(source.stream->partition());
  note_if_copied(source.stream->partition());
  confirm_soon(kConfirmInterval);  // the others may have been enough
  if (source.stream->postpone()) return ask_later(source, kNotYet);
  runtime_.env.log(LogLevel::kError, cluster_.name_of(source.id) +
                                         " cannot read data that moves here; it is asked again");
  end(source);
  ask_later(source, kAskAgainMax);
}

CopyReceiver::Block CopyReceiver::receive(Source& source, pb::CopyReply& reply) {
  throttle_.take(source.bucket, reply.block().size());
  if (disk_.space) disk_.space->take(reply.block().size());
  if (expiry_.is_credible(reply.expiry_floor()))
    source_floor_ = std::max(source_floor_, reply.expiry_floor());
  CopyStream& stream = *source.stream;
  Block block{.bytes = std::move(*reply.mutable_block()),
              .summary = {reply.records(), reply.digest()},
              .purged = stream.purged(reply),
              .finished = stream.advance(reply),
              .end = source.storing ? source.storing->end : source.stored};
  for (const uint32_t partition : block.finished) block.end.copied.insert(partition);
  block.end.begun.reset();
  block.end.after = stream.is_received() ? std::nullopt : stream.after();
  if (block.end.after) block.end.begun = stream.partition();
  return block;
}

void CopyReceiver::store(Source& source, Block block) {
  pb::CopyState state;
  state.set_transition(transition_);
  state.set_copied(block.end.copied.bytes());
  state.set_expiry_floor(source_floor_);
  if (block.end.begun) {
    state.set_partition(*block.end.begun);
    state.set_after(*block.end.after);
  }
  storage::StoreBlock store{.block = std::move(block.bytes),
                            .expected = block.summary,
                            .values = {{name_of(source.id), state.SerializeAsString()}}};
  if (runtime_.keeps(Rule::kTellPurged) && !block.purged.empty()) {
    // An older write that is still on its way here must not come after this.
    const auto newest = std::ranges::max_element(block.purged, {}, &storage::PurgedRange::hlc);
    store.values.push_back(fence_.refuse(newest->hlc));
    store.purged = std::move(block.purged);
  }
  runtime_.submit(*this, cookie(source), std::move(store));
  source.storing = std::move(block);
  if (!source.stream->is_received()) ask(source);
}

void CopyReceiver::on_stored(Source& source, const storage::StorageResult& result) {
  const Block block = *std::exchange(source.storing, std::nullopt);
  if (!result.status.ok()) {
    // The next session begins where the last good block ended.
    end(source);
    if (result.status.code() == StatusCode::kBusy) return wait(source);
    runtime_.conditions.raise(Symptom::kMoveNotStored, {.detail = result.status.message()});
    return ask_later(source, kAskAgainMax);
  }
  runtime_.conditions.clear(Symptom::kMoveNotStored);
  source.not_yet = kNotYet;
  const uint64_t bytes = std::get<storage::StoreBlockResult>(result.value).bytes;
  bytes_ += bytes;
  rate_.add(bytes, runtime_.now.at);
  runtime_.metrics.copied_bytes += bytes;
  source.stored = block.end;
  for (const uint32_t partition : block.finished) note_if_copied(partition);
  if (source.next) {
    store(source, *std::exchange(source.next, std::nullopt));
  } else if (source.stream && source.stream->is_received()) {
    end(source);
  }
  confirm_soon(source.stream ? kConfirmInterval : Duration(0));
  if (!source.stream) begin_streams();
}

void CopyReceiver::on_storage_done(uint64_t cookie, storage::StorageResult& result) {
  if (cookie >> kTaskBits != transition_) return;
  const uint64_t task = cookie & ((uint64_t{1} << kTaskBits) - 1);
  if (task == kLoad) return on_loaded(result);
  if (task == kConfirm) return on_confirmed(result);
  on_stored(sources_[task - kStream], result);
}

void CopyReceiver::on_deadline(uint64_t cookie) {
  if (cookie >> kTaskBits != transition_) return;
  const uint64_t task = cookie & ((uint64_t{1} << kTaskBits) - 1);
  if (task == kLoad) return load();
  if (task == kLook) {
    look_timer_ = 0;
    return look();
  }
  if (task == kConfirm) {
    confirm_timer_ = 0;
    return confirm();
  }
  if (task == kTell) {
    tell_timer_ = 0;
    return tell();
  }
  Source& source = sources_[task - kStream];
  source.timer = 0;
  if (!source.stream) return begin_streams();
  if (source.asked) source.ask_again = std::min(source.ask_again * 2, kAskAgainMax);
  ask(source);
  if (is_stalled(source)) begin_streams();  // others may have the same data
}

// ---- The progress of the CopyReceiver: when a partition is copied, how that becomes durable, and
// who is told.

bool CopyReceiver::may_live(NodeId member) const {
  return cluster_.is_live(member) || (runtime_.now.at < hears_all_at_ && cluster_.may_live(member));
}

bool CopyReceiver::is_stalled(const Source& source) const {
  return health_.without_streams.contains(source.id) || health_.is_disk_stuck(source.id);
}

size_t CopyReceiver::quorum_of(const Move& move) const {
  if (!runtime_.keeps(Rule::kMergeSources)) return 1;
  const auto staying = std::ranges::count_if(move.from, [this](NodeId owner) {
    const pb::TopologyMember& member = *cluster_.named_in_topology(owner);
    return membership::takes_data(member) || may_live(owner);
  });
  // The replication may have been lowered since force was used, and a shrink drops copies for good.
  const bool shrinks = move.to.size() < move.from.size();
  return sources_needed(move.from.size(), static_cast<size_t>(staying),
                        shrinks ? SIZE_MAX : cluster_.view->source_ring().replication());
}

bool CopyReceiver::has_copied(uint32_t partition) const {
  const Move move = move_of(partition);
  const std::vector<NodeId> copied = copied_from(partition);
  if (!is_copied(move, cluster_.self, copied, quorum_of(move))) return false;
  std::vector<NodeId> able;
  for (const Source& source : sources_) {
    if (may_live(source.id) && !source.failed.contains(partition)) able.push_back(source.id);
  }
  return sources_left_out(move, cluster_.self, copied, able).empty();
}

void CopyReceiver::note_source(const Source& source, uint32_t partition) {
  if (!cluster_.view->is_settled(partition) && runtime_.keeps(Rule::kSettleMerged) &&
      source.id != replaced_by(move_of(partition), cluster_.self)) {
    merged_.insert(partition);
  }
}

void CopyReceiver::note_if_copied(uint32_t partition) {
  if (cluster_.view->is_settled(partition) || copied_.contains(partition) ||
      settling_.contains(partition) || !has_copied(partition)) {
    return;
  }
  if (!merged_.contains(partition)) return copied_.insert(partition);
  settling_.insert(partition);
  settle_(partition, [this, partition, transition = transition_] {
    if (transition != transition_) return;
    copied_.insert(partition);
    confirm_soon(kConfirmInterval);
  });
}

void CopyReceiver::confirm_soon(Duration delay) {
  if (copied_ == confirmed_ || confirming_ || confirm_timer_ != 0) return;
  confirm_timer_ = runtime_.deadlines.set(runtime_.now.at + delay, *this, cookie(kConfirm));
}

void CopyReceiver::confirm() {
  if (confirming_ || copied_ == confirmed_) return;
  // The store may yet be given up, and the sources would drop their copies.
  if (disk_.is_doubtful) return confirm_soon(kConfirmInterval);
  if (expiry_.floor() < source_floor_) {
    expiry_.raise(source_floor_);
    return confirm_soon(kNotYet);
  }
  confirming_ = copied_;
  pb::CopyState state;
  state.set_transition(transition_);
  state.set_copied(confirming_->bytes());
  runtime_.submit(*this, cookie(kConfirm),
                  storage::WriteMeta{{{std::string(kConfirmedName), state.SerializeAsString()}}});
}

void CopyReceiver::on_confirmed(const storage::StorageResult& result) {
  const PartitionSet confirmed = *std::exchange(confirming_, std::nullopt);
  if (result.status.ok()) {
    confirmed_ = confirmed;
    tell();
  }
  confirm_soon(kConfirmInterval);
}

bool CopyReceiver::needs_dead() const {
  return std::ranges::any_of(wanted_.partitions(), [this](uint32_t partition) {
    if (cluster_.view->is_settled(partition) || copied_.contains(partition)) return false;
    std::vector<NodeId> able;
    for (const Source& source : sources_) {
      if (is_live(source) || source.stored.copied.contains(partition)) able.push_back(source.id);
    }
    const Move move = move_of(partition);
    return !is_copied(move, cluster_.self, able, quorum_of(move));
  });
}

void CopyReceiver::describe(pb::StatusReply& reply) const {
  if (transition_ == 0) return;
  reply.set_copies(wanted_.size());
  reply.set_copied(confirmed_.size());
  reply.set_copied_bytes(bytes_);
  reply.set_copy_rate(bytes_per_second());
  if (confirmed_.size() >= wanted_.size()) return;
  std::vector<std::string> streams;
  std::vector<std::string> dead;
  bool advances = false;
  for (const Source& source : sources_) {
    const bool lives = cluster_.is_live(source.id);
    const bool fails =
        lives && std::ranges::any_of(source.failed.partitions(), [this](uint32_t partition) {
          return !copied_.contains(partition);
        });
    advances |= !fails && source.stream;
    if (source.stream || fails)
      streams.push_back(cluster_.name_of(source.id) + (fails ? " (damaged)" : ""));
    if (!lives) dead.push_back(cluster_.view->distinct_name(source.id) + " (dead)");
  }
  // What is read again and again up to the same damage gives no time of arrival.
  if ((!advances && !streams.empty()) || disk_.is_doubtful) reply.set_copy_rate(0);
  reply.set_copy_waits_for(list_of(std::move(streams.empty() && needs_dead() ? dead : streams)));
}

void CopyReceiver::tell() {
  runtime_.deadlines.cancel(tell_timer_);
  tell_timer_ = runtime_.deadlines.set(runtime_.now.at + kTellInterval, *this, cookie(kTell));
  if (disk_.is_doubtful) return;
  pb::Envelope message;
  message.mutable_copy_progress()->set_transition(transition_);
  message.mutable_copy_progress()->set_copied(confirmed_.bytes());
  size_t told = 0;
  for (const NodeId voter : membership::voters(cluster_.view->topology())) {
    if (told == kListenersMax) return;
    if (!cluster_.is_live(voter)) continue;
    // One with cut links may find no majority.
    told += health_.reaches(voter) && health_.cuts_of(voter).empty();
    if (voter == cluster_.self) {
      cutover_.note(voter, transition_, confirmed_);
      continue;
    }
    runtime_.send(cluster_.address_of(voter), Channel::kStream, message);
  }
}

}  // namespace torc::node
