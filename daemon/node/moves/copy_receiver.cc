#include "daemon/node/moves/copy_receiver.h"

#include <algorithm>
#include <set>
#include <utility>

#include "daemon/node/base/state/owners.h"
#include "daemon/node/base/util/text.h"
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
      if (source.session && !source.session->asked) source.session->timer.wake();
    }
  }
  if (transition == transition_) {
    // Others were enough to settle a partition. It may be purged by now, and what a late source
    // still has of it must not come back.
    const auto is_settled = [this](uint32_t partition) {
      return cluster_.view->is_settled(partition);
    };
    for (Source& source : sources_) {
      if (source.session && std::ranges::any_of(source.session->stream.left(), is_settled))
        source.session.reset();
    }
    return begin_streams();
  }
  tasks_.cancel();
  confirming_.cancel();
  runtime_.conditions.clear(Symptom::kLowSpaceForMove);
  sources_.clear();
  transition_ = transition;
  source_floor_ = 0;
  loaded_ = false;
  bytes_ = 0;
  rate_ = {};
  runtime_.conditions.clear(Symptom::kMoveNotStored);
  if (transition_ != 0) tasks_.start(run());
}

Task<> CopyReceiver::run() {
  while (!loaded_) {
    storage::ReadMeta read{plan()};
    if (wanted_.empty()) co_return;
    const storage::StorageResult result = co_await result_of(runtime_, std::move(read));
    if (result.status.ok()) {
      take_progress(std::get<storage::ReadMetaResult>(result.value));
    } else {
      co_await wait_for(runtime_, kAskAgainMax);
    }
  }
  tasks_.start(keep_telling());
  while (true) {
    look();
    co_await timer_.wait(runtime_.now.at < hears_all_at_ ? hears_all_at_ : kNever);
  }
}

std::vector<std::string> CopyReceiver::plan() {
  const ClusterView& view = *cluster_.view;
  sources_.clear();  // of an attempt that failed
  wanted_ = merged_ = healing_ = copied_ = confirmed_ = PartitionSet(view.partitions());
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
  return names;
}

void CopyReceiver::take_progress(const storage::ReadMetaResult& read) {
  const auto& values = read.values;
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
    if (!is_live(source)) source.session.reset();
    if (!source.session) continue;
    ++(is_stalled(source) ? stalled : running);
    if (!source.session->timer.is_set()) source.session->timer.wake();  // it was paused
  }
  if (running >= kStreamsMax || !has_disk_space()) return;

  std::vector<const Source*> living;
  for (const Source& source : sources_) {
    if (may_live(source.id)) living.push_back(&source);
  }
  std::map<NodeId, std::vector<uint32_t>> wanted;
  for (uint32_t partition = 0; partition < cluster_.view->partitions(); ++partition) {
    if (cluster_.view->is_settled(partition) || copied_.contains(partition) ||
        healing_.contains(partition)) {
      continue;
    }
    for (const NodeId id : sources_of(partition, living)) wanted[id].push_back(partition);
  }
  for (Source& source : sources_) {
    if (running >= kStreamsMax) return;
    if (source.session || source.storing || !is_live(source) || !wanted.contains(source.id))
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

// Each key needs the copy of the replaced member or those of a quorum, whatever other keys have.
const std::string* CopyReceiver::resumed_behind(const Source& source, uint32_t partition) const {
  if (source.stored.begun == partition) return &*source.stored.after;
  const auto replaced =
      std::ranges::find(sources_, replaced_by(move_of(partition), cluster_.self), &Source::id);
  const bool has_begun = replaced != sources_.end() && replaced->stored.begun == partition;
  return has_begun ? &*replaced->stored.after : nullptr;
}

void CopyReceiver::begin(Source& source, std::vector<uint32_t> partitions) {
  // What failed is asked for again when everything else has had its turn.
  const auto has_failed = [&](uint32_t partition) { return source.failed.contains(partition); };
  source.is_last_resort = std::ranges::all_of(partitions, has_failed);
  if (source.is_last_resort) source.failed = PartitionSet(cluster_.view->partitions());
  std::erase_if(partitions, has_failed);
  const auto is_begun = [&](uint32_t partition) {
    return resumed_behind(source, partition) != nullptr;
  };
  auto begun = std::ranges::find(partitions, source.stored.begun);
  if (begun == partitions.end()) begun = std::ranges::find_if(partitions, is_begun);
  std::optional<std::string> after;
  if (begun != partitions.end()) {
    // Only the first partition of a session can go on where it stopped, so the others wait.
    const uint32_t first = *begun;
    after = *resumed_behind(source, first);
    std::erase_if(partitions, is_begun);
    partitions.insert(partitions.begin(), first);
  }
  if (partitions.size() > kSessionPartitionsMax) partitions.resize(kSessionPartitionsMax);
  for (const uint32_t partition : partitions) note_source(source, partition);
  source.session = std::make_unique<Session>(
      runtime_, CopyStream(++last_session_, std::move(partitions), std::move(after)));
  source.session->task = pull(source);
  source.session->task.start();
}

bool CopyReceiver::is_paused() const {
  return cluster_.view->topology().body().parameters().migration_paused();
}

bool CopyReceiver::has_disk_space() {
  if (!disk_.space) return true;
  const uint64_t free = disk_.space->free;
  const uint64_t needed = disk_.space->reserve_for_moves();
  const bool was_low = runtime_.conditions.holds(Symptom::kLowSpaceForMove);
  const bool is_low = free < (was_low ? DiskSpace::alarm_end(needed) : needed);
  runtime_.conditions.set(Symptom::kLowSpaceForMove, is_low);
  if (is_low) timer_.wake_at(runtime_.now.at + kAskAgainMax);
  return free >= needed;
}

// It asks for one block ahead of the disk.
Task<> CopyReceiver::pull(Source& source) {
  Session& session = *source.session;
  while (!session.stream.is_received()) {
    pb::CopyReply reply = co_await ask(source);
    if (reply.status() != pb::CopyReply::OK) {
      const bool has_failed = reply.status() == pb::CopyReply::FAILED;
      co_await wait(source, has_failed ? runtime_.now.at + kNotYet : back_off(source));
      continue;
    }
    Block block = receive(source, reply);
    while (source.storing) co_await session.has_stored;
    tasks_.start(store(source, std::move(block)));
  }
}

Task<pb::CopyReply> CopyReceiver::ask(Source& source) {
  Session& session = *source.session;
  for (Duration patience = kAskAgain; !session.reply;) {
    if (is_paused() || !has_disk_space()) {
      co_await session.timer.wait();  // for begin_streams()
    } else if (source.bucket.free_at() > runtime_.now.at) {
      co_await wait(source, source.bucket.free_at());
    } else {
      pb::Envelope message;
      pb::CopyRequest& request = *message.mutable_copy_request();
      request.set_transition(transition_);
      request.set_epoch(cluster_.view->epoch());
      request.set_takes_rest(source.is_last_resort);
      session.stream.ask(request);
      runtime_.send(cluster_.address_of(source.id), Channel::kStream, message);
      session.asked = true;
      co_await wait(source, runtime_.now.at + patience);
      patience = std::min(patience * 2, kAskAgainMax);
    }
  }
  co_return *std::exchange(session.reply, std::nullopt);
}

Task<> CopyReceiver::wait(Source& source, Instant until) {
  co_await source.session->timer.wait(until);
  if (!source.session->reply && is_stalled(source)) timer_.wake();  // others may have the same data
}

Instant CopyReceiver::back_off(Source& source) const {
  return runtime_.now.at +
         std::exchange(source.not_yet, std::min(source.not_yet * 2, kAskAgainMax));
}

void CopyReceiver::on_reply(pb::Envelope& message) {
  pb::CopyReply& reply = *message.mutable_copy_reply();
  const auto source = std::ranges::find(sources_, NodeId{message.from()}, &Source::id);
  if (source == sources_.end() || !source->session) return;
  Session& session = *source->session;
  const bool is_fit = runtime_.keeps(Rule::kSessionFence)
                          ? session.asked && session.stream.fits(reply)
                          : session.stream.has_room_for(reply);
  if (!is_fit) return;
  if (reply.status() == pb::CopyReply::FAILED) {
    source->failed.insert(session.stream.partition());
    note_if_copied(session.stream.partition());
    confirm_soon(kConfirmInterval);  // the others may have been enough
    if (!session.stream.postpone()) {
      runtime_.env.log(
          LogLevel::kError,
          cluster_.name_of(source->id) + " cannot read data that moves here; it is asked again");
      source->session.reset();
      return timer_.wake_at(runtime_.now.at + kAskAgainMax);
    }
  }
  session.asked = false;
  session.reply = std::move(reply);
  session.timer.wake();
}

CopyReceiver::Block CopyReceiver::receive(Source& source, pb::CopyReply& reply) {
  throttle_.take(source.bucket, reply.block().size());
  if (disk_.space) disk_.space->take(reply.block().size());
  if (expiry_.is_credible(reply.expiry_floor()))
    source_floor_ = std::max(source_floor_, reply.expiry_floor());
  CopyStream& stream = source.session->stream;
  Block block{.bytes = std::move(*reply.mutable_block()),
              .summary = {reply.records(), reply.digest()},
              .purged = stream.purged(reply),
              .finished = stream.advance(reply),
              .end = source.storing.value_or(source.stored),
              .is_last = stream.is_received()};
  for (const uint32_t partition : block.finished) block.end.copied.insert(partition);
  block.end.begun.reset();
  block.end.after = block.is_last ? std::nullopt : stream.after();
  if (block.end.after) block.end.begun = stream.partition();
  return block;
}

Task<> CopyReceiver::store(Source& source, Block block) {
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
  source.storing = block.end;
  const storage::StorageResult result = co_await result_of(runtime_, std::move(store));
  source.storing.reset();
  // After a failure, the next session begins where the last good block ended.
  if (block.is_last || !result.status.ok()) source.session.reset();
  if (result.status.code() == StatusCode::kBusy) co_return timer_.wake_at(back_off(source));
  if (!result.status.ok()) {
    runtime_.conditions.raise(Symptom::kMoveNotStored, {.detail = result.status.message()});
    co_return timer_.wake_at(runtime_.now.at + kAskAgainMax);
  }
  runtime_.conditions.clear(Symptom::kMoveNotStored);
  source.not_yet = kNotYet;
  const uint64_t bytes = std::get<storage::StoreBlockResult>(result.value).bytes;
  bytes_ += bytes;
  rate_.add(bytes, runtime_.now.at);
  runtime_.metrics.copied_bytes += bytes;
  source.stored = block.end;
  for (const uint32_t partition : block.finished) note_if_copied(partition);
  confirm_soon(source.session ? kConfirmInterval : Duration(0));
  source.session ? source.session->has_stored.raise() : begin_streams();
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
      healing_.contains(partition) || !has_copied(partition)) {
    return;
  }
  if (!merged_.contains(partition)) return copied_.insert(partition);
  healing_.insert(partition);
  heal_(partition, [this, partition, transition = transition_] {
    if (transition != transition_) return;
    copied_.insert(partition);
    confirm_soon(kConfirmInterval);
  });
}

void CopyReceiver::confirm_soon(Duration delay) {
  if (confirming_.empty()) confirming_.start(confirm(delay));
}

Task<> CopyReceiver::confirm(Duration delay) {
  while (copied_ != confirmed_) {
    co_await wait_for(runtime_, std::exchange(delay, kConfirmInterval));
    // The store may yet be given up, and the sources would drop their copies.
    if (disk_.is_doubtful) continue;
    if (expiry_.floor() < source_floor_) {
      expiry_.raise(source_floor_);
      delay = kNotYet;
      continue;
    }
    const PartitionSet copied = copied_;
    pb::CopyState state;
    state.set_transition(transition_);
    state.set_copied(copied.bytes());
    storage::WriteMeta write{{{std::string(kConfirmedName), state.SerializeAsString()}}};
    if (!(co_await result_of(runtime_, std::move(write))).status.ok()) continue;
    confirmed_ = copied;
    tell();
  }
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
    advances |= !fails && source.session;
    if (source.session || fails)
      streams.push_back(cluster_.name_of(source.id) + (fails ? " (damaged)" : ""));
    if (!lives) dead.push_back(cluster_.view->distinct_name(source.id) + " (dead)");
  }
  // What is read again and again up to the same damage gives no time of arrival.
  if ((!advances && !streams.empty()) || disk_.is_doubtful) reply.set_copy_rate(0);
  reply.set_copy_waits_for(list_of(std::move(streams.empty() && needs_dead() ? dead : streams)));
}

Task<> CopyReceiver::keep_telling() {
  while (true) {
    tell();
    co_await wait_for(runtime_, kTellInterval);
  }
}

void CopyReceiver::tell() {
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
