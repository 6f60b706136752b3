#include "daemon/shell/clients/client_pool.h"

#include <algorithm>
#include <chrono>
#include <ranges>
#include <utility>

namespace torc::shell {
namespace {

constexpr int kBacklog = 1024;
// A thread that is busy must not let them use up the files that the store needs.
constexpr size_t kArrivingMax = 64;
constexpr uint64_t kReloadMs = 250;

}  // namespace

ClientPool::ClientPool(uv_loop_t* loop, ReadBuffer& buffer, const ClientLimits& limits,
                       const ClientAccess& access, ServerFacts facts, CommandSink& sink)
    : loop_(loop), access_(access), sink_(sink) {
  totals_.slow_log.configure(limits.slow_log);
  reloader_ = make_handle(uv_timer_init, loop, this);
  const auto reload = [](uv_timer_t* timer) {
    const ClientAccess& files = static_cast<ClientPool*>(timer->data)->access_;
    if (files.accounts) files.accounts->reload();
    if (files.tls) files.tls->reload();
  };
  uv_timer_start(reloader_.get(), reload, kReloadMs, kReloadMs);
  wake_ = std::make_unique<Wake>(loop, [this] {
    take_commands();
    answer_surveys();
  });
  monitor_feed_.wake = [this] { wake_->notify(); };
  facts.monitor_feed = &monitor_feed_;
  if (limits.threads == 0) {
    server_ =
        std::make_unique<ClientServer>(loop, buffer, limits, access, facts, 0, totals_, sink_);
    return;
  }
  for (unsigned i = 0; i < limits.threads; ++i) {
    threads_.push_back(std::make_unique<ClientThread>(limits, access, facts, i, totals_,
                                                      [this] { wake_->notify(); }));
  }
}

ClientPool::~ClientPool() = default;

std::expected<Address, std::string> ClientPool::listen(const Address& address) {
  auto opened = Listener::open(loop_, address, "clients", kBacklog,
                               [this](uv_os_sock_t socket) { accept(socket); });
  if (!opened) return std::unexpected(std::move(opened.error()));
  Listener& listener = *listeners_.emplace_back(*std::move(opened));
  listener.accept_only_while([this] { return totals_.arriving < kArrivingMax; });
  return listener.address();
}

void ClientPool::accept(uv_os_sock_t socket) {
  if (!server_) return threads_[accepted_++ % threads_.size()]->add(socket);
  if (auto handle = adopt_socket(loop_, socket, this)) server_->add(std::move(handle));
}

void ClientPool::stop(ClientStop step) {
  if (step <= stop_) return;
  stop_ = step;
  listeners_.clear();
  if (server_) server_->stop(step);
  for (const auto& thread : threads_) thread->stop(step);
}

void ClientPool::take_commands() {
  for (const auto& thread : threads_) {
    thread->take_commands(commands_);
    for (auto& [id, request] : commands_) sink_.on_command(id, std::move(request));
    commands_.clear();
  }
}

void ClientPool::select(const pb::ClientsOrder& order, std::function<void(pb::ClientsReply)> then) {
  Survey& survey = surveys_.emplace_back(Survey{order.operation(), std::move(then)});
  for (const auto& thread : threads_) survey.parts.push_back(thread->select(order));
  if (!server_) return;
  // Not now: the server may be in the middle of serving a connection.
  survey.parts.push_back(
      std::async(std::launch::deferred, &ClientServer::select, server_.get(), order));
  wake_->notify();
}

void ClientPool::answer_surveys() {
  const auto is_under_way = [](const std::future<SelectedClients>& part) {
    return part.wait_for(std::chrono::seconds(0)) == std::future_status::timeout;
  };
  while (!surveys_.empty() && std::ranges::none_of(surveys_.front().parts, is_under_way)) {
    Survey survey = std::move(surveys_.front());
    surveys_.pop_front();
    SelectedClients selected;
    for (auto& part : survey.parts) selected.merge(part.get());
    pb::ClientsReply reply;
    reply.set_operation(survey.operation);
    reply.set_count(selected.size());
    for (const std::string& line : selected | std::views::values) *reply.mutable_lines() += line;
    survey.then(std::move(reply));
  }
}

void ClientPool::on_reply(node::RequestId id, node::Reply&& reply, const node::TimeSpent& spent) {
  if (auto* const message = std::get_if<node::MessageReply>(&reply)) messages_.count(*message);
  if (server_) return server_->on_reply(id, std::move(reply), spent);
  threads_[node::connection_of(id) % threads_.size()]->on_reply(id, std::move(reply), spent);
}

void ClientPool::flush() {
  if (server_) return server_->flush();
  for (const auto& thread : threads_) thread->flush();
}

ClientStats ClientPool::stats() const {
  ClientStats stats;
  if (server_) stats = server_->stats();
  for (const auto& thread : threads_) stats.add(thread->stats());
  stats.connected = totals_.connected;
  stats.held_bytes = totals_.held_bytes;
  return stats;
}

}  // namespace torc::shell
