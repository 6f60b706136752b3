#include "daemon/ctl/client.h"

#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <thread>
#include <utility>

namespace torc::ctl {
namespace {

// A busy daemon can be held up for a second or two, and a lost SYN is sent again after one.
constexpr int kConnectTimeoutS = 3;
// From the first bytes of an answer to its last. The largest ones have some ten megabytes.
constexpr std::chrono::seconds kWholeAnswerMax(60);
// Commands that are sent together: a daemon's batch. One more is under way while it runs that, and
// no further one, since a daemon stops reading when its answers are not read.
constexpr size_t kSentAtOnce = 1024;

void add_command(const std::vector<std::string_view>& arguments, std::string& bytes) {
  const auto add_line = [&bytes](char mark, size_t number) {
    bytes.append(1, mark).append(std::to_string(number)).append("\r\n");
  };
  add_line('*', arguments.size());
  for (const std::string_view argument : arguments) {
    add_line('$', argument.size());
    bytes.append(argument).append("\r\n");
  }
}

// The numeric addresses of a host; none if it does not resolve.
std::vector<std::string> addresses_of(const std::string& host) {
  addrinfo* found = nullptr;
  if (::getaddrinfo(host.c_str(), nullptr, nullptr, &found) != 0) return {};
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owned(found, ::freeaddrinfo);
  std::vector<std::string> addresses;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    std::array<char, NI_MAXHOST> text{};
    if (::getnameinfo(one->ai_addr, one->ai_addrlen, text.data(), text.size(), nullptr, 0,
                      NI_NUMERICHOST) == 0) {
      addresses.emplace_back(text.data());
    }
  }
  return addresses;
}

// The daemon has done none of this, and another one may. A part of it is not sent again: commands
// on one key would lose their order. Of a transaction only the answer to EXEC tells.
bool is_unavailable(const std::vector<std::vector<std::string_view>>& commands,
                    const std::vector<Reply>& replies) {
  bool is_queued = false;
  for (size_t i = 0; i < replies.size(); ++i) {
    const bool is_error = replies[i]->type == REDIS_REPLY_ERROR;
    if (commands[i].front() == "MULTI") is_queued = !is_error;
    if (commands[i].front() == "EXEC") is_queued = false;
    if (!is_queued && !(is_error && text_of(*replies[i]).starts_with("UNAVAILABLE"))) return false;
  }
  return !replies.empty() && !is_queued;
}

bool is_from_newcomer(const std::vector<Reply>& replies) {
  const std::string_view words = text_of(*replies.back());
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

Client::Client(Context context, Endpoint endpoint, Credentials credentials)
    : context_(std::move(context)),
      endpoint_(std::move(endpoint)),
      credentials_(std::move(credentials)) {}

std::expected<Client, std::string> Client::connect(const std::vector<Endpoint>& endpoints,
                                                   const Credentials& credentials) {
  std::string failures;
  for (size_t i = 0; i < endpoints.size(); ++i) {
    auto client = connect_to(endpoints[i], endpoints[i].host, credentials);
    if (client) {
      client->given_ = endpoints;
      client->endpoints_ = endpoints;
      std::ranges::rotate(client->endpoints_, client->endpoints_.begin() + i + 1);
      return client;
    }
    failures += (failures.empty() ? "" : "; ") + client.error();
  }
  return std::unexpected("cannot connect: " + failures);
}

std::expected<Client, std::string> Client::connect_to(const MemberAddress& member) const {
  if (member.numeric.empty())
    return std::unexpected("it has moved, and not told its address since");
  const auto numeric = parse_endpoint(member.numeric);
  if (!numeric) return std::unexpected(numeric.error());
  std::optional<Client> client;
  std::string failures;
  const auto reaches = [&](const std::string& dialled, const std::string& certified) {
    auto tried = connect_to({dialled, numeric->port}, certified, credentials_);
    if (tried) {
      client = *std::move(tried);
      client->given_ = given_;
    } else if (!failures.contains(tried.error())) {
      failures += (failures.empty() ? "" : "; ") + tried.error();
    }
    return client.has_value();
  };
  // One name may stand for several members, so it is not dialled again.
  const auto reaches_as = [&](const Endpoint& given) {
    return credentials_.tls.on && given.host != numeric->host &&
           std::ranges::count(addresses_of(given.host), numeric->host) > 0 &&
           reaches(numeric->host, given.host);
  };
  if ((!member.host.empty() && reaches(member.host, member.host)) ||
      std::ranges::any_of(given_, reaches_as) || reaches(numeric->host, numeric->host)) {
    return *std::move(client);
  }
  return std::unexpected(failures);
}

std::expected<Client, std::string> Client::connect_to(const Endpoint& endpoint) const {
  auto client = connect_to(endpoint, endpoint.host, credentials_);
  if (client) client->given_ = given_;
  return client;
}

std::expected<Client, std::string> Client::connect_again() const {
  sockaddr_storage peer{};
  auto* const address = reinterpret_cast<sockaddr*>(&peer);
  socklen_t size = sizeof peer;
  std::array<char, NI_MAXHOST> host{};
  if (::getpeername(context_->fd, address, &size) != 0 ||
      ::getnameinfo(address, size, host.data(), host.size(), nullptr, 0, NI_NUMERICHOST) != 0) {
    return std::unexpected(endpoint_.to_string() + ": the connection was closed");
  }
  return connect_to({host.data(), endpoint_.port}, certified_, credentials_);
}

std::expected<Client, std::string> Client::connect_beside() const {
  auto client = connect_again();
  if (!client) return client;
  client->endpoint_ = endpoint_;
  client->endpoints_ = endpoints_;
  client->given_ = given_;
  return client;
}

std::expected<Client, std::string> Client::connect_to(const Endpoint& endpoint,
                                                      const std::string& certified,
                                                      const Credentials& credentials) {
  const auto failed = [&](std::string_view why) {
    return std::unexpected(endpoint.to_string() + ": " + std::string(why));
  };
  Context context(
      redisConnectWithTimeout(endpoint.host.c_str(), endpoint.port, {kConnectTimeoutS, 0}));
  if (!context || context->err) return failed(context ? context->errstr : "out of memory");
  redisSetTimeout(context.get(), {kConnectTimeoutS, 0});
  // A command that the tool runs must not inherit a connection that has logged in.
  ::fcntl(context->fd, F_SETFD, FD_CLOEXEC);
  Client client(std::move(context), endpoint, credentials);
  client.certified_ = certified;
  if (credentials.tls.on) {
    auto tls = TlsStream::open(client.context_->fd, certified, credentials.tls);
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
  // The Redis protocol skips an empty line. An HTTP server waits for one before it answers.
  // After TORC.CONSISTENCY a daemon answers UNAVAILABLE, key by key, and keeps the connection.
  client.append_bytes(format_command({"PING"}) + "\r\n" + format_command({"TORC.CONSISTENCY"}));
  const Reply pong = client.next_reply();
  if (!pong && client.context_->err == REDIS_ERR_EOF)
    return failed("it closes the connection at once: is this the HTTP port, or a port for TLS?");
  if (!pong) return failed(failure_of(*client.context_, client.tls_));
  if (pong->type == REDIS_REPLY_ERROR) return failed(text_of(*pong));
  if (!client.next_reply()) return failed(failure_of(*client.context_, client.tls_));
  redisSetTimeout(client.context_.get(), {kAnswerTimeoutS, 0});
  if (!credentials.cluster_id.empty()) {
    const Reply info = client.exchange({"INFO", "cluster"});
    if (!info) return failed(failure_of(*client.context_, client.tls_));
    if (!text_of(*info).contains("torc_cluster_id:" + credentials.cluster_id))
      return failed("it is no member of the cluster " + credentials.cluster_id);
  }
  if (credentials.database.value_or(0) != 0) {
    const std::string number = std::to_string(*credentials.database);
    const Reply chosen = client.exchange({"SELECT", number});
    if (!chosen) return failed(failure_of(*client.context_, client.tls_));
    if (chosen->type == REDIS_REPLY_ERROR) {
      return failed("database " + number + ": " + std::string(text_of(*chosen)));
    }
  }
  return client;
}

std::string format_command(const std::vector<std::string_view>& arguments) {
  std::string command;
  add_command(arguments, command);
  return command;
}

void Client::append(const std::vector<std::string_view>& arguments) {
  append_bytes(format_command(arguments));
}

void Client::append_bytes(const std::string& command) {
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

bool Client::flush() {
  errno = 0;
  for (int all_sent = tls_ ? 1 : 0; all_sent == 0;) {
    if (redisBufferWrite(context_.get(), &all_sent) != REDIS_OK) return false;
  }
  return true;
}

std::expected<Reply, std::string> Client::receive(std::chrono::milliseconds wait) {
  void* buffered = nullptr;
  if (!flush() || redisGetReplyFromReader(context_.get(), &buffered) != REDIS_OK)
    return std::unexpected(failure_of(*context_, tls_));
  Reply reply(static_cast<redisReply*>(buffered));
  if (!reply) {
    // TLS holds nothing back: read_more() takes a whole record.
    pollfd socket{.fd = context_->fd, .events = POLLIN, .revents = 0};
    if (::poll(&socket, 1, static_cast<int>(wait.count())) <= 0) return nullptr;
    reply = next_reply();
  }
  if (!reply) return std::unexpected(failure_of(*context_, tls_));
  if (reply->type == REDIS_REPLY_ERROR) return std::unexpected(std::string(text_of(*reply)));
  return reply;
}

Reply Client::next_reply() {
  if (!flush()) return nullptr;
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
  std::vector<Reply> replies;
  for (size_t sent = 0; replies.size() < commands.size();) {
    if (sent < commands.size() && sent <= replies.size() + kSentAtOnce) {
      std::string bytes;
      const size_t end = std::min(sent + kSentAtOnce, commands.size());
      while (sent < end) add_command(commands[sent++], bytes);
      append_bytes(bytes);
    }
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
  for (size_t i = 1; i < endpoints_.size() && replies && is_unavailable(commands, *replies); ++i) {
    // They take as long there: to rename a large key, for one, takes minutes.
    timeval patience{kAnswerTimeoutS, 0};
    socklen_t size = sizeof patience;
    ::getsockopt(context_->fd, SOL_SOCKET, SO_RCVTIMEO, &patience, &size);
    if (!reconnect()) break;
    redisSetTimeout(context_.get(), patience);
    auto others = run_here(commands);
    // What a member says tells more than that a daemon is none.
    const bool is_less = others && is_unavailable(commands, *others) &&
                         !is_from_newcomer(*replies) && is_from_newcomer(*others);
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

std::expected<void, std::string> Client::select(uint32_t database) {
  if (database == this->database()) return {};
  const auto chosen = ask({"SELECT", std::to_string(database)});
  if (!chosen) return std::unexpected(chosen.error());
  credentials_.database = database;
  return {};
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

const redisReply* first_error(std::span<const Reply> replies) {
  for (const Reply& reply : replies) {
    if (reply->type == REDIS_REPLY_ERROR) return reply.get();
    for (const redisReply* const part : parts_of(*reply)) {
      if (part->type == REDIS_REPLY_ERROR) return part;
    }
  }
  return nullptr;
}

bool is_transient(const redisReply& reply) {
  const std::string_view words = text_of(reply);
  return reply.type == REDIS_REPLY_ERROR &&
         (words.starts_with("TIMEOUT") || words.starts_with("UNAVAILABLE") ||
          words.starts_with("BUSY"));
}

std::expected<std::vector<Reply>, std::string> ask_with_retries(
    Client& client, const std::vector<std::vector<std::string_view>>& commands) {
  for (int tries = 1;; ++tries) {
    auto replies = client.ask_all(commands);
    const auto may_pass = [](const Reply& reply) { return is_transient(*reply); };
    if (!replies || tries == kTriesMax || std::ranges::none_of(*replies, may_pass)) return replies;
    std::this_thread::sleep_for(kRetryDelay);
  }
}

}  // namespace torc::ctl
