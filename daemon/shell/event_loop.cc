#include "daemon/shell/event_loop.h"

#include <spdlog/spdlog.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <system_error>

#include "daemon/node/base/interface/disk_space.h"
#include "daemon/node/base/util/key_hash.h"
#include "daemon/node/values/waiter.h"
#include "daemon/resp/commands.h"
#include "daemon/shell/http/activity_json.h"
#include "daemon/shell/stop_signals.h"
#include "storage/rocks/data_dir.h"

namespace torc::shell {
namespace {

constexpr uint64_t kTickMs = 1000;
// How long a stopping daemon waits until its last messages and answers are sent.
constexpr uint64_t kSendingMsMax = 500;
// From the beginning of a drain until the last client is closed.
constexpr uint64_t kStopMsMax = 5000;
// The most rounds in which answers lead to new requests that are answered at once, before sockets
// are served again.
constexpr int kAnswerRoundsMax = 16;
// After so long the sockets come first, however little was done: some answers take long to compute.
constexpr Duration kTurnMax = std::chrono::milliseconds(5);

std::mt19937_64 seeded_random() {
  std::random_device device;
  std::seed_seq seed{device(), device(), device(), device(),
                     device(), device(), device(), device()};
  return std::mt19937_64(seed);
}

[[noreturn]] void crash() {
  spdlog::warn("ends here, as --crash-at says");
  spdlog::default_logger()->flush();
  std::raise(SIGKILL);
  std::abort();
}

// With fewer a disk is full, whatever bytes it has left. Some file systems count none.
constexpr uint64_t kInodesMin = 64;

// Returns the memory of the machine, or the limit of this process's container if that is lower.
uint64_t allowed_memory_bytes() {
  const uint64_t limit = uv_get_constrained_memory();
  return limit == 0 ? uv_get_total_memory() : std::min(limit, uv_get_total_memory());
}

}  // namespace

EventLoop::EventLoop(EventLoopConfig config)
    : config_(std::move(config)),
      random_(seeded_random()),
      memory_bytes_max_(config_.memory_bytes != 0 ? config_.memory_bytes : allowed_memory_bytes()),
      lost_store_(config_.data_dir),
      board_([this] { wake_->notify(); }) {
  node::KeyHash::seed = random_();
  node::thread_time_ns = thread_time_ns;
  open_loop(&loop_);
  before_sleep_ = make_handle(uv_prepare_init, &loop_, this);
  uv_prepare_start(before_sleep_.get(),
                   [](uv_prepare_t* handle) { static_cast<EventLoop*>(handle->data)->flush(); });
  wake_ = std::make_unique<Wake>(&loop_, [this] { on_wake(); });
  timer_ = make_handle(uv_timer_init, &loop_, this);
  ticker_ = make_handle(uv_timer_init, &loop_, this);
  uv_timer_start(
      ticker_.get(), [](uv_timer_t* timer) { static_cast<EventLoop*>(timer->data)->on_tick(); }, 0,
      kTickMs);

  const auto on_signal = [](uv_signal_t* handle, int number) {
    static_cast<EventLoop*>(handle->data)->on_signal(number);
  };
  sigterm_ = make_handle(uv_signal_init, &loop_, this);
  uv_signal_start(sigterm_.get(), on_signal, SIGTERM);
  sigint_ = make_handle(uv_signal_init, &loop_, this);
  uv_signal_start(sigint_.get(), on_signal, SIGINT);

  peers_ = std::make_unique<PeerTransport>(&loop_, buffer_, config_.peers,
                                           static_cast<PeerEvents&>(*this));
  gossip_ = std::make_unique<GossipSocket>(&loop_, buffer_,
                                           [this](pb::Envelope& message) { on_message(message); });
  // Clients in JavaScript and Lua hold an id in a double.
  constexpr uint64_t kClientIdBases = uint64_t{1} << 52;
  const ServerFacts facts{config_.node.version, config_.ports, config_.one_node_cluster,
                          random_() % kClientIdBases, config_.durability_sync};
  clients_ = std::make_unique<ClientPool>(&loop_, buffer_, config_.clients, config_.access, facts,
                                          static_cast<CommandSink&>(*this));
  board_.show(clients_->slow_log());
  node_ = std::make_unique<node::Node>(config_.node, static_cast<node::Env&>(*this));
}

EventLoop::~EventLoop() {
  board_.close();
  http_.reset();
  storage_.reset();
  node_.reset();
  clients_.reset();
  gossip_.reset();
  peers_.reset();
  before_sleep_.reset();
  wake_.reset();
  timer_.reset();
  ticker_.reset();
  sigterm_.reset();
  sigint_.reset();
  if (goes_on()) exit_at_stop_signals();  // libuv has restored the default action
  uv_run(&loop_, UV_RUN_DEFAULT);         // lets go of every handle
  uv_loop_close(&loop_);
}

std::expected<std::unique_ptr<EventLoop>, std::string> EventLoop::open(
    EventLoopConfig config, storage::BatchExecutor& executor) try {
  std::unique_ptr<EventLoop> loop(new EventLoop(std::move(config)));
  if (auto listening = loop->listen(executor); !listening) {
    return std::unexpected(std::move(listening.error()));
  }
  return loop;
} catch (const std::system_error& error) {
  return std::unexpected("cannot open its event loop: " + error.code().message());
}

std::expected<void, std::string> EventLoop::listen(storage::BatchExecutor& executor) {
  if (config_.cluster_key.keys()) use_cluster_key();
  for (auto&& bound : {peers_->listen(config_.peer), gossip_->listen(config_.peer),
                       clients_->listen(config_.client)}) {
    if (!bound) return std::unexpected(bound.error());
  }
  for (const auto& [port, kind] : config_.ports) {
    Address address = config_.client;
    address.port = port;
    if (const auto bound = clients_->listen(address); !bound) return std::unexpected(bound.error());
  }
  auto http = HttpStatus::open(config_.http, board_, config_.access.accounts, config_.http_access);
  if (!http) return std::unexpected(std::move(http.error()));
  http_ = *std::move(http);
  executor_ = &executor;
  storage_ = std::make_unique<StorageQueue>(
      executor, config_.durability_sync, [this] { wake_->notify(); }, config_.storage);
  return {};
}

node::ExitCode EventLoop::run() {
  node_->start(now());
  tell_users();
  uv_run(&loop_, UV_RUN_DEFAULT);
  lost_store_.set_place(node_->place());  // it may have ended before the first tick
  board_.close();
  for (const auto& [id, question] : questions_) {
    question->set_value(std::unexpected("the daemon is stopping"));
  }
  if (const Status durable = storage_->stop(); !durable.ok()) {
    spdlog::error("the last writes may not be durable: {}", durable.message());
    if (exit_code_ == node::ExitCode::kStopped) exit_code_ = node::ExitCode::kFailed;
  }
  return exit_code_;
}

// ---- Outputs of the Node

bool EventLoop::send(const Address& to, node::Channel channel, const pb::Envelope& message) {
  if (config_.crash_at.is_before(message)) crash();
  if (channel != node::Channel::kDatagram) return peers_->send(to, message, channel);
  gossip_->send(to, message);
  return true;
}

void EventLoop::submit(storage::StorageRequest request) {
  if (config_.crash_at.is_before(request)) crash();
  storage_requests_.push_back(std::move(request));
}

void EventLoop::answer(node::RequestId request, node::Reply reply) {
  const bool is_timed = std::exchange(timed_request_, 0) == request && request != 0;
  answers_.emplace_back(request, std::move(reply), is_timed ? time_spent_ : node::TimeSpent());
}

void EventLoop::select_clients(NodeId asker, const pb::ClientsOrder& order) {
  clients_->select(order, [this, asker](pb::ClientsReply reply) {
    if (running_) node_->on_clients_selected(asker, std::move(reply), now());
  });
}

std::optional<std::string> EventLoop::peek(uint32_t partition, std::string_view key,
                                           bool may_read) {
  storage::StorageRequest request{
      .op = storage::ReadRecord{partition, std::string(key), node::kSmallBytesMax}};
  std::optional<storage::StorageResult> result = executor_->execute_cached(request);
  if (!result && may_read) {
    std::vector<storage::StorageRequest> one;
    one.push_back(std::move(request));
    result = std::move(executor_->execute_reads(one).front());
  }
  if (!result || !result->status.ok()) return std::nullopt;
  auto* const read = std::get_if<storage::ReadRecordResult>(&result->value);
  if (read == nullptr || read->left_out != 0) return std::nullopt;
  return std::move(read->record);
}

void EventLoop::set_cluster(uint64_t cluster_id) {
  peers_->set_cluster(cluster_id);
  gossip_->set_cluster(cluster_id);
}

void EventLoop::log(node::LogLevel level, std::string_view text) {
  constexpr spdlog::level::level_enum kLevels[] = {spdlog::level::debug, spdlog::level::info,
                                                   spdlog::level::warn, spdlog::level::err};
  spdlog::log(kLevels[static_cast<size_t>(level)], "{}", text);
}

void EventLoop::stop(node::ExitCode code, std::string_view reason) {
  if (!running_) return;
  // Members without data are dropped as a matter of course, and join again.
  const bool is_usual = code == node::ExitCode::kStopped ||
                        (code == node::ExitCode::kReplaced && config_.node.weight == 0);
  spdlog::log(is_usual ? spdlog::level::info : spdlog::level::err, "stopping: {}", reason);
  running_ = false;
  exit_code_ = code;
  stop_reason_ = reason;
  stopping_since_ms_ = uv_now(&loop_);
  if (has_stop_signal_) stay_stopped();
}

void EventLoop::stay_stopped() {
  if (is_store_lost()) exit_code_ = node::ExitCode::kStopped;  // the next start repairs it
  reopens_ = false;
}

// ---- Inputs of the Node

void EventLoop::on_message(pb::Envelope& message) {
  if (running_) node_->on_peer_message(message, now());
}

void EventLoop::on_command(node::RequestId id, node::Request&& request) {
  if (auto* asked = std::get_if<node::DurabilityRequest>(&request))
    asked->syncs_each_write = config_.durability_sync;
  if (running_) node_->on_command(id, std::move(request), now());
}

void EventLoop::describe_clients(node::InfoRequest& info) const {
  const ClientStats stats = clients_->stats();
  info.clients_connected = stats.connected;
  info.clients_accepted = stats.accepted;
  const resp::CommandTotals totals = resp::totals_of(stats.by_command);
  info.commands = totals.all.requests;
  info.reads = totals.reads.requests;
  info.writes = totals.writes.requests;
  info.unavailable = totals.all.unavailable;
  info.timeouts = totals.all.timeouts;
  info.errors = totals.all.errors;
  info.commands_per_second = stats.commands_per_second;
  info.clients_max = config_.clients.clients_max;
  info.clients_refused = stats.refused;
  info.clients_cut_off = stats.cut_off;
  info.client_bytes = stats.held_bytes;
  info.received_bytes = stats.received_bytes;
  info.sent_bytes = stats.sent_bytes;
  info.hits = totals.all.hits;
  info.misses = totals.all.misses;
  info.read_latencies = totals.reads.latency.to_string();
  info.write_latencies = totals.writes.latency.to_string();
  for (size_t number = 1; number <= resp::commands().size(); ++number) {
    const resp::CommandCount& count = stats.by_command.at(number);
    if (count.requests == 0) continue;
    info.by_command.push_back({resp::lower_case(resp::commands()[number - 1].name), count.requests,
                               count.errors, count.latency.sum_us()});
  }
  size_t resident = 0;
  if (uv_resident_set_memory(&resident) == 0) info.memory_bytes = resident;
  info.system_memory_bytes = uv_get_total_memory();
  info.process_id = uv_os_getpid();
  info.syncs_each_write = config_.durability_sync;
  uv_rusage_t usage{};
  if (uv_getrusage(&usage) != 0) return;
  const auto microseconds = [](const uv_timeval_t& time) {
    return static_cast<uint64_t>(time.tv_sec * 1'000'000 + time.tv_usec);
  };
  info.peak_memory_bytes = usage.ru_maxrss * 1024;
  info.system_cpu_us = microseconds(usage.ru_stime);
  info.user_cpu_us = microseconds(usage.ru_utime);
}

void EventLoop::describe_resources(pb::StatusReply& reply) const {
  reply.mutable_disk()->set_used(disk_used_bytes_);
  reply.mutable_disk()->set_total(disk_bytes_);
  reply.mutable_memory()->set_used(resident_bytes_);
  reply.mutable_memory()->set_total(memory_bytes_max_);
}

void EventLoop::on_wake() {
  storage_->take_completed(storage_results_);
  deliver_results();

  for (StatusBoard::Question& question : board_.take_questions()) {
    const node::RequestId id = node::first_request_of(ClientServer::kNoClient) | ++last_question_;
    on_command(id, std::move(question->request));
    questions_.insert_or_assign(id, std::move(question));
  }
}

void EventLoop::deliver_results() {
  for (storage::StorageResult& result : storage_results_) {
    if (!running_) break;
    node_->on_storage_done(std::move(result), now());
  }
  storage_results_.clear();
}

void EventLoop::on_timer() {
  armed_for_ = kNever;
  run_due();
}

bool EventLoop::run_due() {
  const bool is_due = running_ && node_->next_deadline() <= now().at;
  if (is_due) node_->on_time(now());
  return is_due;
}

void EventLoop::on_signal(int number) {
  ignore_stop_signals();  // a flood of them would keep the loop busy
  stay_stopped();
  if (!running_ || std::exchange(has_stop_signal_, true)) return;
  drain(number == SIGTERM ? "SIGTERM" : "SIGINT");
  follow_drain();
}

void EventLoop::drain(const char* reason) {
  drain_reason_ = reason;
  node_->drain(now());
}

void EventLoop::follow_drain() {
  if (!running_ || clients_until_ms_ != 0 || !node_->is_draining()) return;
  clients_until_ms_ = uv_now(&loop_) + kStopMsMax;
  spdlog::info("{}: takes no more commands, and answers those that have begun",
               drain_reason_ != nullptr ? drain_reason_ : "before it stops");
  publish();  // /readyz
  clients_->stop(ClientStop::kFinish);
}

void EventLoop::follow_denial() {
  if (!running_ || node_->denies_clients() == is_denied_) return;
  is_denied_ = !is_denied_;
  clients_->set_denied(is_denied_);
  board_.set_denied(is_denied_);
}

// ---- Once per turn, before the loop sleeps

void EventLoop::flush() {
  const Instant began_at = now().at;
  deliver_lost();
  follow_denial();
  if (const Address caller = gossip_->take_foreign()) on_foreign_call(caller);
  if (const Address caller = gossip_->take_other_version()) peers_->warn_of_version(caller);
  for (int round = 0; round < kAnswerRoundsMax; ++round) {
    const bool has_run = run_due();  // the batches of this turn begin
    const bool has_read = read_cached();
    follow_drain();  // first, or the commands behind a wait that it has ended would run
    feed_monitors();
    deliver_answers();
    clients_->flush();
    if (answers_.empty() && !has_read && !has_run && node_->next_deadline() > now().at) break;
    if (monotonic_now() - began_at > kTurnMax) break;
  }
  if (running_ && !was_ready_ && node_->is_ready()) publish();  // /readyz need not wait for a tick
  if (running_ && std::exchange(placed_epoch_, node_->epoch()) != node_->epoch()) {
    lost_store_.set_place_soon(node_->place());
    const node::NodeMetrics metrics = node_->metrics();
    // Before anybody is told: until then a damaged store is deleted as an unfinished copy.
    if (metrics.has_its_data) lost_store_.retire();
  }
  if (running_ && clients_until_ms_ != 0) stop_when_drained();
  peers_->flush();
  if (!storage_requests_.empty()) storage_->submit(storage_requests_);

  if (!answers_.empty() || !lost_.empty()) wake_->notify();
  if (running_) {
    arm_timer();
  } else {
    end_when_sent();
  }
  clock_.end_turn();
}

bool EventLoop::read_cached() {
  storage_->run_cached(storage_requests_, storage_results_);
  if (storage_results_.empty()) return false;
  deliver_results();
  return true;
}

void EventLoop::on_foreign_call(const Address& caller) {
  if (running_) node_->on_foreign_call(now(), caller);
}

void EventLoop::on_foreign_peer(const Address& peer) {
  if (running_) node_->on_foreign_peer(now(), peer);
}

void EventLoop::deliver_lost() {
  if (lost_.empty()) return;
  for (const auto& [peer, loss] : std::exchange(lost_, {})) {
    if (running_) node_->on_peer_lost(peer, loss, now());
  }
}

void EventLoop::feed_monitors() {
  SharedMonitorFeed& feed = clients_->monitor_feed();
  feed.set_watched(running_ && node_->is_monitored());
  if (!feed.is_watched()) {
    std::string().swap(monitored_);
    return;
  }
  if (!monitored_.empty()) node_->on_monitored(monitored_, now());
  if (!monitored_.empty()) return;
  monitored_ = feed.take();
  if (!monitored_.empty()) node_->on_monitored(monitored_, now());
}

void EventLoop::deliver_answers() {
  if (answers_.empty()) return;
  auto batch = std::exchange(answers_, {});
  for (auto& [id, reply, spent] : batch) {
    if (node::connection_of(id) != ClientServer::kNoClient) {
      clients_->on_reply(id, std::move(reply), spent);
      continue;
    }
    const auto question = questions_.extract(id);
    if (question.empty()) continue;
    if (auto* text = std::get_if<node::TextReply>(&reply)) {
      question.mapped()->set_value(std::move(text->text));
    } else if (const auto* hot = std::get_if<node::HotKeysReply>(&reply)) {
      question.mapped()->set_value(hot_keys_json(*hot));
    } else if (auto* error = std::get_if<node::ErrorReply>(&reply)) {
      question.mapped()->set_value(std::unexpected(std::move(error->message)));
    }
  }
  // Reuse the capacity in the next turn, unless new answers have arrived.
  batch.clear();
  if (answers_.empty()) answers_.swap(batch);
}

// The timer is moved only to an earlier time: a later deadline is found when it fires.
void EventLoop::arm_timer() {
  const Instant deadline = node_->next_deadline();
  if (deadline >= armed_for_) return;
  armed_for_ = deadline;
  uv_update_time(&loop_);
  // Not the turn's time: the turn may have been long.
  const Duration wait = std::max(deadline - monotonic_now(), Duration(0));
  uv_timer_start(
      timer_.get(), [](uv_timer_t* timer) { static_cast<EventLoop*>(timer->data)->on_timer(); },
      static_cast<uint64_t>(std::chrono::ceil<std::chrono::milliseconds>(wait).count()), 0);
}

void EventLoop::use_cluster_key() {
  const SharedKeys& keys = config_.cluster_key.keys();
  peers_->set_keys(keys);
  gossip_->set_keys(keys);
}

void EventLoop::stop_when_drained() {
  if (!clients_->has_clients()) node_->on_clients_gone(now());
  if (!running_ || drain_reason_ == nullptr || !node_->is_drained()) return;
  reopens_ = !has_stop_signal_;
  node_->shutdown(now());
  stop(node::ExitCode::kStopped, drain_reason_);
}

// Whatever has stopped the daemon, its clients hear what is known of their commands.
void EventLoop::end_when_sent() {
  peers_->stop_listening();
  deliver_answers();
  clients_->stop(ClientStop::kGiveUp);
  clients_->flush();
  const bool has_clients = clients_->has_clients();
  const uint64_t until_ms =
      std::max(*stopping_since_ms_ + kSendingMsMax, has_clients ? clients_until_ms_ : 0);
  if ((peers_->is_drained() && !has_clients) || uv_now(&loop_) >= until_ms) {
    if (goes_on()) exit_at_stop_signals();  // earlier ones are read in this last turn
    uv_stop(&loop_);
    return;
  }
  // Comes round again by itself when a write ends, and at the latest after this.
  uv_timer_start(timer_.get(), [](uv_timer_t*) {}, until_ms - uv_now(&loop_), 0);
}

// ---- What an EventLoop does once a second: it looks at its disk, and publishes its figures.

void EventLoop::tell_disk_space(MetricsSnapshot& snapshot) {
  struct statvfs disk{};
  const bool is_read_only = storage::is_read_only(config_.data_dir);
  if (statvfs(config_.data_dir.c_str(), &disk) != 0) {
    if (running_ && is_read_only)
      node_->on_disk_space({.total = disk_bytes_, .is_read_only = true}, now());
    return;
  }
  const uint64_t available = snapshot.disk_free_bytes = disk.f_bavail * disk.f_frsize;
  const uint64_t total = snapshot.disk_total_bytes = disk_bytes_ = disk.f_blocks * disk.f_frsize;
  disk_used_bytes_ = total - std::min(available, total);
  // Only near the reserve do the logs matter, and it takes time to look at them. They hold less
  // than the machine's memory, since what is in no table is there as well.
  uint64_t for_tables = 0;
  if (available < 2 * node::DiskSpace::kReserveMax + uv_get_total_memory()) {
    for_tables = std::min<uint64_t>(storage::log_bytes(config_.data_dir), available);
  }
  const uint64_t free = available - for_tables;
  const bool lacks_inodes = !storage::has_inodes(config_.data_dir, kInodesMin);
  node::DiskSpace space{lacks_inodes || is_read_only ? 0 : free, total, lacks_inodes, is_read_only};
  if (running_ && !node_->is_draining() && snapshot.storage.engine.needs_reopening &&
      space.free >= node::DiskSpace::floor_of(space.reserve()) &&
      storage::check_room_to_open(config_.data_dir).ok()) {
    drain("the disk has room again; the store is closed and opened anew");
  }
  space.take_backlog(snapshot.storage.engine.compaction_room);
  if (running_) node_->on_disk_space(space, now());
  lost_store_.expire_old(free, total, now().at);
  // As a member again it can get all its data from the others.
  if (running_ && node_->epoch() != 0) lost_store_.make_room(free, total);
}

void EventLoop::tell_users() {
  const std::shared_ptr<Accounts>& accounts = config_.access.accounts;
  if (running_) node_->on_users(accounts ? accounts->digest() : 0);
}

void EventLoop::on_tick() {
  if (size_t resident = 0; uv_resident_set_memory(&resident) == 0) resident_bytes_ = resident;
  tell_users();
  if (config_.cluster_key.refresh()) use_cluster_key();
  if (running_ && config_.start_problem)
    tell_finding(node::Symptom::kStartFilesWrong, config_.start_problem());
  const node::DiskPace pace = disk_watch_.pace();
  disk_watch_.on_tick(storage_->counters());
  if (running_ && disk_watch_.pace() != pace) node_->on_disk_pace(disk_watch_.pace(), now());
  for (const auto& [former, present] : seed_names_.take_changes()) {
    if (running_) node_->on_seed_moved(former, present, now());
  }
  if (running_ && node_->epoch() == 0) node_->on_seed_names(seed_names_.present(), now());
  publish();
}

void EventLoop::tell(node::Symptom symptom, bool holds) {
  if (running_) node_->on_symptom(symptom, holds, {}, now());
}

void EventLoop::tell_finding(node::Symptom symptom, std::string finding) {
  const bool holds = !finding.empty();
  if (running_) node_->on_symptom(symptom, holds, std::move(finding), now());
}

void EventLoop::publish() {
  MetricsSnapshot snapshot;
  snapshot.version = config_.node.version;
  snapshot.storage = storage_->counters();
  tell_disk_space(snapshot);
  snapshot.clients = clients_->stats();
  snapshot.clients.wrong_passwords += http_->wrong_passwords();
  tell(node::Symptom::kTooManyClients, snapshot.clients.connected >= config_.clients.clients_max);
  tell(node::Symptom::kStoreNeedsRestart, snapshot.storage.engine.needs_restart);
  snapshot.node = node_->metrics();
  was_ready_ |= snapshot.node.ready;
  if (running_)
    tell_finding(node::Symptom::kPlaceNotWritten, lost_store_.keep_place(node_->place()));
  if (running_ && snapshot.node.has_its_data) lost_store_.retire();
  if (!snapshot.node.ready || snapshot.node.members_dead > 0) seed_names_.look_up(now().at);
  snapshot.peers = peers_->stats();
  snapshot.gossip = gossip_->stats();
  if (running_ && config_.access.tls) {
    const int64_t cluster_ms = now().wall_ms - snapshot.node.clock_ahead_ms;
    tell_finding(node::Symptom::kCertificateDates, config_.access.tls->alarm(cluster_ms / 1000));
  }
  board_.publish(snapshot);
}

}  // namespace torc::shell
