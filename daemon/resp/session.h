// Session: one client connection without its socket. Bytes go in and typed requests go out to the
// Node; replies come back in any order and leave as bytes in the order of the commands. Commands
// happen in that order, too (pipeline.h). Used from the loop's thread only.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "daemon/resp/action.h"
#include "daemon/resp/backlog.h"
#include "daemon/resp/command_timer.h"
#include "daemon/resp/connection.h"
#include "daemon/resp/invalidations.h"
#include "daemon/resp/parser.h"
#include "daemon/resp/pipeline.h"
#include "daemon/resp/session_env.h"

namespace torc::resp {

class Session {
 public:
  // `counts`, of all sessions together, must outlive it; null: nothing is counted.
  Session(SessionInfo info, SessionLimits limits, SessionEnv& env, Budget& budget,
          CommandCounts* counts = nullptr);
  // A session cannot be copied, since its members refer to each other.
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  // Accepts received bytes. Unless wants_bytes(), they are only kept.
  void on_bytes(std::string_view bytes);
  // Only keeps them, until resume().
  void keep(std::string_view bytes);
  void on_reply(node::RequestId id, node::Reply&& reply, const node::TimeSpent& spent = {});
  void on_login(LoginResult result);

  // No further command begins, whatever was received. Those that have begun go
  // on, and then the session is closing(). An open transaction is dropped. An `error`, which begins
  // with its code, is the answer to the first command that does not begin.
  void stop(std::string_view error = {});
  // The same, and what has begun is answered now, with an error if need be. Later replies are
  // ignored.
  void give_up();

  const Connection& connection() const { return connection_; }
  // Null before AUTH, and where there are no users.
  const UserPtr& user() const { return connection_.user; }
  // The same user with other rights. False: the connection is to be closed, since it has lost
  // rights under which requests wait, for as long as the client likes, or under which it caches.
  bool set_user(UserPtr user);

  // Bytes ready for the socket, in order; the caller takes all of them, once what it took before
  // is sent, and says so. `is_sending`: it still holds these.
  std::string& output() { return pipeline_.output(); }
  void on_output_taken(bool is_sending = false) { pipeline_.on_output_taken(is_sending); }
  // Of what it is sending, the caller holds only so many bytes by now.
  void on_output_freed(size_t held_bytes) { pipeline_.on_output_freed(held_bytes); }
  // While this holds, the next bytes for the socket are not output(), but take_message_slice().
  // When that has emptied output(), the caller says so as above.
  bool has_messages() const { return pipeline_.messages().has_placed(); }
  std::string take_message_slice() { return pipeline_.take_message_slice(); }
  // Of the messages that wait, most of which it shares with other subscribers.
  size_t message_bytes() const { return pipeline_.messages().bytes(); }
  // False while the pipeline or the output is full: stop reading from the socket. When it turns
  // true again (after on_reply, or after output was taken), call resume() to go on with bytes
  // already received.
  bool wants_bytes() const;
  static constexpr size_t kAllCommands = SIZE_MAX;
  void resume(size_t commands_max = kAllCommands);  // at least 1
  // Whether commands were left for the next turn of the loop, so that other clients have theirs:
  // call resume() then.
  bool is_behind() const { return is_behind_; }
  // The bytes that wait are one command, or its beginning: of up to 64 KiB, or with few arguments.
  // Parses it to tell.
  bool has_one_command();
  // Some command has no answer yet.
  bool is_busy() const { return logging_in_ || !pipeline_.empty(); }
  // It ignores all bytes from now on.
  bool has_stopped() const { return stopped() || is_last_command_; }
  // The connection is to be closed once output() has been sent (QUIT, a protocol error, ...).
  bool closing() const { return (stopping_ || pipeline_.is_broken()) && pipeline_.empty(); }
  // The connection is to be closed at once: its output is over the limit.
  bool overflowed() const { return pipeline_.overflowed(); }
  // Gives back memory that only a long pipeline or a large value needed. To be called now and then.
  void trim();
  // Received bytes that have not become commands yet, and the memory held for them.
  size_t input_bytes() const { return buffered_bytes() + backlog_.bytes(); }
  size_t input_capacity() const;
  // Of that memory, what holds the bytes that came while it wanted none (backlog.h).
  size_t backlog_bytes() const { return backlog_.held_bytes(); }
  // Of an argument that has begun to arrive. To take them costs no more than a copy.
  size_t missing_bytes() const;
  // Bytes of running requests, of queued commands, and of answers that wait for earlier ones.
  size_t waiting_bytes() const;
  // All of its memory that depends on the client.
  size_t held_bytes() const;
  // Of that, and of the output that is being sent: how much its permits cover at most.
  size_t permitted_bytes() const { return permit_.bytes() + pipeline_.permitted_answer_bytes(); }
  // Of its permits, those for which others wait.
  size_t contended_bytes() const;
  // The last call, if requests are running.
  Leftovers take_leftovers();

 private:
  void buffer(std::string_view bytes);
  void on_watched(node::RequestId id, const node::Reply& reply);
  // The rights are those of now: they can change while it listens.
  void on_message(const node::MessageReply& message);
  bool stopped() const { return stopping_ || pipeline_.overflowed() || pipeline_.is_broken(); }
  // The Node keeps its prefixes, too, and an index of them.
  size_t tracking_bytes() const;
  size_t buffered_bytes() const { return input_.size() - consumed_; }
  // Bytes have come, and all before them have become commands.
  void note_arrival();
  void renew_masters();
  // A burst keeps its table, so that no command overtakes one that was redirected. But the burst of
  // a busy client may never end.
  void renew_outdated_masters();
  Usage usage();
  void choose_limits();
  // Runs the commands at the beginning of `bytes` while there is room, and for one turn at most;
  // returns how many bytes were used.
  size_t consume(std::string_view bytes, size_t commands_max);
  // Whether the command, of so many bytes so far, may be read on. The permit covers the open
  // transaction, too.
  bool has_permit_for(size_t bytes);
  // What is still queued keeps its part of the permit.
  void pass_permit_on();
  size_t add_commands(std::string_view bytes, size_t commands_max);
  void begin_command(const Arguments& arguments);
  // Continues a command with several keys; returns whether it is complete.
  bool add_parts(const Arguments& arguments);
  void stop_if_last();

  SessionEnv& env_;
  Budget& budget_;
  CommandCounts* const counts_;
  const SessionLimits limits_;
  Parser parser_;
  Connection connection_;
  CommandTimer timer_{connection_};
  Pipeline pipeline_;
  Invalidations invalidations_{connection_, pipeline_};
  bool has_tracked_ = false;  // at any time
  Action action_;
  node::Permit permit_;    // for a large command while it arrives, and for a large transaction
  bool in_parts_ = false;  // action_ has keys left, and its bytes are kept
  std::optional<node::RequestId> step_;  // of action_, whose reply says how it goes on
  bool logging_in_ = false;              // action_ is a login, whose result is to come
  // The keys of a WATCH that are being read; no later command is meanwhile.
  std::map<node::RequestId, std::string> watched_;
  bool waits_for_earlier_ = false;  // the next command does
  bool stopping_ = false;           // nothing is read any more
  bool is_behind_ = false;          // commands are left for the next turn

  bool is_last_command_ = false;  // action_ is; stopping_ follows when it needs no more input
  std::string last_error_;        // follows its answer
  bool has_given_up_ = false;
  bool is_followed_ = false;                     // the next bytes were sent before the last answer
  std::optional<uint64_t> masters_outdated_at_;  // as the age of the connection, in seconds

  std::string input_;    // an incomplete command; empty while commands arrive whole
  size_t consumed_ = 0;  // of input_
  Backlog backlog_;      // behind input_
};

}  // namespace torc::resp
