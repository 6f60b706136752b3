#include "daemon/shell/clients/client_pool.h"

#include <utility>

namespace torc::shell {
namespace {

constexpr int kBacklog = 1024;
// A thread that is busy must not let them use up the files that the store needs.
constexpr size_t kArrivingMax = 64;
constexpr uint64_t kReloadMs = 250;

}  // namespace

ClientPool::ClientPool(uv_loop_t* loop, ReadBuffer& buffer, const ClientLimits& limits,
                       const ClientAccess& access, const std::string& version, CommandSink& sink)
    : loop_(loop), access_(access), sink_(sink) {
  reloader_ = make_handle(uv_timer_init, loop, this);
  const auto reload = [](uv_timer_t* timer) {
    const ClientAccess& files = static_cast<ClientPool*>(timer->data)->access_;
    if (files.accounts) files.accounts->reload();
    if (files.tls) files.tls->reload();
  };
  uv_timer_start(reloader_.get(), reload, kReloadMs, kReloadMs);
  if (limits.threads == 0) {
    server_ =
        std::make_unique<ClientServer>(loop, buffer, limits, access, version, 0, totals_, sink);
    return;
  }
  wake_ = std::make_unique<Wake>(loop, [this] { take_commands(); });
  for (unsigned i = 0; i < limits.threads; ++i) {
    threads_.push_back(std::make_unique<ClientThread>(limits, access, version, i, totals_,
                                                      [this] { wake_->notify(); }));
  }
}

ClientPool::~ClientPool() = default;

std::expected<Address, std::string> ClientPool::listen(const Address& address) {
  auto opened = Listener::open(loop_, address, "clients", kBacklog,
                               [this](uv_os_sock_t socket) { accept(socket); });
  if (!opened) return std::unexpected(std::move(opened.error()));
  listener_ = *std::move(opened);
  listener_->accept_only_while([this] { return totals_.arriving < kArrivingMax; });
  return listener_->address();
}

void ClientPool::accept(uv_os_sock_t socket) {
  if (!server_) return threads_[accepted_++ % threads_.size()]->add(socket);
  if (auto handle = adopt_socket(loop_, socket, this)) server_->add(std::move(handle));
}

void ClientPool::stop(ClientStop step) {
  if (step <= stop_) return;
  stop_ = step;
  listener_.reset();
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

void ClientPool::on_reply(node::RequestId id, node::Reply&& reply) {
  if (server_) return server_->on_reply(id, std::move(reply));
  threads_[node::connection_of(id) % threads_.size()]->on_reply(id, std::move(reply));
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
