#include "tests/sim/sim_node.h"

#include <algorithm>
#include <cassert>
#include <cstdlib>
#include <utility>
#include <variant>

#include "daemon/node/base/messages/frame.h"
#include "daemon/node/base/util/durable_counter.h"
#include "daemon/node/epochs/durable_state.h"
#include "daemon/resp/call_step.h"
#include "storage/keys/key_codec.h"
#include "storage/records/record.h"
#include "tests/sim/calls.h"
#include "tests/sim/describe.h"
#include "tests/sim/entries.h"

namespace torc::sim {

namespace {

DiskConfig with_bug(DiskConfig config, PlantedBug bug) {
  config.acknowledges_early = bug == PlantedBug::kAcknowledgeBeforeSync;
  return config;
}

void forget_ceiling(storage::StorageResult& result) {
  // Of the values that the identity asks for, the fourth and the sixth are of clocks.
  auto* read = std::get_if<storage::ReadMetaResult>(&result.value);
  if (read == nullptr || read->values.size() != node::DurableState::names().size()) return;
  read->values[3].reset();
  read->values[5].reset();
}

bool stores_epoch(const storage::StorageRequest& request) {
  const auto* write = std::get_if<storage::WriteMeta>(&request.op);
  return write != nullptr && !write->values.empty() &&
         write->values.front().first == node::DurableState::kTopologyName;
}

std::optional<pb::KeptWrite> kept_by(const storage::StorageRequest& request) {
  const auto* write = std::get_if<storage::WriteMeta>(&request.op);
  if (write == nullptr || write->values.empty()) return std::nullopt;
  const auto& [name, value] = write->values.front();
  pb::KeptWrite kept;
  if (!name.starts_with("handoff/") || !kept.ParseFromString(value)) return std::nullopt;
  return kept;
}

}  // namespace

SimNode::SimNode(World world, node::NodeConfig config, DiskConfig disk, PlantedBug bug,
                 Random random)
    : world_(world),
      config_(std::move(config)),
      bug_(bug),
      random_(random.fork("node")),
      chaos_(random.fork("machine")),
      index_(world.network.attach(config_.peer, *this)),
      disk_(world.queue, random.fork("disk"), with_bug(disk, bug),
            [this](std::vector<storage::StorageResult> results) {
              input([this, done = std::move(results)]() mutable {
                for (storage::StorageResult& result : done) {
                  if (!node_) return;
                  if (bug_ == PlantedBug::kForgetCeiling) forget_ceiling(result);
                  record(EventKind::kStorage,
                         {reinterpret_cast<const char*>(&result.tag), sizeof(result.tag)});
                  if (std::holds_alternative<storage::RunJobResult>(result.value))
                    carried_at_ = world_.queue.now();
                  node_->on_storage_done(std::move(result), now());
                  after_input();
                }
              });
            }) {}

Now SimNode::now() const {
  const Instant at = world_.queue.now();
  return {at + boot_, wall_.ms(at)};
}

void SimNode::record(EventKind kind, std::string_view bytes) {
  world_.trace.record(world_.queue.now(), index_, kind, bytes);
}

void SimNode::start() {
  assert(!running());
  ++life_;
  record(EventKind::kStart);
  cluster_id_ = 0;
  slot_masters_ = nullptr;
  boot_ = chaos_.between(std::chrono::seconds(1), std::chrono::hours(100));
  timer_.reset();
  stop_reason_.reset();
  data_lost_ = is_draining_ = false;
  unanswered_ = 0;
  small_reads_.clear();
  awake_since_ = world_.queue.now();
  const bool goes_back = wants_previous_release_ && disk_.format() == storage::kPreviousFormat;
  config_.newest_version = goes_back ? node::kOldestVersion : node::kNewestVersion;
  disk_.power_on();
  world_.network.set_up(index_);
  node_ = std::make_unique<node::Node>(config_, *this);
  node_->start(now());
  set_users(users_);
  after_input();
}

void SimNode::crash() {
  if (running()) end_life(EventKind::kCrash, {});
}

void SimNode::wipe() {
  assert(!running());
  disk_.replace();
  self_ = 0;
  expiry_floor_ = 0;
  clock_floor_ = 0;  // another node id
}

void SimNode::set_up_anew(std::vector<Address> join, bool replace, std::string repairs) {
  wipe();
  config_.former_id = {repairs.empty() ? 0 : place_.node_id()};
  config_.former_cluster = repairs.empty() ? 0 : place_.cluster_id();
  config_.bootstrap = false;
  config_.bootstrap_expect = 0;
  config_.join = std::move(join);
  config_.replace = replace;
  config_.repairs = std::move(repairs);
}

void SimNode::copy_disk_of(SimNode& other) {
  assert(!running());
  put_back(other.disk_.copy());
  config_.name = other.config_.name;
  config_.bootstrap = false;
}

void SimNode::move(const Address& peer, std::vector<Address> join) {
  assert(!running());
  world_.network.move(index_, peer);
  config_.peer = peer;
  config_.join = std::move(join);
}

void SimNode::stop() {
  if (!running()) return;
  if (!paused_) node_->shutdown(now());
  end_life(EventKind::kStop, {});
}

void SimNode::drain() {
  input([this] {
    is_draining_ = true;
    node_->drain(now());
    after_input();
  });
}

void SimNode::end_life(EventKind kind, const std::string& reason) {
  record(kind);
  if (pb::Place place = node_->place(); !place.name().empty()) place_ = std::move(place);
  node_.reset();
  ++life_;
  paused_ = false;
  timer_missed_ = false;
  paused_datagrams_ = 0;
  backlog_.clear();
  trap_ = {};
  verb_trap_ = {};
  disk_.power_off();
  world_.network.set_down(index_);
  world_.host.on_process_ended(index_, reason);
}

void SimNode::pause() {
  if (!running() || paused_) return;
  record(EventKind::kPause);
  paused_ = true;
}

void SimNode::resume() {
  if (!paused_) return;
  record(EventKind::kResume);
  paused_ = false;
  paused_datagrams_ = 0;
  awake_since_ = world_.queue.now();
  const uint64_t life = life_;
  const bool timer_first = chaos_.coin();
  if (std::exchange(timer_missed_, false)) {
    if (timer_first) {
      fire_timer();
    } else {
      backlog_.emplace_back([this] { fire_timer(); });
    }
  }
  std::deque<EventQueue::Action> backlog = std::exchange(backlog_, {});
  for (EventQueue::Action& action : backlog) {
    if (life != life_) return;
    action();
  }
}

void SimNode::input(EventQueue::Action action) {
  if (!running()) return;
  if (paused_) {
    backlog_.push_back(std::move(action));
  } else {
    action();
  }
}

void SimNode::after_input() {
  if (!node_) return;
  if (!stop_reason_ && node_->is_draining() && unanswered_ == 0) node_->on_clients_gone(now());
  if (data_lost_) {
    end_life(EventKind::kStop, {});
    world_.host.on_data_lost(index_, *stop_reason_);
  } else if (stop_reason_) {
    end_life(EventKind::kStop, *stop_reason_);
  } else if (is_draining_ && node_->is_drained()) {
    stop();
  } else {
    arm_timer();
  }
}

void SimNode::arm_timer() {
  const Instant next = node_->next_deadline();
  if (next == kNever) return;
  const Instant due = std::max(next - boot_, world_.queue.now());
  if (timer_ && *timer_ <= due) return;
  timer_ = due;
  // A real timer is late by some part of a millisecond.
  world_.queue.at(due + Duration(chaos_.range(0, 1000)), [this, due, life = life_] {
    if (life != life_ || timer_ != due) return;
    timer_.reset();
    if (paused_) {
      timer_missed_ = true;
    } else {
      fire_timer();
    }
  });
}

void SimNode::fire_timer() {
  if (node_->next_deadline() <= now().at) {
    record(EventKind::kTime);
    node_->on_time(now());
  }
  after_input();
}

void SimNode::tell_disk_space(node::DiskSpace space) {
  node_->on_disk_space(space, now());
  after_input();
}

void SimNode::tell_seed_names(std::vector<std::vector<Address>> addresses) {
  node_->on_seed_names(std::move(addresses), now());
  after_input();
}

void SimNode::set_users(std::optional<uint64_t> digest) {
  users_ = digest;
  if (running() && digest) node_->on_users(*digest);
}

void SimNode::tell_symptom(node::Symptom symptom, bool holds) {
  node_->on_symptom(symptom, holds, {}, now());
  after_input();
}

void SimNode::tell_seed_moved(const Address& former, const Address& present) {
  node_->on_seed_moved(former, present, now());
  after_input();
}

void SimNode::command(node::RequestId id, node::Request request) {
  assert(takes_commands());
  ++unanswered_;
  if (auto* const get = std::get_if<node::RecordRequest>(&request); get && get->bytes_max == 0) {
    get->bytes_max = config_.summary_bytes_min;
    small_reads_.emplace(id, *get);
  }
  input([this, id, asked = std::move(request)]() mutable {
    record(EventKind::kCommand, {reinterpret_cast<const char*>(&id), sizeof(id)});
    if (world_.trace.verbose()) {
      world_.trace.say(world_.queue.now(), index_,
                       "is asked #" + std::to_string(id) + " " + describe(asked));
    }
    node_->on_command(id, std::move(asked), now());
    after_input();
  });
}

bool SimNode::on_bytes(node::Channel channel, std::string_view bytes) {
  if (!paused_) return receive(channel, bytes);
  if (channel == node::Channel::kDatagram && ++paused_datagrams_ > kPausedDatagramsMax) return true;
  input([this, channel, kept = std::string(bytes)] { (void)receive(channel, kept); });
  return true;
}

bool SimNode::receive(node::Channel channel, std::string_view bytes) {
  record(EventKind::kMessage, bytes);
  const auto sink = [this](pb::Envelope& message) {
    if (message.version() > config_.newest_version) return;  // it cannot read the frame
    if (node_ && !(keeps_ && keeps_(message))) deliver(message);
  };
  const node::FrameError error = channel == node::Channel::kDatagram
                                     ? node::FrameReader::read_datagram(bytes, cluster_id_, sink)
                                     : node::FrameReader().feed(bytes, cluster_id_, sink);
  if (error != node::FrameError::kNone && world_.trace.verbose()) {
    world_.trace.say(world_.queue.now(), index_, std::string("refused: ") + to_string(error));
  }
  return error == node::FrameError::kNone;
}

void SimNode::hand_over(pb::Envelope message) {
  input([this, kept = std::move(message)]() mutable { deliver(kept); });
}

void SimNode::deliver(pb::Envelope& message) {
  if (world_.trace.verbose() && !message.has_gossip() && !message.has_stream_probe()) {
    world_.trace.say(world_.queue.now(), index_, "<- " + describe(message));
  }
  if (deaf_ && message.has_topology()) return;
  if (message.has_relayed_identity() && !world_.network.config().relays_twins) return;
  if (loses_notices_ && message.has_batch()) {
    message = with_entries(
        message, [](const Entry& entry) { return entry.head.verb != node::Verb::kNotice; });
  }
  if (bug_ != PlantedBug::kNone && forge(message)) return;
  if (message.has_parcel_piece() || message.parcel_pull().has_moved())
    carried_at_ = world_.queue.now();
  node_->on_peer_message(message, now());
  after_input();
}

bool SimNode::forge(const pb::Envelope& message) {
  const std::vector<Entry> entries = entries_of(message);
  const bool stores = !entries.empty() && carries_record(entries.front().head.verb);
  if (bug_ == PlantedBug::kAbort && stores) std::abort();
  const PlantedBug needed = stores ? PlantedBug::kForgeAcknowledgement : PlantedBug::kForgeAbsence;
  if (entries.empty() || bug_ != needed || !chaos_.chance(300'000)) return false;
  pb::Envelope reply;
  reply.mutable_batch_reply()->set_epoch(message.batch().epoch());
  for (const Entry& entry : entries) {
    storage::append_fixed(*reply.mutable_batch_reply()->mutable_entries(),
                          node::ReplyHead{.round = entry.head.round});
  }
  reply.set_hlc(message.hlc());
  reply.set_sender(config_.peer.to_bytes());
  reply.set_from(self_);
  send(Address::from_bytes(message.sender()), node::Channel::kStream, reply);
  return true;
}

void SimNode::check_clock(const pb::Envelope& message) {
  for (const Entry& entry : entries_of(message)) {
    const auto record = storage::RecordView::parse(entry.record);
    if (record && record->version.node.value == message.from())
      clock_floor_ = std::max(clock_floor_, record->version.hlc);
  }
  // A daemon whose disk is in doubt may have forgotten its clock, but gives nothing a time.
  if (message.hlc() < clock_floor_ && node_->metrics().ready) {
    world_.host.on_violation(index_, "the clock fell below a time it had minted");
  }
  if (const uint64_t floor = message.range_reply().expiry_floor(); floor != 0) {
    if (floor < expiry_floor_) {
      world_.host.on_violation(index_, "the floor of the expiry clock fell");
    }
    expiry_floor_ = floor;
  }
}

void SimNode::on_stream_lost(const Address& peer, membership::StreamLoss loss) {
  input([this, peer, loss] {
    record(EventKind::kPeerLost, peer.to_bytes());
    if (world_.trace.verbose()) {
      world_.trace.say(world_.queue.now(), index_, "lost the stream to " + peer.to_string());
    }
    node_->on_peer_lost(peer, loss, now());
    after_input();
  });
}

bool SimNode::send(const Address& to, node::Channel channel, const pb::Envelope& message) {
  if (message.has_gossip()) {
    world_.host.on_epoch_spoken(index_, message.gossip().topology_epoch(),
                                message.gossip().topology_digest());
  }
  check_clock(message);
  // The mark is stored with the epoch, so it is late wherever that is.
  if (message.version() > node::kOldestVersion && message.has_gossip() &&
      config_.rules.keeps(node::Rule::kSyncedAdoption) &&
      disk_.format() < node::format_of(message.version())) {
    world_.host.on_violation(index_, "it speaks the new version, but its store is not marked");
  }
  const auto is_trapped = [this](const Entry& entry) {
    return entry.head.verb == verb_trap_.first;
  };
  if (verb_trap_.second && std::ranges::any_of(entries_of(message), is_trapped))
    std::exchange(verb_trap_.second, {})();
  self_ = message.from();
  std::string bytes;
  node::FrameWriter writer(bytes);
  writer.append(message, cluster_id_);
  writer.finish();
  if (channel == node::Channel::kDatagram && bytes.size() > node::kDatagramBytesMax) {
    world_.host.on_violation(index_, "a datagram of " + std::to_string(bytes.size()) + " bytes");
  }
  // Where streams lose messages, some of them do not even get into the queue.
  if (channel != node::Channel::kDatagram && chaos_.chance(world_.network.config().stream_loss)) {
    return false;
  }
  world_.network.send(index_, to, channel, std::move(bytes));
  return true;
}

void SimNode::submit(storage::StorageRequest request) {
  if (trap_ && stores_epoch(request)) std::exchange(trap_, {})();
  if (const auto kept = on_kept_ ? kept_by(request) : std::nullopt) on_kept_(*kept);
  disk_.submit(std::move(request));
}

std::optional<std::string> SimNode::peek(uint32_t partition, std::string_view key,
                                         bool /*may_read*/) {
  return disk_.peek(storage::data_key(partition, key));
}

void SimNode::ask_again(node::RequestId id, node::Request request) {
  carried_at_ = world_.queue.now();
  world_.queue.after({}, [this, id, again = std::move(request), life = life_] {
    if (life != life_) return;
    input([this, id, again] {
      node_->on_command(id, node::Request(again), now());
      after_input();
    });
  });
}

void SimNode::answer(node::RequestId id, node::Reply reply) {
  record(EventKind::kAnswer, {reinterpret_cast<const char*>(&id), sizeof(id)});
  if (world_.trace.verbose()) {
    world_.trace.say(world_.queue.now(), index_,
                     "answers #" + std::to_string(id) + " " + describe(reply));
  }
  auto read = small_reads_.extract(id);
  if (const auto* const large = std::get_if<node::LargeReply>(&reply); large && read) {
    read.mapped().bytes_max = std::max(large->bytes, 2 * read.mapped().bytes_max);
    const node::RecordRequest& again = small_reads_.insert(std::move(read)).position->second;
    if (!large->is_paged) return ask_again(id, again);
    return ask_again(id, resp::steps_for_get(again, node::Protocol::kResp2, true));
  }
  if (const auto* const steps = std::get_if<node::StepsReply>(&reply); steps && read) {
    const std::string& bulk = steps->outcome.steps(0).value();
    if (!bulk.starts_with('$') || bulk.starts_with("$-1"))  // it is no string any more
      return ask_again(id, small_reads_.insert(std::move(read)).position->second);
    const int64_t expiry_ms = std::stoll(steps->outcome.steps(1).value().substr(1));
    reply = node::RecordReply{.found = true,
                              .record = words_in(bulk).front(),
                              .expires_at_ms = std::max<int64_t>(expiry_ms, 0)};
  }
  unanswered_ -= !std::holds_alternative<node::MessageReply>(reply);
  world_.host.on_answer(index_, id, std::move(reply));
}

void SimNode::log(node::LogLevel level, std::string_view text) {
  if (level == node::LogLevel::kWarning) last_warning_ = text;
  if (!world_.trace.verbose()) return;
  static constexpr const char* kNames[] = {"debug", "info", "warning", "error"};
  world_.trace.say(world_.queue.now(), index_,
                   std::string(kNames[static_cast<size_t>(level)]) + ": " + std::string(text));
}

void SimNode::stop(node::ExitCode code, std::string_view reason) {
  data_lost_ = code == node::ExitCode::kDataLost || code == node::ExitCode::kReplaced;
  stop_reason_ = "exit " + std::to_string(static_cast<int>(code)) + ": " + std::string(reason);
}

}  // namespace torc::sim
