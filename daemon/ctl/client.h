// Client: one connection of the torc tool to a cluster, over the Redis protocol. It uses the first
// address that answers. If that daemon cannot take requests (UNAVAILABLE: it has done nothing),
// they go on to the next one. If it fails, only questions do: no write that may have happened is
// sent again. One thread, one command at a time.
#pragma once

#include <hiredis/hiredis.h>

#include <chrono>
#include <expected>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/ctl/endpoint.h"
#include "daemon/ctl/tls_stream.h"

namespace torc::ctl {

// How the daemons know this client.
struct Credentials {
  TlsOptions tls;
  std::string user;                  // empty: the default user
  std::string password;              // empty: logs in nowhere
  std::optional<uint32_t> database;  // if one was chosen
  std::string cluster_id{};          // if it is set, a server outside that cluster counts as absent
};

struct FreeReply {
  void operator()(redisReply* reply) const { freeReplyObject(reply); }
};
using Reply = std::unique_ptr<redisReply, FreeReply>;

// A command in the bytes that clients send.
std::string format_command(const std::vector<std::string_view>& arguments);

class Client {
 public:
  // Longer than the cluster's request timeout, so that the cluster's own error arrives first.
  static constexpr int kAnswerTimeoutS = 15;

  // Tries the endpoints in turn. A daemon that accepts the connection but does not answer a PING in
  // time (it may be paused) counts as absent. The error names every endpoint and what is wrong with
  // it.
  static std::expected<Client, std::string> connect(const std::vector<Endpoint>& endpoints,
                                                    const Credentials& credentials);

  // The same for one member, with the credentials of this client; the error begins with the
  // address. It is dialled and verified by the name that it advertises. Where that fails, or it has
  // none, its numeric address is dialled, and verified as a name that the user gave for that
  // address, or else as it is.
  std::expected<Client, std::string> connect_to(const MemberAddress& member) const;
  // The same for one of given().
  std::expected<Client, std::string> connect_to(const Endpoint& endpoint) const;
  // A second connection to this very daemon, also where its name stands for several.
  std::expected<Client, std::string> connect_again() const;
  // Likewise, but it goes on to the other addresses as this one does.
  std::expected<Client, std::string> connect_beside() const;

  const Endpoint& endpoint() const { return endpoint_; }
  const std::vector<Endpoint>& given() const { return given_; }

  // From now on no command goes on to another address.
  void stay() { endpoints_.clear(); }
  const Credentials& credentials() const { return credentials_; }

  // For the commands from now on, also at another address. An error of the server is unchanged.
  std::expected<void, std::string> select(uint32_t database);
  uint32_t database() const { return credentials_.database.value_or(0); }

  // For each answer from now on, instead of kAnswerTimeoutS.
  void wait_up_to(int seconds) const { redisSetTimeout(context_.get(), {seconds, 0}); }

  // Asks for something that does not change the cluster. An error of the cluster is returned
  // unchanged.
  std::expected<Reply, std::string> ask(const std::vector<std::string_view>& arguments);
  std::expected<std::vector<Reply>, std::string> ask_all(
      const std::vector<std::vector<std::string_view>>& commands);
  // Connects to the next daemon that answers, this one last. False: none does.
  bool reconnect();

  // Sends one command and waits for its answer. An error of the cluster is returned unchanged.
  std::expected<Reply, std::string> run(const std::vector<std::string_view>& arguments);
  // Sends many commands at once. Their errors are among the answers, which are in their order.
  // Fails when the connection breaks; what was done then is unknown.
  std::expected<std::vector<Reply>, std::string> run_all(
      const std::vector<std::vector<std::string_view>>& commands);
  // The same on this connection only, for commands that depend on its state.
  std::expected<std::vector<Reply>, std::string> run_here(
      const std::vector<std::vector<std::string_view>>& commands);

  // For a subscriber. The command goes out with the next receive(), which returns the next message
  // or answer, or null if none has begun within `wait`. An error of the cluster is a failure.
  void send(const std::vector<std::string_view>& arguments) { append(arguments); }
  std::expected<Reply, std::string> receive(std::chrono::milliseconds wait);

 private:
  struct Close {
    void operator()(redisContext* context) const { redisFree(context); }
  };
  using Context = std::unique_ptr<redisContext, Close>;

  Client(Context context, Endpoint endpoint, Credentials credentials);
  // `certified`: the host for which its certificate must be.
  static std::expected<Client, std::string> connect_to(const Endpoint& endpoint,
                                                       const std::string& certified,
                                                       const Credentials& credentials);

  // Null when the connection broke, or no answer came in time.
  void append_bytes(const std::string& command);
  Reply exchange(const std::vector<std::string_view>& arguments);
  void append(const std::vector<std::string_view>& arguments);
  bool flush();
  Reply next_reply();
  // Waits for bytes of the next answer. False: none came.
  bool read_more();

  Context context_;
  Endpoint endpoint_;
  std::string certified_;
  std::vector<Endpoint> endpoints_;  // to connect to next, in this order; the last one is in use
  std::vector<Endpoint> given_;      // by the user
  Credentials credentials_;
  std::optional<TlsStream> tls_;  // over the context's socket
};

// The answer of one command, or its error.
std::expected<Reply, std::string> only(std::expected<std::vector<Reply>, std::string> replies);

// The bytes of a string or status answer; of another one, none.
std::string_view text_of(const redisReply& reply);

// The elements of an array; of another answer, none.
inline std::span<redisReply* const> parts_of(const redisReply& reply) {
  return {reply.element, reply.elements};
}

// Returns the first error among the answers, or inside one such as that of EXEC; else null.
const redisReply* first_error(std::span<const Reply> replies);

// Whether this is an error that may be gone a little later. Commands that take long, such as export
// and restore, then try so often, with this delay.
bool is_transient(const redisReply& reply);
constexpr int kTriesMax = 10;
constexpr auto kRetryDelay = std::chrono::seconds(1);

// Client::ask_all(), which outlasts short trouble: an export cannot go on where it has stopped.
std::expected<std::vector<Reply>, std::string> ask_with_retries(
    Client& client, const std::vector<std::vector<std::string_view>>& commands);

}  // namespace torc::ctl
