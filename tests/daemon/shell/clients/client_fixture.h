// Daemon and Client: a ClientPool over a node that knows three things, and sockets that talk to it
// on the same loop. Used by the tests of the server.
#pragma once

#include <doctest/doctest.h>

#include <chrono>
#include <csignal>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "daemon/shell/clients/client_pool.h"
#include "daemon/shell/socket_address.h"

namespace torc::shell {

// Only how long a broken test takes to fail.
constexpr uint64_t kClientPatienceMs = 120'000;

inline std::string set_command(const std::string& key, const std::string& value) {
  return "*3\r\n$3\r\nSET\r\n$" + std::to_string(key.size()) + "\r\n" + key + "\r\n$" +
         std::to_string(value.size()) + "\r\n" + value + "\r\n";
}
inline std::string bulk(const std::string& value) {
  return "$" + std::to_string(value.size()) + "\r\n" + value + "\r\n";
}

// A server over a node that knows three things: it stores, it reads, and it answers only when told
// to.
class Daemon : public CommandSink {
 public:
  explicit Daemon(const ClientLimits& limits = {}, const ClientAccess& access = {}) {
    std::signal(SIGPIPE, SIG_IGN);  // as the daemon does
    uv_loop_init(&loop_);
    server = std::make_unique<ClientPool>(&loop_, buffer_, limits, access, ServerFacts{"test"},
                                          static_cast<CommandSink&>(*this));
    Address any = Address::parse("127.0.0.1:1").value();
    any.port = 0;
    address = server->listen(any).value();
  }
  ~Daemon() override {
    server.reset();
    uv_run(&loop_, UV_RUN_DEFAULT);
    uv_loop_close(&loop_);
  }

  void on_command(node::RequestId id, node::Request&& request) override {
    ++requests;
    if (on_each_command) on_each_command();
    const node::Chain* const chain = node::chain_of(request);
    const bool has_next = chain != nullptr && chain->has_next;
    const uint32_t connection = node::connection_of(id);
    if (cut_.contains(connection)) {
      if (!has_next) cut_.erase(connection);
      answers_.emplace_back(
          id, node::ReturnedReply{std::make_shared<node::Request>(std::move(request))});
    } else if (std::holds_alternative<node::TransactionRequest>(request)) {
      answers_.emplace_back(id, node::ErrorReply{node::ErrorReply::kTooBig, "go key by key"});
    } else if (auto* put = std::get_if<node::PutRequest>(&request)) {
      values_[put->key] = put->value;
      answers_.emplace_back(id, node::PutReply{});
    } else if (const auto* get = std::get_if<node::RecordRequest>(&request)) {
      if (get->key == "broken") {
        answers_.emplace_back(id, node::ErrorReply{node::ErrorReply::kTimeout, "late"});
        return;
      }
      node::RecordReply reply;
      const auto at = values_.find(get->key);
      reply.found = at != values_.end();
      if (reply.found && at->second.size() > get->bytes_max) {
        answers_.emplace_back(id, node::LargeReply{at->second.size()});
        if (has_next) cut_.insert(connection);
        return;
      }
      if (reply.found) reply.record = at->second;
      answers_.emplace_back(id, std::move(reply));
    } else if (const auto* subscribe = std::get_if<node::SubscribeRequest>(&request)) {
      if (subscribe->verb == node::SubscribeRequest::Verb::kClose) return;
      subscribers_.push_back(node::connection_of(id));
      answers_.emplace_back(id, node::SubscribeReply{"+subscribed\r\n", {.channels = 1}});
    } else {
      answers_.emplace_back(id, node::ErrorReply{node::ErrorReply::kError, "not in this test"});
    }
  }

  // Turns the loop until `done`; false when that never happens.
  bool run_until(const std::function<bool()>& done) {
    auto ticks = make_handle(uv_timer_init, &loop_, this);
    uv_timer_start(ticks.get(), [](uv_timer_t*) {}, 1, 1);
    const uint64_t begin = uv_now(&loop_);
    while (!done()) {
      if (answering) {
        for (auto& [id, reply] : std::exchange(answers_, {}))
          server->on_reply(id, std::move(reply), {});
      }
      server->flush();
      uv_run(&loop_, UV_RUN_ONCE);
      if (uv_now(&loop_) - begin > kClientPatienceMs) return false;
    }
    return true;
  }
  void store(const std::string& key, std::string value) { values_[key] = std::move(value); }
  // On the channel "c", to all that have ever subscribed.
  void publish(const std::string& payload) {
    const auto publication = std::make_shared<pb::Publication>();
    publication->set_channel("c");
    publication->set_payload(payload);
    for (const uint32_t id : subscribers_)
      answers_.emplace_back(node::first_request_of(id), node::MessageReply{publication});
  }
  uv_loop_t* loop() { return &loop_; }
  size_t waiting() const { return answers_.size(); }

  bool answering = true;
  size_t requests = 0;  // that have reached the node
  std::function<void()> on_each_command;
  std::unique_ptr<ClientPool> server;
  Address address;

 private:
  uv_loop_t loop_{};
  ReadBuffer buffer_;
  std::map<std::string, std::string> values_;
  std::set<uint32_t> cut_;  // the rest of their chains is returned
  std::vector<uint32_t> subscribers_;
  std::vector<std::pair<node::RequestId, node::Reply>> answers_;
};

class Client {
 public:
  explicit Client(Daemon& daemon) : socket_(make_handle(uv_tcp_init, daemon.loop(), this)) {
    const sockaddr_storage address = to_sockaddr(daemon.address);
    uv_tcp_connect(&connect_, socket_.get(), reinterpret_cast<const sockaddr*>(&address),
                   [](uv_connect_t* request, int status) {
                     REQUIRE(status == 0);
                     auto* client = static_cast<Client*>(request->handle->data);
                     client->connected_ = true;
                     client->read();
                   });
    REQUIRE(daemon.run_until([this] { return connected_; }));
  }

  void read() {
    uv_read_start(
        as_stream(socket_.get()),
        [](uv_handle_t*, size_t, uv_buf_t* out) {
          static char bytes[65536];
          *out = uv_buf_init(bytes, sizeof bytes);
        },
        [](uv_stream_t* stream, ssize_t bytes, const uv_buf_t* buffer) {
          auto* client = static_cast<Client*>(stream->data);
          if (bytes < 0) {
            client->closed = true;
          } else {
            client->received.append(buffer->base, static_cast<size_t>(bytes));
          }
        });
  }
  void stop_reading() { uv_read_stop(as_stream(socket_.get())); }

  // The client's bytes live as long as it does.
  void write(std::string bytes) {
    auto* write = new Write{{}, std::move(bytes)};
    const uv_buf_t all =
        uv_buf_init(write->bytes.data(), static_cast<unsigned>(write->bytes.size()));
    write->request.data = write;
    uv_write(&write->request, as_stream(socket_.get()), &all, 1,
             [](uv_write_t* request, int) { delete static_cast<Write*>(request->data); });
  }
  size_t unsent() const { return uv_stream_get_write_queue_size(as_stream(socket_.get())); }
  void half_close() {
    uv_shutdown(&shutdown_, as_stream(socket_.get()), [](uv_shutdown_t*, int) {});
  }
  // Closes it with a TCP reset.
  void reset() {
    uv_os_fd_t fd = -1;
    uv_fileno(reinterpret_cast<uv_handle_t*>(socket_.get()), &fd);
    const linger at_once{.l_onoff = 1, .l_linger = 0};
    REQUIRE(setsockopt(fd, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once) == 0);
    socket_.reset();
  }

  std::string received;
  bool closed = false;

 private:
  struct Write {
    uv_write_t request;
    std::string bytes;
  };

  bool connected_ = false;
  uv_connect_t connect_{};
  uv_shutdown_t shutdown_{};
  UvHandle<uv_tcp_t> socket_;
};

inline std::string times(int count, const std::string& text) {
  std::string all;
  for (int i = 0; i < count; ++i) all += text;
  return all;
}

inline void run_for(Daemon& daemon, std::chrono::milliseconds time) {
  const auto later = std::chrono::steady_clock::now() + time;
  REQUIRE(daemon.run_until([&] { return std::chrono::steady_clock::now() > later; }));
}

}  // namespace torc::shell
