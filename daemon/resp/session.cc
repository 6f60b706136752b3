#include "daemon/resp/session.h"

#include <algorithm>
#include <utility>

#include "daemon/node/base/interface/node_config.h"
#include "daemon/resp/audit.h"
#include "daemon/resp/commands.h"
#include "daemon/resp/commands/handlers.h"

namespace torc::resp {
namespace {

// Empty buffers larger than this are released.
constexpr size_t kBufferBytesKept = 256 * 1024;
// Beyond this the input grows by a quarter: twice the largest command can be all the memory that
// clients have.
constexpr size_t kDoublingBytesMax = 16 << 20;
// After so many bytes of commands and their answers other clients have their turn.
constexpr size_t kTurnBytes = 64 * 1024;
// A connection that is never idle goes by a table of masters for so long after it is outdated.
constexpr uint64_t kOutdatedMastersSeconds = 2;
constexpr size_t kFewArguments = 16;  // more than any command on one key has

void release_if_large(std::string& buffer) {
  if (buffer.capacity() > kBufferBytesKept) std::string().swap(buffer);
}

// Whether the command begins only when all before it are answered. These are then all of one user,
// whose rights set_user() checks; and SLOWLOG shows them.
bool waits_for_earlier(const Arguments& arguments, const Connection& connection) {
  if (arguments.size() == 0) return false;
  if (equals_word(arguments[0], "SLOWLOG") || equals_word(arguments[0], "COMMANDLOG")) return true;
  const Command* const command = connection.user ? find_command(arguments[0]) : nullptr;
  return command != nullptr && command->needs_no_user();
}

CommandTimer::Timing timing_of(const Action& action, const Connection& connection) {
  const bool blocks = action.kind == Action::Kind::kRequest &&
                      node::is_one_of<node::BlockingRequest>(action.request);
  // A login has a password, and what is refused may have one, like ACL SETUSER.
  const bool is_secret = is_error(action) || commands()[action.command - 1].needs_no_user();
  return {.is_timed = !blocks && !connection.transaction.is_open,
          .is_secret = is_secret,
          .is_local = action.kind == Action::Kind::kAnswer};
}

// What confirms a subscription is a message, and so it is sent like these.
bool is_silent(const Action& action, const Connection& connection) {
  return connection.replies != Replies::kOn &&
         (action.command == 0 || is_error(action) ||
          commands()[action.command - 1].handler != handlers::subscribe);
}

// Such a client may go on at a lower level, or with other keys; or it listens to the Sentinel.
bool expects_refusals(const Action& action, const Connection& connection) {
  if (connection.has_used_levels) return true;
  return action.kind == Action::Kind::kRequest &&
         (commands()[action.command - 1].name.starts_with("TORC.") ||
          node::is_one_of<node::SentinelRequest>(action.request));
}

// An assignment would leave its strings their memory.
template <typename Value>
void release(Value& value) {
  const Value old = std::exchange(value, {});
}

}  // namespace

Session::Session(SessionInfo info, SessionLimits limits, SessionEnv& env, Budget& budget,
                 CommandCounts* counts)
    : env_(env),
      budget_(budget),
      counts_(counts),
      limits_(limits),
      parser_(limits),
      pipeline_(info.id, limits, env, budget, counts, timer_) {
  connection_.info = std::move(info);
  connection_.usage = [this] { return usage(); };
  choose_limits();
}

void Session::on_bytes(std::string_view bytes) {
  if (stopped()) return;
  if (input_.empty() && backlog_.empty()) {
    note_arrival();
    // The usual case: whole commands, parsed where the socket put them.
    const size_t used = consume(bytes, kAllCommands);
    input_.append(bytes.substr(used));
    return;
  }
  keep(bytes);
  resume(kAllCommands);
}

void Session::keep(std::string_view bytes) {
  if (stopped()) return;
  if (input_bytes() == 0) note_arrival();
  const bool has_enough = buffered_bytes() >= kTurnBytes && (is_behind_ || !wants_bytes());
  has_enough || !backlog_.empty() ? backlog_.append(bytes) : buffer(bytes);
}

void Session::buffer(std::string_view bytes) {
  // What was consumed is at least as much as is moved, so all moves together stay linear.
  if (consumed_ > input_.size() - consumed_) {
    input_.erase(0, consumed_);
    consumed_ = 0;
  }
  if (missing_bytes() > bytes.size() && permit_.bytes() >= parser_.declared_end()) {
    input_.reserve(consumed_ + parser_.declared_end() + kTurnBytes);  // a large value, in one go
  } else if (input_.size() + bytes.size() > std::max(input_.capacity(), kDoublingBytesMax)) {
    std::string larger;
    larger.reserve((buffered_bytes() + bytes.size()) / 4 * 5);
    input_.swap(larger.append(input_, std::exchange(consumed_, 0)));
  }
  input_.append(bytes);
}

void Session::resume(size_t commands_max) {
  consumed_ += consume(std::string_view(input_).substr(consumed_), commands_max);
  const bool needs_more = !is_behind_ || buffered_bytes() < kTurnBytes;
  if (!backlog_.empty() && needs_more && wants_bytes()) {
    buffer(backlog_.take_chunk());
    is_behind_ = true;
  }
  if (consumed_ < input_.size()) return;
  input_.clear();
  consumed_ = 0;
  release_if_large(input_);
}

void Session::on_reply(node::RequestId id, node::Reply&& reply, const node::TimeSpent& spent) {
  if (has_given_up_ || pipeline_.overflowed()) return;
  if (const auto* const message = std::get_if<node::MessageReply>(&reply))
    return on_message(*message);
  timer_.on_reply(spent);
  if (const auto* const subscribed = std::get_if<node::SubscribeReply>(&reply))
    connection_.subscriptions = subscribed->subscriptions;
  if (step_ == id && node::is_final(reply)) {
    step_.reset();
    if (action_.multi_key.retries_after(reply)) return pipeline_.skip(id);
    if (counts_ != nullptr) action_.multi_key.count_reads(reply, (*counts_)[action_.command]);
  }
  if (!watched_.empty() && node::is_final(reply)) on_watched(id, reply);
  const bool may_be_cached = has_tracked_ && node::is_final(reply);
  pipeline_.on_reply(id, std::move(reply));
  if (may_be_cached) invalidations_.on_reply(id);
  if (pipeline_.turns_client_away()) give_up();
  if (pipeline_.empty()) is_followed_ = env_.has_unread_bytes();
}

void Session::on_watched(node::RequestId id, const node::Reply& reply) {
  const auto key = watched_.extract(id);
  if (key.empty()) return;  // of an earlier command
  if (const auto* const read = std::get_if<node::RecordReply>(&reply))
    return connection_.transaction.on_watched(key.mapped(), *read);
  connection_.transaction.on_watch_refused(key.mapped(), action_.multi_key.keys());
}

void Session::on_message(const node::MessageReply& message) {
  const User* const user = connection_.user.get();
  if (stopping_) return;
  if (message.publication->has_invalidation())
    return invalidations_.on_message(message.publication->invalidation());
  if (connection_.subscriptions.all() == 0) return;
  if (user != nullptr && !user->may_receive(*message.publication)) return;
  pipeline_.add_message(message, connection_.protocol);
}

void Session::on_login(LoginResult result) {
  logging_in_ = false;
  if (stopped()) return;
  std::string text;
  if (result) {
    connection_.user = *std::move(result);
    connection_.protocol = action_.login.protocol;
    if (action_.login.name) connection_.names.name = *std::move(action_.login.name);
    choose_limits();
    text.swap(action_.answer);
  } else {
    ReplyWriter(text, connection_.protocol).error(result.error());
  }
  release(action_.login);
  pipeline_.add_text(text);
  stop_if_last();
}

void Session::stop(std::string_view error) {
  backlog_ = {};
  if (stopped()) return;
  is_last_command_ = true;
  if (!error.empty()) last_error_ = error;
  if (!in_parts_ && !logging_in_) stop_if_last();
}

void Session::give_up() {
  if (std::exchange(has_given_up_, true) || pipeline_.overflowed()) return;
  if (logging_in_) on_login(std::unexpected("UNAVAILABLE this daemon is stopping"));
  stopping_ = true;
  if (std::exchange(in_parts_, false) && !action_.multi_key.is_one_step()) {
    pipeline_.add_abandoned_part(action_.multi_key.part_rendering(), connection_.protocol);
    pipeline_.add_end(action_.multi_key.end_rendering(), connection_.protocol);
  }
  pipeline_.give_up();
}

bool Session::set_user(UserPtr user) {
  if (connection_.transaction.is_open && *connection_.user != *user) {
    connection_.transaction.refuse(": the rights of its user have changed");
  }
  const UserPtr before = std::exchange(connection_.user, std::move(user));
  return (!in_parts_ && pipeline_.empty() && !connection_.tracking.is_on()) ||
         connection_.user->has_rights_of(*before);
}

bool Session::wants_bytes() const {
  if (stopped() || logging_in_ || step_ || permit_.is_waiting()) return false;
  if (!in_parts_ && !watched_.empty()) return false;
  if (waits_for_earlier_ && !pipeline_.empty()) return false;
  if (connection_.is_stranger() && pipeline_.answer_bytes() >= kStrangerLimits.pause_bytes) {
    return false;
  }
  return in_parts_ ? pipeline_.has_room_for_part() : pipeline_.has_room();
}

bool Session::has_one_command() {
  // The parser skips over a value, however large it is.
  const size_t skipped = parser_.declared_count() <= kFewArguments ? parser_.declared_end() : 0;
  if (in_parts_ || !backlog_.empty() || input_bytes() > skipped + kTurnBytes) return false;
  if (parser_.parse(std::string_view(input_).substr(consumed_)) == Parser::Outcome::kMore)
    return true;
  const bool is_all = parser_.consumed() == input_bytes();
  parser_.reset();
  return is_all;
}

void Session::trim() {
  pipeline_.trim();
  timer_.trim();
  if (stopped()) backlog_ = {};
  // A buffer that grows is at least half full.
  if (buffered_bytes() < input_.capacity() / 4) {
    input_.erase(0, std::exchange(consumed_, 0));
    input_.shrink_to_fit();
  }
  action_.answer.shrink_to_fit();
  if (output().empty()) output().shrink_to_fit();
}

size_t Session::missing_bytes() const {
  return parser_.declared_end() - std::min(parser_.declared_end(), buffered_bytes());
}

size_t Session::input_capacity() const {
  return input_.capacity() + backlog_bytes() + parser_.held_bytes();
}

size_t Session::held_bytes() const {
  return input_capacity() + waiting_bytes() + pipeline_.entry_bytes() +
         pipeline_.output().capacity() + pipeline_.messages().own_bytes() + timer_.held_bytes() +
         (has_tracked_ ? tracking_bytes() : 0);
}

size_t Session::waiting_bytes() const {
  return pipeline_.waiting_bytes() + connection_.transaction.held_bytes();
}

size_t Session::contended_bytes() const {
  return (permit_.is_contended() ? permit_.bytes() : 0) + pipeline_.contended_bytes();
}

Leftovers Session::take_leftovers() {
  Leftovers leftovers;
  pipeline_.leave_to(leftovers);
  if (step_) leftovers.permits.push_back(std::move(permit_));
  return leftovers;
}

size_t Session::tracking_bytes() const {
  return invalidations_.held_bytes() + 4 * connection_.tracking.prefix_bytes;
}

void Session::note_arrival() {
  const bool was_answered = !is_busy() && output().empty() && !connection_.transaction.is_open;
  if (std::exchange(is_followed_, false) || !was_answered) return;
  pipeline_.begin_burst();
  if (connection_.info.is_cluster_port()) renew_masters();
}

void Session::renew_masters() {
  connection_.info.cluster = env_.slot_masters();
  masters_outdated_at_.reset();
}

void Session::renew_outdated_masters() {
  if (env_.slot_masters() == connection_.info.cluster) return;
  const uint64_t now = env_.socket_facts().age_seconds;
  if (!masters_outdated_at_) masters_outdated_at_ = now;
  if (now >= *masters_outdated_at_ + kOutdatedMastersSeconds) renew_masters();
}

Usage Session::usage() {
  return {.socket = env_.socket_facts(),
          .input_bytes = input_bytes(),
          .input_capacity = input_.capacity() + backlog_bytes(),
          .output_bytes = output().size(),
          .output_capacity = output().capacity(),
          .waiting_answer_bytes =
              pipeline_.answer_bytes() - output().size() + pipeline_.messages().bytes(),
          .held_bytes = held_bytes(),
          .messages = pipeline_.messages().size(),
          .last_command = action_.command};
}

void Session::choose_limits() {
  parser_.set_limits(connection_.is_stranger() ? kStrangerLimits : limits_);
}

size_t Session::consume(std::string_view bytes, size_t commands_max) {
  if (connection_.info.is_cluster_port() && !bytes.empty()) renew_outdated_masters();
  const size_t used = add_commands(bytes, commands_max);
  pipeline_.start();
  return used;
}

bool Session::has_permit_for(size_t bytes) {
  bytes = std::max(bytes, parser_.held_bytes()) + connection_.transaction.held_bytes();
  return bytes <= node::kSmallBytesMax ||
         budget_.for_command(bytes).acquire(permit_, bytes, connection_.info.id,
                                            [this] { env_.on_permit(); });
}

void Session::pass_permit_on() {
  if (permit_.bytes() == 0) return;
  const size_t queued = connection_.transaction.held_bytes();
  if (connection_.transaction.is_open && queued > node::kSmallBytesMax)
    return permit_.resize(queued);
  pipeline_.hold(std::move(permit_));
}

size_t Session::add_commands(std::string_view bytes, size_t commands_max) {
  size_t used = 0;
  const size_t turn_end = pipeline_.answer_bytes() + kTurnBytes;
  is_behind_ = false;
  while (wants_bytes() && !is_behind_) {
    const std::string_view rest = bytes.substr(used);
    if (!in_parts_) {
      const Parser::Outcome outcome = parser_.parse(rest);
      if (outcome == Parser::Outcome::kMore) {
        if (!rest.empty()) has_permit_for(std::max(parser_.declared_end(), rest.size()));
        return used;
      }
      if (outcome == Parser::Outcome::kError) {
        stop("ERR Protocol error: " +
             std::string(connection_.is_stranger() ? "before AUTH: " : "") + parser_.error());
        break;
      }
      waits_for_earlier_ =
          !pipeline_.empty() && waits_for_earlier(parser_.arguments(rest), connection_);
      if (waits_for_earlier_ || !has_permit_for(parser_.consumed())) {
        parser_.reset();
        return used;
      }
      begin_command(parser_.arguments(rest));
      if (std::exchange(action_.is_barrier, false)) pipeline_.make_barrier();
    }
    if (in_parts_ && !add_parts(parser_.arguments(rest))) return used;
    pass_permit_on();
    stop_if_last();
    used += parser_.consumed();
    parser_.reset();
    const bool is_over = --commands_max == 0 || used + pipeline_.answer_bytes() >= turn_end;
    is_behind_ = is_over && used < bytes.size();
  }
  // Bytes after the last command of a connection are ignored.
  return stopped() ? bytes.size() : used;
}

void Session::begin_command(const Arguments& arguments) {
  if (arguments.size() == 0) return;
  const size_t bytes =
      permit_.bytes() != 0 ? 0 : parser_.consumed() + connection_.transaction.held_bytes();
  if (connection_.replies == Replies::kSkipNext) connection_.replies = Replies::kSkipThis;
  // CLIENT CACHING holds through other CLIENT commands, and through a transaction.
  if (connection_.tracking.has_caching && !connection_.transaction.is_open &&
      (action_.command == 0 || commands()[action_.command - 1].handler != handlers::client)) {
    connection_.tracking.has_caching = false;
  }
  interpret(arguments, connection_, action_);
  has_tracked_ |= connection_.tracking.is_on();
  if (connection_.info.needs_user) choose_limits();  // RESET ends a login
  pipeline_.begin(action_.command, arguments.size() - 1, is_silent(action_, connection_));
  if (connection_.replies == Replies::kSkipThis) connection_.replies = Replies::kOn;
  if (expects_refusals(action_, connection_)) pipeline_.keep_client();
  timer_.on_command(arguments, parser_.consumed(), timing_of(action_, connection_));
  if (action_.is_audited || (action_.kind == Action::Kind::kRequest && is_audited(action_.request)))
    env_.on_audited(audited_words(arguments));
  switch (action_.kind) {
    case Action::Kind::kAnswerAndClose:
      stopping_ = true;
      [[fallthrough]];
    case Action::Kind::kAnswer:
      pipeline_.add_text(action_.answer);
      release(action_.request);  // of a command that was refused
      release(action_.call);
      release(action_.login);
      action_.answer.clear();
      return release_if_large(action_.answer);
    case Action::Kind::kRequest:
      if (action_.rendering == Rendering::kCall)
        return pipeline_.add_call(std::move(action_.call), connection_.protocol,
                                  std::move(action_.request), bytes);
      return pipeline_.add(action_.rendering, connection_.protocol, std::move(action_.request),
                           bytes);
    case Action::Kind::kMultiKey:
      in_parts_ = true;
      return;
    case Action::Kind::kTransaction:
      return pipeline_.add_transaction(std::move(action_.exec), connection_.protocol, bytes);
    case Action::Kind::kLogIn:
      logging_in_ = true;
      if (auto result = env_.log_in(action_.login.user, action_.login.password)) {
        on_login(*std::move(result));
      }
  }
}

bool Session::add_parts(const Arguments& arguments) {
  MultiKeyCommand& command = action_.multi_key;
  while (!step_ && command.has_next() && !pipeline_.unfinished_command_failed()) {
    if (!wants_bytes()) return false;
    auto [request, rendering, bytes] = command.next(arguments, connection_);
    const bool is_step = std::holds_alternative<node::TransactionRequest>(request);
    std::optional<std::string> watched;
    if (command.verb() == MultiKeyCommand::Verb::kWatch)
      watched = std::get<node::RecordRequest>(request).key;
    pipeline_.add(rendering, connection_.protocol, std::move(request),
                  is_step && permit_.bytes() != 0 ? 0 : bytes);
    if (is_step) step_ = pipeline_.newest();
    if (watched) watched_.emplace(pipeline_.newest(), *std::move(watched));
  }
  if (step_) return false;
  if (!command.is_one_step()) pipeline_.add_end(command.end_rendering(), connection_.protocol);
  if (has_tracked_) invalidations_.on_progress();
  in_parts_ = false;
  return true;
}

void Session::stop_if_last() {
  if (!is_last_command_ || stopped()) return;
  stopping_ = true;
  if (last_error_.empty()) return;
  std::string text;
  ReplyWriter(text, connection_.protocol).error(last_error_);
  pipeline_.begin(action_.command, 0);  // it is never silent
  pipeline_.add_text(text);
}

}  // namespace torc::resp
