#include "daemon/resp/session.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "daemon/node/base/node_config.h"
#include "daemon/resp/action.h"
#include "daemon/resp/audit.h"
#include "daemon/resp/commands.h"
#include "daemon/resp/connection.h"
#include "daemon/resp/parser.h"
#include "daemon/resp/pipeline.h"

namespace torc::resp {
namespace {

// Empty buffers larger than this are released.
constexpr size_t kBufferBytesKept = 256 * 1024;
// Beyond this the input grows by a quarter: twice the most that a client may send ahead can be all
// the memory that clients have.
constexpr size_t kDoublingBytesMax = 16 << 20;
// After so many bytes of commands and their answers other clients have their turn.
constexpr size_t kTurnBytes = 64 * 1024;
constexpr size_t kFewArguments = 16;  // more than any command on one key has

void release_if_large(std::string& buffer) {
  if (buffer.capacity() > kBufferBytesKept) std::string().swap(buffer);
}

bool may_change_user(const Arguments& arguments) {
  const Command* const command = arguments.size() > 0 ? find_command(arguments[0]) : nullptr;
  return command != nullptr && command->needs_no_user();
}

// By the answer of EXISTS, or of MGET.
size_t found_keys(std::string_view answer) {
  size_t found = 0;
  while (!answer.empty()) {
    size_t number = 0;
    const auto parsed = std::from_chars(answer.data() + 1, answer.data() + answer.size(), number);
    if (answer.front() == ':') return number;
    const bool is_value = answer.front() == '$' && parsed.ec == std::errc();  // a null has no size
    found += is_value ? 1 : 0;
    answer.remove_prefix(
        std::min(answer.find('\n') + 1 + (is_value ? number + 2 : 0), answer.size()));
  }
  return found;
}

// An assignment would leave its strings their memory.
template <typename Value>
void release(Value& value) {
  const Value old = std::exchange(value, {});
}

}  // namespace

class Session::Impl {
 public:
  Impl(SessionInfo info, SessionLimits limits, SessionEnv& env, Budget& budget,
       CommandCounts* counts)
      : env_(env),
        budget_(budget),
        counts_(counts),
        limits_(limits),
        parser_(limits),
        pipeline_(info.id, limits, env, budget, counts) {
    connection_.info = std::move(info);
    connection_.usage = [this] { return usage(); };
    choose_limits();
  }

  void on_bytes(std::string_view bytes) {
    if (stopped()) return;
    if (input_.empty()) {
      // The usual case: whole commands, parsed where the socket put them.
      const size_t used = consume(bytes, kAllCommands);
      input_.append(bytes.substr(used));
      return;
    }
    keep(bytes);
    resume(kAllCommands);
  }

  void keep(std::string_view bytes) {
    if (stopped()) return;
    // What was consumed is at least as much as is moved, so all moves together stay linear.
    if (consumed_ > input_.size() - consumed_) {
      input_.erase(0, consumed_);
      consumed_ = 0;
    }
    if (missing_bytes() > bytes.size() && permit_.bytes() >= parser_.declared_end()) {
      input_.reserve(consumed_ + parser_.declared_end() + kTurnBytes);  // a large value, in one go
    } else if (input_.size() + bytes.size() > std::max(input_.capacity(), kDoublingBytesMax)) {
      std::string larger;
      larger.reserve((input_bytes() + bytes.size()) / 4 * 5);
      input_.swap(larger.append(input_, std::exchange(consumed_, 0)));
    }
    input_.append(bytes);
  }

  void resume(size_t commands_max) {
    consumed_ += consume(std::string_view(input_).substr(consumed_), commands_max);
    if (consumed_ < input_.size()) return;
    input_.clear();
    consumed_ = 0;
    release_if_large(input_);
  }

  void on_reply(node::RequestId id, node::Reply&& reply) {
    if (has_given_up_ || pipeline_.overflowed()) return;
    if (const auto* const message = std::get_if<node::MessageReply>(&reply))
      return on_message(*message);
    if (const auto* const subscribed = std::get_if<node::SubscribeReply>(&reply))
      connection_.subscriptions = subscribed->subscriptions;
    if (whole_ == id && node::is_final(reply)) {
      whole_.reset();
      if (needs_parts(action_, reply)) return pipeline_.skip(id);
      has_whole_ = true;
      count_whole_read(reply);
    }
    if (watching_ && watching_->id == id && node::is_final(reply)) {
      connection_.transaction.on_watched(watching_->key, reply);
      // Its remaining keys are not read.
      if (in_parts_ && std::holds_alternative<node::ErrorReply>(reply))
        connection_.transaction.on_watch_refused(watching_->key, action_.keys.size());
      watching_.reset();
    }
    pipeline_.on_reply(id, std::move(reply));
  }

  // The rights are those of now: they can change while it listens.
  void on_message(const node::MessageReply& message) {
    const User* const user = connection_.user.get();
    if (stopping_ || connection_.subscriptions.all() == 0) return;
    if (user != nullptr && !(user->may_read && user->may_use(message.publication->channel())))
      return;
    pipeline_.add_message(message, connection_.protocol);
  }

  void on_login(LoginResult result) {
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
    stopping_ |= is_last_command_;
  }

  void stop() { (in_parts_ || logging_in_ ? is_last_command_ : stopping_) = true; }

  void give_up() {
    if (std::exchange(has_given_up_, true) || pipeline_.overflowed()) return;
    if (logging_in_) on_login(std::unexpected("UNAVAILABLE this daemon is stopping"));
    stopping_ = true;
    if (std::exchange(in_parts_, false) && !whole_ && !has_whole_) {
      pipeline_.add_abandoned_part(action_.rendering, connection_.protocol);
      pipeline_.add_end(action_.end, connection_.protocol);
    }
    pipeline_.give_up();
  }

  const Connection& connection() const { return connection_; }
  const UserPtr& user() const { return connection_.user; }
  bool set_user(UserPtr user) {
    if (connection_.transaction.is_open && *connection_.user != *user) {
      connection_.transaction.refuse(": the rights of its user have changed");
    }
    const UserPtr before = std::exchange(connection_.user, std::move(user));
    return (!in_parts_ && pipeline_.empty()) || connection_.user->has_rights_of(*before);
  }

  std::string& output() { return pipeline_.output(); }
  void on_output_taken(bool is_sending) { pipeline_.on_output_taken(is_sending); }
  const MessageQueue& messages() const { return pipeline_.messages(); }
  std::string take_message_slice() { return pipeline_.take_message_slice(); }
  CommandNumber command_of(node::RequestId id) const { return pipeline_.command_of(id); }

  bool wants_bytes() const {
    if (stopped() || logging_in_ || watching_ || whole_ || permit_.is_waiting()) return false;
    if (changes_user_ && !pipeline_.empty()) return false;
    if (connection_.is_stranger() && pipeline_.answer_bytes() >= kStrangerLimits.pause_bytes) {
      return false;
    }
    return in_parts_ ? pipeline_.has_room_for_part() : pipeline_.has_room();
  }

  bool has_one_command() {
    // The parser skips over a value, however large it is.
    const size_t skipped = parser_.declared_count() <= kFewArguments ? parser_.declared_end() : 0;
    if (in_parts_ || input_bytes() > skipped + kTurnBytes) return false;
    if (parser_.parse(std::string_view(input_).substr(consumed_)) == Parser::Outcome::kMore)
      return true;
    const bool is_all = parser_.consumed() == input_bytes();
    parser_.reset();
    return is_all;
  }

  bool is_behind() const { return is_behind_; }
  bool is_busy() const { return logging_in_ || !pipeline_.empty(); }
  bool closing() const { return (stopping_ || pipeline_.is_broken()) && pipeline_.empty(); }
  bool overflowed() const { return pipeline_.overflowed(); }
  void trim() {
    pipeline_.trim();
    // A buffer that grows is at least half full.
    if (input_bytes() < input_.capacity() / 4) {
      input_.erase(0, std::exchange(consumed_, 0));
      input_.shrink_to_fit();
    }
    action_.answer.shrink_to_fit();
    if (output().empty()) output().shrink_to_fit();
  }
  size_t input_bytes() const { return input_.size() - consumed_; }
  size_t missing_bytes() const {
    return parser_.declared_end() - std::min(parser_.declared_end(), input_bytes());
  }
  size_t input_capacity() const { return input_.capacity() + parser_.held_bytes(); }
  size_t held_bytes() {
    return input_capacity() + waiting_bytes() + pipeline_.entry_bytes() + output().capacity() +
           messages().own_bytes();
  }
  size_t waiting_bytes() const {
    return pipeline_.waiting_bytes() + connection_.transaction.held_bytes();
  }
  size_t permitted_bytes() const { return permit_.bytes() + pipeline_.permitted_answer_bytes(); }
  size_t contended_bytes() const {
    return (permit_.is_contended() ? permit_.bytes() : 0) + pipeline_.contended_bytes();
  }
  Leftovers take_leftovers() {
    Leftovers leftovers;
    pipeline_.leave_to(leftovers);
    if (whole_) leftovers.permits.push_back(std::move(permit_));
    return leftovers;
  }

 private:
  bool stopped() const { return stopping_ || pipeline_.overflowed() || pipeline_.is_broken(); }
  Usage usage() {
    return {.socket = env_.socket_facts(),
            .input_bytes = input_bytes(),
            .input_capacity = input_.capacity(),
            .output_bytes = output().size(),
            .output_capacity = output().capacity(),
            .waiting_answer_bytes = pipeline_.answer_bytes() - output().size() + messages().bytes(),
            .held_bytes = held_bytes(),
            .messages = messages().size(),
            .last_command = action_.command};
  }
  void choose_limits() {
    parser_.set_limits(connection_.is_stranger() ? kStrangerLimits : limits_);
  }

  // Runs the commands at the beginning of `bytes` while there is room, and for one turn at most;
  // returns how many bytes were used.
  size_t consume(std::string_view bytes, size_t commands_max) {
    const size_t used = add_commands(bytes, commands_max);
    pipeline_.start();
    return used;
  }

  // Whether the command, of so many bytes so far, may be read on. The permit covers the open
  // transaction, too.
  bool has_permit_for(size_t bytes) {
    bytes = std::max(bytes, parser_.held_bytes()) + connection_.transaction.held_bytes();
    return bytes <= node::kSmallBytesMax ||
           budget_.for_command(bytes).acquire(permit_, bytes, connection_.info.id,
                                              [this] { env_.on_permit(); });
  }

  // What is still queued keeps its part of the permit.
  void pass_permit_on() {
    if (permit_.bytes() == 0) return;
    const size_t queued = connection_.transaction.held_bytes();
    if (connection_.transaction.is_open && queued > node::kSmallBytesMax)
      return permit_.resize(queued);
    pipeline_.hold(std::move(permit_));
  }

  size_t add_commands(std::string_view bytes, size_t commands_max) {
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
          stop_with_error();
          break;
        }
        // All commands under way are those of the present user, whose rights set_user() checks.
        changes_user_ =
            connection_.user && !pipeline_.empty() && may_change_user(parser_.arguments(rest));
        if (changes_user_ || !has_permit_for(parser_.consumed())) {
          parser_.reset();
          return used;
        }
        begin_command(parser_.arguments(rest));
        if (std::exchange(action_.is_barrier, false)) pipeline_.make_barrier();
      }
      if (in_parts_ && !add_parts(parser_.arguments(rest))) return used;
      pass_permit_on();
      stopping_ |= is_last_command_;
      used += parser_.consumed();
      parser_.reset();
      const bool is_over = --commands_max == 0 || used + pipeline_.answer_bytes() >= turn_end;
      is_behind_ = is_over && used < bytes.size();
    }
    // Bytes after the last command of a connection are ignored.
    return stopped() ? bytes.size() : used;
  }

  void begin_command(const Arguments& arguments) {
    if (arguments.size() == 0) return;
    const size_t bytes =
        permit_.bytes() != 0 ? 0 : parser_.consumed() + connection_.transaction.held_bytes();
    interpret(arguments, connection_, action_);
    if (connection_.info.needs_user) choose_limits();  // RESET ends a login
    pipeline_.begin(action_.command, arguments.size() - 1);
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
        if (const auto words = audited_words(arguments, action_.request)) env_.on_audited(*words);
        if (action_.rendering == Rendering::kCall)
          return pipeline_.add_call(std::move(action_.call), connection_.protocol,
                                    std::move(action_.request), bytes);
        return pipeline_.add(action_.rendering, connection_.protocol, std::move(action_.request),
                             bytes);
      case Action::Kind::kEachKey:
        in_parts_ = true;
        next_part_ = 0;
        if (!action_.is_whole_first) return;
        pipeline_.add(Rendering::kReply, connection_.protocol, std::move(action_.request), bytes);
        whole_ = pipeline_.newest();
        whole_keys_ = arguments.size() - 1;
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

  // Continues a command with several keys; returns whether it is complete.
  bool add_parts(const Arguments& arguments) {
    if (whole_) return false;
    if (std::exchange(has_whole_, false)) {
      in_parts_ = false;
      return true;
    }
    while (!pipeline_.unfinished_command_failed()) {
      if (next_part_ == action_.keys.size()) {
        if (!name_next_keys(arguments, action_)) break;
        next_part_ = 0;
      }
      if (!wants_bytes()) return false;
      const size_t key = action_.keys[next_part_];
      const size_t value_bytes = action_.part == Action::Part::kSet ? arguments[key + 1].size() : 0;
      pipeline_.add(action_.rendering, connection_.protocol,
                    part_request(action_, arguments, next_part_, connection_),
                    arguments[key].size() + value_bytes);
      if (action_.part == Action::Part::kWatch)
        watching_ = {pipeline_.newest(), std::string(arguments[key])};
      ++next_part_;
    }
    pipeline_.add_end(action_.end, connection_.protocol);
    in_parts_ = false;
    return true;
  }

  void count_whole_read(const node::Reply& reply) {
    const auto* const done = std::get_if<node::AtomicReply>(&reply);
    if (counts_ == nullptr || done == nullptr || action_.part != Action::Part::kGet) return;
    const pb::StepOutcome& step = done->outcome.steps(0);
    if (!step.error().empty()) return;
    const size_t hits = found_keys(step.value());
    (*counts_)[action_.command].hits += hits;
    (*counts_)[action_.command].misses += whole_keys_ - hits;
  }

  void stop_with_error() {
    std::string text;
    ReplyWriter(text, connection_.protocol)
        .error("ERR Protocol error: " +
               std::string(connection_.is_stranger() ? "before AUTH: " : "") + parser_.error());
    pipeline_.add_text(text);
    stopping_ = true;
  }

  SessionEnv& env_;
  Budget& budget_;
  CommandCounts* const counts_;
  const SessionLimits limits_;
  Parser parser_;
  Pipeline pipeline_;
  Connection connection_;
  Action action_;
  node::Permit permit_;    // for a large command while it arrives, and for a large transaction
  bool in_parts_ = false;  // action_ has keys left, and its bytes are kept
  size_t next_part_ = 0;
  std::optional<node::RequestId> whole_;  // all keys of action_ are being tried at one moment
  size_t whole_keys_ = 0;
  bool has_whole_ = false;   // and that was its answer
  bool logging_in_ = false;  // action_ is a login, whose result is to come
  // The key of a WATCH that is being read; nothing else is meanwhile.
  struct Watching {
    node::RequestId id;
    std::string key;
  };
  std::optional<Watching> watching_;
  bool changes_user_ = false;  // the next command may, and waits for those before it
  bool stopping_ = false;      // nothing is read any more
  bool is_behind_ = false;     // commands are left for the next turn

  bool is_last_command_ = false;  // action_ is; stopping_ follows when it needs no more input
  bool has_given_up_ = false;

  std::string input_;    // an incomplete command; empty while commands arrive whole
  size_t consumed_ = 0;  // of input_
};

Session::Session(SessionInfo info, SessionLimits limits, SessionEnv& env, Budget& budget,
                 CommandCounts* counts)
    : impl_(std::make_unique<Impl>(std::move(info), limits, env, budget, counts)) {}

Session::~Session() = default;

void Session::on_bytes(std::string_view bytes) {
  impl_->on_bytes(bytes);
}

void Session::keep(std::string_view bytes) {
  impl_->keep(bytes);
}

void Session::on_reply(node::RequestId id, node::Reply&& reply) {
  impl_->on_reply(id, std::move(reply));
}

void Session::on_login(LoginResult result) {
  impl_->on_login(std::move(result));
}

void Session::stop() {
  impl_->stop();
}

void Session::give_up() {
  impl_->give_up();
}

const Connection& Session::connection() const {
  return impl_->connection();
}

const UserPtr& Session::user() const {
  return impl_->user();
}

bool Session::set_user(UserPtr user) {
  return impl_->set_user(std::move(user));
}

std::string& Session::output() {
  return impl_->output();
}

void Session::on_output_taken(bool is_sending) {
  impl_->on_output_taken(is_sending);
}

bool Session::has_messages() const {
  return impl_->messages().has_placed();
}

std::string Session::take_message_slice() {
  return impl_->take_message_slice();
}

size_t Session::message_bytes() const {
  return impl_->messages().bytes();
}

CommandNumber Session::command_of(node::RequestId id) const {
  return impl_->command_of(id);
}

bool Session::wants_bytes() const {
  return impl_->wants_bytes();
}

void Session::resume(size_t commands_max) {
  impl_->resume(commands_max);
}

bool Session::has_one_command() {
  return impl_->has_one_command();
}

bool Session::is_behind() const {
  return impl_->is_behind();
}

bool Session::is_busy() const {
  return impl_->is_busy();
}

bool Session::closing() const {
  return impl_->closing();
}

bool Session::overflowed() const {
  return impl_->overflowed();
}

void Session::trim() {
  impl_->trim();
}

size_t Session::input_bytes() const {
  return impl_->input_bytes();
}

size_t Session::missing_bytes() const {
  return impl_->missing_bytes();
}

size_t Session::input_capacity() const {
  return impl_->input_capacity();
}

size_t Session::held_bytes() const {
  return impl_->held_bytes();
}

size_t Session::permitted_bytes() const {
  return impl_->permitted_bytes();
}

size_t Session::contended_bytes() const {
  return impl_->contended_bytes();
}

Leftovers Session::take_leftovers() {
  return impl_->take_leftovers();
}

size_t Session::waiting_bytes() const {
  return impl_->waiting_bytes();
}

}  // namespace torc::resp
