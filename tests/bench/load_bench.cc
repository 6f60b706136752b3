// load_bench PORTS WORDS CONNECTIONS PIPELINE REQUESTS [AUTHORITY USER PASSWORD]: requests to
// servers of the Redis protocol, PIPELINE of them at once on each connection. The connections take
// the PORTS in turn. 100-byte values, random keys out of 100000. Both lists have commas. WORDS:
//
//   set, get, get-one, mix   SET; GET; TORC.GET at level `one`; 95 % GET and 5 % SET
//   hot, skewed              a single key; keys by Zipf's law, with the exponent 0.99 of YCSB
//   wait, waitaof            `WAIT 1` or `WAITAOF 1 1` follows each batch that writes
//
// With AUTHORITY, a file of certificates, the connections use TLS and log in. Each reads a batch of
// replies with one system call, in plain and with TLS, so that little of the time is its own.
// Prints requests per second, and the median and the 99th percentile of the time until a batch is
// answered, in milliseconds.
#include <fmt/format.h>
#include <hiredis/hiredis.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <iterator>
#include <memory>
#include <random>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "daemon/shell/tls_channel.h"

namespace {

using Clock = std::chrono::steady_clock;
using torc::shell::TlsChannel;
using torc::shell::TlsContext;

[[noreturn]] void fail(std::string_view words) {
  fmt::print(stderr, "load_bench: {}\n", words);
  std::exit(1);
}

struct Free {
  void operator()(redisContext* context) const { redisFree(context); }
  void operator()(void* reply) const { freeReplyObject(reply); }
};

constexpr uint32_t kKeys = 100'000;

struct Load {
  std::vector<std::string> ports;
  std::vector<std::string> words;
  size_t connections = 0;
  size_t pipeline = 0;
  size_t requests = 0;
  TlsContext tls = nullptr;  // plain
  std::string login = {};

  bool has(std::string_view word) const { return std::ranges::find(words, word) != words.end(); }
};

// Makes the batches of a load.
class Requests {
 public:
  explicit Requests(const Load& load)
      : pipeline_(load.pipeline),
        writes_percent_(load.has("set")   ? 100
                        : load.has("mix") ? 5
                                          : 0),
        reads_one_(load.has("get-one")),
        wait_(load.has("waitaof") ? "WAITAOF 1 1 0\r\n"
              : load.has("wait")  ? "WAIT 1 0\r\n"
                                  : "") {
    std::vector<double> weights(load.has("hot") ? 1 : kKeys, 1);
    for (size_t i = 0; i < weights.size() && load.has("skewed"); ++i)
      weights[i] = std::pow(static_cast<double>(i + 1), -0.99);
    // Drawn beforehand, so that every kind of load costs this program the same.
    std::discrete_distribution<uint32_t> distribution(weights.begin(), weights.end());
    for (uint32_t& key : keys_) key = distribution(random_);
  }

  // Returns the number of replies, which is one more with a wait.
  size_t append_batch(std::string& output) {
    static const std::string value(100, 'v');
    const auto out = std::back_inserter(output);
    bool writes = false;
    for (size_t i = 0; i < pipeline_; ++i) {
      const uint32_t key = keys_[next_++ % keys_.size()];
      if (random_() % 100 < writes_percent_) {
        fmt::format_to(out, "*3\r\n$3\r\nSET\r\n$16\r\nkey:{:012}\r\n$100\r\n{}\r\n", key, value);
        writes = true;
      } else if (reads_one_) {
        fmt::format_to(out, "TORC.GET key:{:012} LEVEL one\r\n", key);
      } else {
        fmt::format_to(out, "*2\r\n$3\r\nGET\r\n$16\r\nkey:{:012}\r\n", key);
      }
    }
    if (!writes || wait_.empty()) return pipeline_;
    output += wait_;
    return pipeline_ + 1;
  }

 private:
  const size_t pipeline_;
  const uint32_t writes_percent_;
  const bool reads_one_;
  const std::string_view wait_;
  std::minstd_rand random_;
  std::vector<uint32_t> keys_ = std::vector<uint32_t>(size_t{10} * kKeys);
  size_t next_ = 0;
};

// Whether a reply to WAIT or WAITAOF counts a replica. Other replies are neither numbers nor lists.
bool lacks_replica(const redisReply& reply) {
  if (reply.type == REDIS_REPLY_ARRAY) return reply.elements != 2 || reply.element[1]->integer < 1;
  return reply.type == REDIS_REPLY_INTEGER && reply.integer < 1;
}

class Connection {
 public:
  Connection(const Load& load, int port) : context_(redisConnect("127.0.0.1", port)) {
    if (context_ == nullptr || context_->err != 0) fail("cannot connect");
    if (!load.tls) return;
    tls_ = std::make_unique<TlsChannel>(load.tls, TlsChannel::Side::kClient);
    output_ = load.login;
    send(1);
    while (!take_replies()) continue;
  }

  int socket() const { return context_->fd; }
  Clock::time_point sent() const { return sent_; }

  void send_batch(Requests& requests) { send(requests.append_batch(output_)); }

  // What has arrived. True: the whole batch is answered.
  bool take_replies() {
    static std::array<char, 64 * 1024> buffer;
    const ssize_t bytes = ::recv(socket(), buffer.data(), buffer.size(), 0);
    if (bytes <= 0) fail(bytes == 0 ? "the server closed the connection" : std::strerror(errno));
    std::string_view received(buffer.data(), static_cast<size_t>(bytes));
    if (tls_) {
      decrypted_.clear();
      if (!tls_->receive(received, decrypted_)) fail(tls_->error());
      received = decrypted_;
      write(tls_->output());  // the rest of the handshake, and what waited for it
    }
    redisReader* reader = context_->reader;
    redisReaderFeed(reader, received.data(), received.size());
    while (replies_left_ > 0) {
      void* taken = nullptr;
      if (redisReaderGetReply(reader, &taken) != REDIS_OK) fail(reader->errstr);
      if (taken == nullptr) return false;
      const std::unique_ptr<void, Free> owner(taken);
      const auto* reply = static_cast<const redisReply*>(taken);
      if (reply->type == REDIS_REPLY_ERROR) fail(reply->str);
      if (--replies_left_ == 0 && lacks_replica(*reply)) fail("no replica has it");
    }
    return true;
  }

 private:
  void send(size_t replies) {
    replies_left_ = replies;
    sent_ = Clock::now();
    if (tls_) tls_->send(output_);
    write(tls_ ? tls_->output() : output_);
  }

  void write(std::string& bytes) {
    for (size_t written = 0; written < bytes.size();) {
      const ssize_t taken = ::send(socket(), bytes.data() + written, bytes.size() - written, 0);
      if (taken < 0) fail(std::strerror(errno));
      written += static_cast<size_t>(taken);
    }
    bytes.clear();
  }

  std::unique_ptr<redisContext, Free> context_;
  std::unique_ptr<TlsChannel> tls_;
  std::string output_;
  std::string decrypted_;
  size_t replies_left_ = 0;
  Clock::time_point sent_;
};

// Milliseconds of each batch. All connections send until the end: without further writes, WAITAOF
// waits up to a second for a replica's next report.
std::vector<double> run(const Load& load, Requests& requests,
                        std::vector<Connection>& connections) {
  std::vector<pollfd> polled;
  for (Connection& connection : connections) {
    polled.push_back({connection.socket(), POLLIN, 0});
    connection.send_batch(requests);
  }
  std::vector<double> ms;
  while (ms.size() < load.requests / load.pipeline) {
    if (::poll(polled.data(), polled.size(), 10'000) <= 0) fail("no answer within 10 s");
    for (size_t i = 0; i < connections.size(); ++i) {
      if (polled[i].revents == 0 || !connections[i].take_replies()) continue;
      ms.push_back(
          std::chrono::duration<double, std::milli>(Clock::now() - connections[i].sent()).count());
      connections[i].send_batch(requests);
    }
  }
  return ms;
}

TlsContext context_with(const char* authority) {
  TlsContext context(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
  if (SSL_CTX_load_verify_file(context.get(), authority) != 1) fail("cannot read the authority");
  return context;
}

std::vector<std::string> split(const std::string& list) {
  std::vector<std::string> items;
  std::istringstream stream(list);
  for (std::string item; std::getline(stream, item, ',');) items.push_back(item);
  return items;
}

double at(const std::vector<double>& sorted, double share) {
  return sorted[static_cast<size_t>(share * static_cast<double>(sorted.size() - 1))];
}

}  // namespace

int main(int argc, char** argv) {
  const std::vector<const char*> arguments(argv + 1, argv + argc);
  Load load;
  if (arguments.size() == 5 || arguments.size() == 8) {
    load = {.ports = split(arguments[0]),
            .words = split(arguments[1]),
            .connections = std::strtoull(arguments[2], nullptr, 10),
            .pipeline = std::strtoull(arguments[3], nullptr, 10),
            .requests = std::strtoull(arguments[4], nullptr, 10)};
  }
  const bool is_known =
      load.has("set") || load.has("get") || load.has("get-one") || load.has("mix");
  if (!is_known || load.ports.empty() || load.connections == 0 || load.pipeline == 0 ||
      load.requests < load.connections * load.pipeline) {
    fmt::print(stderr,
               "load_bench PORTS WORDS CONNECTIONS PIPELINE REQUESTS [AUTHORITY USER "
               "PASSWORD]\n");
    return 2;
  }
  if (arguments.size() == 8) {
    load.tls = context_with(arguments[5]);
    load.login = fmt::format("AUTH {} {}\r\n", arguments[6], arguments[7]);
  }
  std::vector<Connection> connections;
  for (size_t i = 0; i < load.connections; ++i)
    connections.emplace_back(load, std::atoi(load.ports[i % load.ports.size()].c_str()));
  Requests requests(load);

  const auto start = Clock::now();
  std::vector<double> ms = run(load, requests, connections);
  const double seconds = std::chrono::duration<double>(Clock::now() - start).count();
  std::ranges::sort(ms);
  fmt::print("{:.0f} {:.3f} {:.3f}\n", static_cast<double>(ms.size() * load.pipeline) / seconds,
             at(ms, 0.5), at(ms, 0.99));
  return 0;
}
