#include "daemon/ctl/client.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <chrono>
#include <new>
#include <utility>

namespace torc::ctl {
namespace {

constexpr int kConnectTimeoutS = 1;
// Longer than the cluster's request timeout, so that the cluster's own error arrives first.
constexpr int kAnswerTimeoutS = 15;
// From the first bytes of an answer to its last. The largest ones have some ten megabytes.
constexpr std::chrono::seconds kWholeAnswerMax(60);
constexpr int kDefaultPort = 7001;

std::expected<Endpoint, std::string> parse_endpoint(std::string_view text) {
  const auto wrong = [&](std::string_view why) {
    return std::unexpected("bad address '" + std::string(text) + "': " + std::string(why));
  };
  const size_t colon = text.rfind(':');
  const bool has_port = colon != std::string_view::npos && !text.ends_with(']');
  std::string_view host = has_port ? text.substr(0, colon) : text;
  if (host.starts_with('[') && host.ends_with(']')) {
    host = host.substr(1, host.size() - 2);
  } else if (host.find(':') != std::string_view::npos) {
    return wrong("an IPv6 address stands in brackets");
  }
  if (host.empty()) return wrong("the host is missing");
  if (!has_port) return Endpoint{std::string(host), kDefaultPort};
  const std::string_view digits = text.substr(colon + 1);
  int port = 0;
  const auto [end, error] = std::from_chars(digits.begin(), digits.end(), port);
  if (error != std::errc() || end != digits.end() || port < 1 || port > 65535) {
    return wrong("the port must be 1..65535");
  }
  return Endpoint{std::string(host), port};
}

// The daemon has done none of this, and another one may. A part of it is not sent again: commands
// on one key would lose their order.
bool is_unavailable(const std::vector<Reply>& replies) {
  return !replies.empty() && std::ranges::all_of(replies, [](const Reply& reply) {
    return reply->type == REDIS_REPLY_ERROR && text_of(*reply).starts_with("UNAVAILABLE");
  });
}

bool is_from_newcomer(const std::vector<Reply>& replies) {
  const std::string_view words = text_of(*replies.front());
  return words.contains("not yet a member") || words.contains("is starting");
}

std::string failure_of(const redisContext& context, const std::optional<TlsStream>& tls) {
  if (tls && !tls->alert().empty()) return "it refuses this client: " + tls->alert();
  // hiredis reports an answer that does not come in time as EAGAIN.
  if (errno == EAGAIN) return "no answer in time";
  if (context.err == REDIS_ERR_PROTOCOL)
    return "it does not speak the Redis protocol: is this the HTTP port, or another program?";
  return context.err == 0 ? "the connection was closed" : context.errstr;
}

}  // namespace

std::string Endpoint::to_string() const {
  const bool v6 = host.find(':') != std::string::npos;
  return (v6 ? "[" + host + "]" : host) + ":" + std::to_string(port);
}

std::expected<std::vector<Endpoint>, std::string> parse_endpoints(std::string_view list) {
  std::vector<Endpoint> endpoints;
  while (true) {
    const size_t comma = list.find(',');
    auto endpoint = parse_endpoint(list.substr(0, comma));
    if (!endpoint) return std::unexpected(endpoint.error());
    endpoints.push_back(std::move(*endpoint));
    if (comma == std::string_view::npos) return endpoints;
    list.remove_prefix(comma + 1);
  }
}

Client::Client(Context context, Endpoint endpoint, Credentials credentials)
    : context_(std::move(context)),
      endpoint_(std::move(endpoint)),
      credentials_(std::move(credentials)) {}

std::expected<Client, std::string> Client::connect(const std::vector<Endpoint>& endpoints,
                                                   const Credentials& credentials) {
  std::string failures;
  for (size_t i = 0; i < endpoints.size(); ++i) {
    auto client = connect_to(endpoints[i], credentials);
    if (client) {
      client->endpoints_ = endpoints;
      std::ranges::rotate(client->endpoints_, client->endpoints_.begin() + i + 1);
      return client;
    }
    failures += (failures.empty() ? "" : "; ") + client.error();
  }
  return std::unexpected("no daemon answers: " + failures);
}

std::expected<Client, std::string> Client::connect_to(std::string_view address) const {
  if (address.empty()) return std::unexpected("it has moved, and not told its address since");
  const auto endpoints = parse_endpoints(address);
  if (!endpoints) return std::unexpected(endpoints.error());
  return connect_to(endpoints->front(), credentials_);
}

std::expected<Client, std::string> Client::connect_to(const Endpoint& endpoint,
                                                      const Credentials& credentials) {
  const auto failed = [&](std::string_view why) {
    return std::unexpected(endpoint.to_string() + ": " + std::string(why));
  };
  Context context(
      redisConnectWithTimeout(endpoint.host.c_str(), endpoint.port, {kConnectTimeoutS, 0}));
  if (!context || context->err) return failed(context ? context->errstr : "out of memory");
  redisSetTimeout(context.get(), {kConnectTimeoutS, 0});
  Client client(std::move(context), endpoint, credentials);
  if (credentials.tls.on) {
    auto tls = TlsStream::open(client.context_->fd, endpoint.host, credentials.tls);
    if (!tls) return failed(tls.error());
    client.tls_ = *std::move(tls);
  }
  if (!credentials.password.empty()) {
    // The daemon takes its time for a password, and others may wait before this one.
    redisSetTimeout(client.context_.get(), {kAnswerTimeoutS, 0});
    const std::string user = credentials.user.empty() ? "default" : credentials.user;
    const Reply login = client.exchange({"AUTH", user, credentials.password});
    if (!login) return failed(failure_of(*client.context_, client.tls_));
    if (login->type == REDIS_REPLY_ERROR) return failed(text_of(*login));
    redisSetTimeout(client.context_.get(), {kConnectTimeoutS, 0});
  }
  const Reply pong = client.exchange({"PING"});
  if (!pong) return failed(failure_of(*client.context_, client.tls_));
  if (pong->type == REDIS_REPLY_ERROR) return failed(text_of(*pong));
  redisSetTimeout(client.context_.get(), {kAnswerTimeoutS, 0});
  return client;
}

std::string format_command(const std::vector<std::string_view>& arguments) {
  std::vector<const char*> data;
  std::vector<size_t> sizes;
  for (const std::string_view argument : arguments) {
    data.push_back(argument.data());
    sizes.push_back(argument.size());
  }
  char* bytes = nullptr;
  const auto size =
      redisFormatCommandArgv(&bytes, static_cast<int>(data.size()), data.data(), sizes.data());
  if (size < 0) throw std::bad_alloc();
  std::string command(bytes, static_cast<size_t>(size));
  redisFreeCommand(bytes);
  return command;
}

void Client::append(const std::vector<std::string_view>& arguments) {
  const std::string command = format_command(arguments);
  if (tls_) {
    tls_->write(command);  // if it fails, so does reading the answer
    return;
  }
  redisAppendFormattedCommand(context_.get(), command.data(), command.size());
}

Reply Client::exchange(const std::vector<std::string_view>& arguments) {
  append(arguments);
  return next_reply();
}

Reply Client::next_reply() {
  errno = 0;
  for (int all_sent = tls_ ? 1 : 0; all_sent == 0;) {
    if (redisBufferWrite(context_.get(), &all_sent) != REDIS_OK) return nullptr;
  }
  using Clock = std::chrono::steady_clock;
  Clock::time_point ends_at = Clock::time_point::max();
  void* reply = nullptr;
  while (redisGetReplyFromReader(context_.get(), &reply) == REDIS_OK && reply == nullptr) {
    if (Clock::now() > ends_at) {
      errno = EAGAIN;
      break;
    }
    if (!read_more()) break;
    ends_at = std::min(ends_at, Clock::now() + kWholeAnswerMax);
  }
  return Reply(static_cast<redisReply*>(reply));
}

bool Client::read_more() {
  if (!tls_) return redisBufferRead(context_.get()) == REDIS_OK;
  std::array<char, 16 * 1024> bytes;
  const size_t got = tls_->read(bytes.data(), bytes.size());
  return got != 0 && redisReaderFeed(context_->reader, bytes.data(), got) == REDIS_OK;
}

std::expected<std::vector<Reply>, std::string> Client::run_here(
    const std::vector<std::vector<std::string_view>>& commands) {
  for (const auto& arguments : commands) append(arguments);
  std::vector<Reply> replies;
  while (replies.size() < commands.size()) {
    replies.push_back(next_reply());
    if (!replies.back()) {
      return std::unexpected(endpoint_.to_string() + ": " + failure_of(*context_, tls_));
    }
  }
  return replies;
}

std::expected<std::vector<Reply>, std::string> Client::run_all(
    const std::vector<std::vector<std::string_view>>& commands) {
  auto replies = run_here(commands);
  for (size_t i = 1; i < endpoints_.size() && replies && is_unavailable(*replies); ++i) {
    if (!reconnect()) break;
    auto others = run_here(commands);
    // What a member says tells more than that a daemon is none.
    const bool is_less = others && is_unavailable(*others) && !is_from_newcomer(*replies) &&
                         is_from_newcomer(*others);
    if (!is_less) replies = std::move(others);
  }
  return replies;
}

std::expected<std::vector<Reply>, std::string> Client::ask_all(
    const std::vector<std::vector<std::string_view>>& commands) {
  auto replies = run_all(commands);
  for (size_t i = 1; i < endpoints_.size() && !replies && reconnect(); ++i) {
    replies = run_all(commands);
  }
  return replies;
}

bool Client::reconnect() {
  auto next = connect(endpoints_, credentials_);
  if (!next) return false;
  *this = *std::move(next);
  return true;
}

std::expected<Reply, std::string> Client::run(const std::vector<std::string_view>& arguments) {
  return only(run_all({arguments}));
}

std::expected<Reply, std::string> Client::ask(const std::vector<std::string_view>& arguments) {
  return only(ask_all({arguments}));
}

std::expected<Reply, std::string> only(std::expected<std::vector<Reply>, std::string> replies) {
  if (!replies) return std::unexpected(std::move(replies.error()));
  Reply& reply = replies->front();
  if (reply->type == REDIS_REPLY_ERROR) return std::unexpected(std::string(text_of(*reply)));
  return std::move(reply);
}

std::string_view text_of(const redisReply& reply) {
  return reply.str == nullptr ? std::string_view() : std::string_view(reply.str, reply.len);
}

bool is_transient(const redisReply& reply) {
  const std::string_view words = text_of(reply);
  return reply.type == REDIS_REPLY_ERROR &&
         (words.starts_with("TIMEOUT") || words.starts_with("UNAVAILABLE") ||
          words.starts_with("BUSY"));
}

}  // namespace torc::ctl
