#include "daemon/shell/clients/client_thread.h"

#include <unistd.h>

#include <algorithm>
#include <iterator>

namespace torc::shell {
namespace {

constexpr uint64_t kStatsMs = 250;

}  // namespace

ClientThread::ClientThread(const ClientLimits& limits, const ClientAccess& access,
                           ServerFacts facts, unsigned number, ClientTotals& totals,
                           std::function<void()> wake)
    : wake_main_(std::move(wake)), totals_(totals) {
  open_loop(&loop_);
  wake_ = std::make_unique<Wake>(&loop_, [this] { on_wake(); });
  before_sleep_ = make_handle(uv_prepare_init, &loop_, this);
  uv_prepare_start(before_sleep_.get(), [](uv_prepare_t* handle) {
    static_cast<ClientThread*>(handle->data)->on_turn();
  });
  ticker_ = make_handle(uv_timer_init, &loop_, this);
  uv_timer_start(
      ticker_.get(),
      [](uv_timer_t* timer) {
        auto* const self = static_cast<ClientThread*>(timer->data);
        const std::lock_guard lock(self->stats_mutex_);
        self->stats_ = self->server_->stats();
      },
      kStatsMs, kStatsMs);
  server_ = std::make_unique<ClientServer>(&loop_, buffer_, limits, access, std::move(facts),
                                           number, totals, static_cast<CommandSink&>(*this));
  thread_ = std::thread([this] { run(); });
}

ClientThread::~ClientThread() {
  flush();
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
    wake_->notify();  // the thread may not see the one and close the other
  }
  thread_.join();
  uv_loop_close(&loop_);
}

void ClientThread::run() {
  uv_run(&loop_, UV_RUN_DEFAULT);
  server_.reset();
  wake_.reset();
  before_sleep_.reset();
  ticker_.reset();
  uv_run(&loop_, UV_RUN_DEFAULT);  // lets go of every handle
}

void ClientThread::add(uv_os_sock_t socket) {
  ++totals_.arriving;
  {
    const std::lock_guard lock(mutex_);
    sockets_in_.push_back(socket);
  }
  wake_->notify();
}

std::future<SelectedClients> ClientThread::select(const pb::ClientsOrder& order) {
  const std::lock_guard lock(mutex_);
  selections_in_.emplace_back([this, order] { return server_->select(order); });
  wake_->notify();
  return selections_in_.back().get_future();
}

void ClientThread::flush() {
  if (replies_.empty()) return;
  bool is_first = false;
  {
    const std::lock_guard lock(mutex_);
    is_first = replies_in_.empty();
    if (is_first) {
      replies_in_.swap(replies_);
    } else {
      std::ranges::move(replies_, std::back_inserter(replies_in_));
    }
  }
  replies_.clear();
  if (is_first) wake_->notify();
}

void ClientThread::stop(ClientStop step) {
  flush();
  {
    const std::lock_guard lock(mutex_);
    stop_in_ = step;
  }
  wake_->notify();
}

void ClientThread::take_commands(ClientCommands& taken) {
  const std::lock_guard lock(mutex_);
  taken.swap(commands_out_);
}

ClientStats ClientThread::stats() const {
  const std::lock_guard lock(stats_mutex_);
  return stats_;
}

void ClientThread::on_wake() {
  std::vector<uv_os_sock_t> sockets;
  Selections selections;
  ClientStop step = ClientStop::kNone;
  bool is_stopping = false;
  {
    const std::lock_guard lock(mutex_);
    sockets.swap(sockets_in_);
    replying_.swap(replies_in_);
    selections.swap(selections_in_);
    step = std::exchange(stop_in_, ClientStop::kNone);
    is_stopping = is_stopping_;
  }
  for (const uv_os_sock_t socket : sockets) {
    if (auto handle = adopt_socket(&loop_, socket, this)) server_->add(std::move(handle));
  }
  totals_.arriving -= sockets.size();
  for (auto& [id, reply, spent] : replying_) server_->on_reply(id, std::move(reply), spent);
  replying_.clear();
  for (auto& selection : selections) selection();
  if (!selections.empty()) wake_main_();
  if (step != ClientStop::kNone) {
    server_->stop(step);
    tells_when_empty_ = true;
  }
  if (is_stopping) {
    server_->flush();
    uv_stop(&loop_);
  }
}

void ClientThread::on_turn() {
  server_->flush();
  if (!server_->has_clients() && std::exchange(tells_when_empty_, false)) wake_main_();
  if (commands_.empty()) return;
  bool is_first = false;
  {
    const std::lock_guard lock(mutex_);
    is_first = commands_out_.empty();
    if (is_first) {
      commands_out_.swap(commands_);
    } else {
      std::ranges::move(commands_, std::back_inserter(commands_out_));
    }
  }
  commands_.clear();
  if (is_first) wake_main_();
}

}  // namespace torc::shell
