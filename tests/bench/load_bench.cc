// load_bench PORTS WORDS CONNECTIONS PIPELINE REQUESTS [AUTHORITY USER PASSWORD]: requests to
// servers of the Redis protocol, PIPELINE of them at once on each connection. The connections take
// the PORTS in turn. 100-byte values, random keys out of 100000. Both lists have commas. REQUESTS
// is a number, or a time like `3s`, or with `routed` the word `each`, for every key once. WORDS:
//
//   set, get, get-one, mix   SET; GET; TORC.GET at level `one`; 95 % GET and 5 % SET
//   multi                    MULTI, the SETs of two keys with one hash tag, and EXEC
//   routed                   each port gets only the keys of which its CLUSTER SLOTS make it the
//                            master, out of 4000 for each master; a GET must find its key
//   hot, skewed              a single key; keys by Zipf's law, with the exponent 0.99 of YCSB
//   wait, waitaof            `WAIT 1` or `WAITAOF 1 1` follows each batch that writes
//
// With AUTHORITY, a file of certificates, the connections use TLS and log in. Each reads a batch of
// replies with one system call, in plain and with TLS, so that little of the time is its own.
// Prints requests per second; the median and the 99th percentile of the time until a batch is
// answered, in milliseconds; and the number of requests that it has sent.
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
#include <deque>
#include <iterator>
#include <memory>
#include <random>
#include <set>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "daemon/shell/tls_channel.h"
#include "placement/compat/redis_slots.h"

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
// So that a daemon holds as many keys in a large cluster as in a small one.
constexpr uint32_t kKeysPerMaster = 4'000;

struct Load {
  std::vector<std::string> ports;
  std::vector<std::string> words;
  size_t connections = 0;
  size_t pipeline = 0;
  size_t requests = 0;              // 0: one of the next two ends the load
  std::chrono::seconds duration{};  // 0: none
  bool takes_each_key = false;
  TlsContext tls = nullptr;  // plain
  std::string login = {};

  bool has(std::string_view word) const { return std::ranges::find(words, word) != words.end(); }
};

// The numbers of the keys in the order of their use. They are drawn beforehand, so that every kind
// of load costs this program the same.
std::vector<uint32_t> drawn_keys(const Load& load) {
  std::vector<double> weights(load.has("hot") ? 1 : kKeys, 1);
  for (size_t i = 0; i < weights.size() && load.has("skewed"); ++i)
    weights[i] = std::pow(static_cast<double>(i + 1), -0.99);
  std::discrete_distribution<uint32_t> distribution(weights.begin(), weights.end());
  std::minstd_rand random;
  std::vector<uint32_t> keys(size_t{10} * kKeys);
  for (uint32_t& key : keys) key = distribution(random);
  return keys;
}

// The same for one master of a cluster: each key of its slots once, in a random order.
std::vector<uint32_t> keys_of_master(int port) {
  const std::unique_ptr<redisContext, Free> context(redisConnect("127.0.0.1", port));
  if (context == nullptr || context->err != 0) fail("cannot connect");
  const std::unique_ptr<void, Free> owner(redisCommand(context.get(), "CLUSTER SLOTS"));
  const auto* ranges = static_cast<const redisReply*>(owner.get());
  if (ranges == nullptr || ranges->type != REDIS_REPLY_ARRAY) fail("CLUSTER SLOTS gave no list");
  std::vector<long long> master_of(torc::placement::compat::kRedisSlots);
  std::set<long long> masters;
  for (size_t i = 0; i < ranges->elements; ++i) {
    redisReply* const* range = ranges->element[i]->element;  // first, last, [host, port, ...]
    const long long master = range[2]->element[1]->integer;
    masters.insert(master);
    for (long long slot = range[0]->integer; slot <= range[1]->integer; ++slot)
      master_of.at(static_cast<size_t>(slot)) = master;
  }
  std::vector<uint32_t> keys;
  for (uint32_t key = 0; key < masters.size() * kKeysPerMaster; ++key) {
    if (master_of[torc::placement::compat::redis_slot(fmt::format("key:{:012}", key))] == port)
      keys.push_back(key);
  }
  if (keys.empty()) fail(fmt::format("the server at port {} is the master of no key", port));
  std::ranges::shuffle(keys, std::minstd_rand());
  return keys;
}

// Makes the batches of a load. It repeats the keys in their order.
class Requests {
 public:
  Requests(const Load& load, std::vector<uint32_t> keys)
      : pipeline_(load.pipeline),
        writes_percent_(load.has("set")   ? 100
                        : load.has("mix") ? 5
                                          : 0),
        reads_one_(load.has("get-one")),
        transacts_(load.has("multi")),
        wait_(load.has("waitaof") ? "WAITAOF 1 1 0\r\n"
              : load.has("wait")  ? "WAIT 1 0\r\n"
                                  : ""),
        keys_(std::move(keys)) {}

  // What answers a batch.
  struct Replies {
    size_t count = 0;
    bool ends_with_wait = false;
  };

  bool has_used_each_key() const { return next_ >= keys_.size(); }

  Replies append_batch(std::string& output) {
    static const std::string value(100, 'v');
    const auto out = std::back_inserter(output);
    bool writes = false;
    for (size_t i = 0; i < pipeline_; ++i) {
      const uint32_t key = keys_[next_++ % keys_.size()];
      if (transacts_) {
        output += "*1\r\n$5\r\nMULTI\r\n";
        for (const char suffix : {'a', 'b'}) {
          fmt::format_to(out, "*3\r\n$3\r\nSET\r\n$19\r\n{{key:{:012}}}{}\r\n$100\r\n{}\r\n", key,
                         suffix, value);
        }
        output += "*1\r\n$4\r\nEXEC\r\n";
        writes = true;
      } else if (random_() % 100 < writes_percent_) {
        fmt::format_to(out, "*3\r\n$3\r\nSET\r\n$16\r\nkey:{:012}\r\n$100\r\n{}\r\n", key, value);
        writes = true;
      } else if (reads_one_) {
        fmt::format_to(out, "TORC.GET key:{:012} LEVEL one\r\n", key);
      } else {
        fmt::format_to(out, "*2\r\n$3\r\nGET\r\n$16\r\nkey:{:012}\r\n", key);
      }
    }
    const size_t count = pipeline_ * (transacts_ ? 4 : 1);
    if (!writes || wait_.empty()) return {count, false};
    output += wait_;
    return {count + 1, true};
  }

 private:
  const size_t pipeline_;
  const uint32_t writes_percent_;
  const bool reads_one_;
  const bool transacts_;
  const std::string_view wait_;
  const std::vector<uint32_t> keys_;
  std::minstd_rand random_;
  size_t next_ = 0;
};

// Whether a reply to WAIT or WAITAOF counts no replica.
bool lacks_replica(const redisReply& reply) {
  if (reply.type == REDIS_REPLY_ARRAY) return reply.elements != 2 || reply.element[1]->integer < 1;
  return reply.type == REDIS_REPLY_INTEGER && reply.integer < 1;
}

class Connection {
 public:
  Connection(const Load& load, int port, Requests& requests)
      : context_(redisConnect("127.0.0.1", port)),
        requests_(&requests),
        needs_values_(load.has("routed")) {
    if (context_ == nullptr || context_->err != 0) fail("cannot connect");
    if (!load.tls) return;
    tls_ = std::make_unique<TlsChannel>(load.tls, TlsChannel::Side::kClient);
    output_ = load.login;
    send({.count = 1});
    while (!take_replies()) continue;
  }

  int socket() const { return context_->fd; }
  Clock::time_point sent() const { return sent_; }

  void send_batch() { send(requests_->append_batch(output_)); }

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
    while (awaited_.count > 0) {
      void* taken = nullptr;
      if (redisReaderGetReply(reader, &taken) != REDIS_OK) fail(reader->errstr);
      if (taken == nullptr) return false;
      const std::unique_ptr<void, Free> owner(taken);
      const auto* reply = static_cast<const redisReply*>(taken);
      if (reply->type == REDIS_REPLY_ERROR) fail(reply->str);
      if (reply->type == REDIS_REPLY_NIL && needs_values_) fail("a key is missing");
      if (--awaited_.count == 0 && awaited_.ends_with_wait && lacks_replica(*reply))
        fail("no replica has it");
    }
    return true;
  }

 private:
  void send(Requests::Replies replies) {
    awaited_ = replies;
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
  Requests* requests_;
  bool needs_values_;
  std::unique_ptr<TlsChannel> tls_;
  std::string output_;
  std::string decrypted_;
  Requests::Replies awaited_;
  Clock::time_point sent_;
};

// Milliseconds of each batch. All connections send until the end: without further writes, WAITAOF
// waits up to a second for a replica's next report.
std::vector<double> run(const Load& load, const std::deque<Requests>& requests,
                        std::vector<Connection>& connections) {
  const auto end = Clock::now() + load.duration;
  std::vector<pollfd> polled;
  for (Connection& connection : connections) {
    polled.push_back({connection.socket(), POLLIN, 0});
    connection.send_batch();
  }
  std::vector<double> ms;
  const auto is_done = [&] {
    if (load.takes_each_key) return std::ranges::all_of(requests, &Requests::has_used_each_key);
    return load.requests > 0 ? ms.size() >= load.requests / load.pipeline : Clock::now() >= end;
  };
  while (ms.empty() || !is_done()) {
    if (::poll(polled.data(), polled.size(), 10'000) <= 0) fail("no answer within 10 s");
    for (size_t i = 0; i < connections.size(); ++i) {
      if (polled[i].revents == 0 || !connections[i].take_replies()) continue;
      ms.push_back(
          std::chrono::duration<double, std::milli>(Clock::now() - connections[i].sent()).count());
      connections[i].send_batch();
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
            .pipeline = std::strtoull(arguments[3], nullptr, 10)};
    const std::string_view amount = arguments[4];
    if (amount.ends_with('s')) {
      load.duration = std::chrono::seconds(std::atoi(arguments[4]));
    } else {
      load.requests = std::strtoull(arguments[4], nullptr, 10);
    }
    load.takes_each_key = amount == "each" && load.has("routed");
  }
  const bool is_known = load.has("set") || load.has("get") || load.has("get-one") ||
                        load.has("mix") || load.has("multi");
  const bool has_end = load.takes_each_key || load.duration.count() > 0 ||
                       load.requests >= load.connections * load.pipeline;
  if (!is_known || !has_end || load.ports.empty() || load.connections < load.ports.size() ||
      load.pipeline == 0) {
    fmt::print(stderr,
               "load_bench PORTS WORDS CONNECTIONS PIPELINE REQUESTS [AUTHORITY USER "
               "PASSWORD]\n");
    return 2;
  }
  if (arguments.size() == 8) {
    load.tls = context_with(arguments[5]);
    load.login = fmt::format("AUTH {} {}\r\n", arguments[6], arguments[7]);
  }
  std::deque<Requests> requests;  // one for each port, or one for all
  if (load.has("routed")) {
    for (const std::string& port : load.ports)
      requests.emplace_back(load, keys_of_master(std::atoi(port.c_str())));
  } else {
    requests.emplace_back(load, drawn_keys(load));
  }
  std::vector<Connection> connections;
  for (size_t i = 0; i < load.connections; ++i) {
    connections.emplace_back(load, std::atoi(load.ports[i % load.ports.size()].c_str()),
                             requests[i % requests.size()]);
  }

  const auto start = Clock::now();
  std::vector<double> ms = run(load, requests, connections);
  const double seconds = std::chrono::duration<double>(Clock::now() - start).count();
  // The last batches are answered too, so that the servers have done the work of all requests.
  for (Connection& connection : connections) {
    while (load.has("routed") && !connection.take_replies()) continue;
  }
  std::ranges::sort(ms);
  fmt::print("{:.0f} {:.3f} {:.3f} {}\n", static_cast<double>(ms.size() * load.pipeline) / seconds,
             at(ms, 0.5), at(ms, 0.99), (ms.size() + connections.size()) * load.pipeline);
  return 0;
}
