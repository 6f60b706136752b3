#include "daemon/ctl/transfer/change_feed.h"

#include <thread>
#include <utility>

namespace torc::ctl {
namespace {

constexpr std::chrono::milliseconds kPongWaitMax(15'000);
// So that a busy source cannot keep poll() from returning.
constexpr int kMessagesPerPollMax = 100'000;
constexpr size_t kChangesBytesMax = size_t{1} << 30;
constexpr size_t kChangeOverheadBytes = 96;

std::expected<CommandCalls, std::string> count_calls(Client& server) {
  const auto info = only(ask_with_retries(server, {WordViews{"INFO", "commandstats"}}));
  if (!info) return std::unexpected(info.error());
  return read_command_calls(text_of(**info));
}

}  // namespace

std::expected<ChangeFeed, std::string> ChangeFeed::open(Client& server, Server kind) {
  auto listener = server.connect_again();
  if (!listener) return std::unexpected(listener.error());
  // In RESP2 the news come as messages, to the client that REDIRECT names.
  auto reply = listener->run({"CLIENT", "ID"});
  if (reply)
    reply = listener->run(
        {"CLIENT", "TRACKING", "ON", "REDIRECT", std::to_string((*reply)->integer), "BCAST"});
  if (reply) reply = listener->run({"SUBSCRIBE", "__redis__:invalidate"});
  if (!reply)
    return std::unexpected("--follow needs CLIENT TRACKING (since Redis 6) and SUBSCRIBE: " +
                           reply.error());
  ChangeFeed feed(server, kind, *std::move(listener));
  if (kind == Server::kTorc) return feed;
  const auto listed = only(ask_with_retries(server, {WordViews{"COMMAND"}}));
  auto calls = count_calls(server);
  if (!calls || calls->empty())
    return std::unexpected("--follow needs INFO commandstats: " + calls.error_or("it is empty"));
  if (listed) feed.commands_ = RedisCommands(**listed);
  feed.calls_ = *std::move(calls);
  return feed;
}

void ChangeFeed::note_calls(CommandCalls calls) {
  using enum RedisCommands::Untracked;
  for (const auto& [name, before] : calls_) {
    if (calls[name] < before) loss_ = "the statistics of the source were reset";
  }
  for (const auto& [name, count] : calls) {
    if (count == calls_[name]) continue;
    const RedisCommands::Untracked untracked = commands_.untracked_by(name);
    if (untracked == kDatabases) loss_ = "databases of the source were swapped";
    if (untracked == kUnknown) unknown_commands_.insert(name);
    may_change_groups_ |= untracked != kNothing;
  }
  calls_ = std::move(calls);
}

std::expected<bool, std::string> ChangeFeed::receive(std::chrono::milliseconds wait) {
  const auto message = listener_.receive(wait);
  if (!message) return std::unexpected(listener_.endpoint().to_string() + ": " + message.error());
  if (!*message) return false;
  const auto parts = parts_of(**message);
  if (parts.size() != 3) {
    awaits_pong_ = false;
    return true;
  }
  if (parts[2]->type == REDIS_REPLY_NIL) {
    loss_ = kind_ == Server::kRedis ? "a database of the source was flushed"
                                    : "the source was flushed, or its members have changed";
  }
  if (bytes_ > kChangesBytesMax) loss_ = "too many keys have changed";
  if (!loss_.empty()) return true;
  for (const redisReply* const key : parts_of(*parts[2])) add(text_of(*key));
  return true;
}

void ChangeFeed::add(std::string_view key) {
  const auto [kept, is_new] = keys_.emplace(key);
  if (!is_new) return;
  order_.push_back(&*kept);
  bytes_ += kChangeOverheadBytes + kept->size();
}

Outcome ChangeFeed::poll() {
  for (int i = 0; i < kMessagesPerPollMax; ++i) {
    const auto has_come = receive({});
    if (!has_come) return std::unexpected(has_come.error());
    if (!*has_come) break;
  }
  return {};
}

Outcome ChangeFeed::catch_up() {
  if (kind_ == Server::kRedis) {
    auto calls = count_calls(*server_);
    if (!calls) return std::unexpected(calls.error());
    note_calls(*std::move(calls));
  }
  listener_.send({"PING"});
  for (awaits_pong_ = true; awaits_pong_;) {
    const auto has_come = receive(kPongWaitMax);
    if (!has_come) return std::unexpected(has_come.error());
    if (!*has_come)
      return std::unexpected(listener_.endpoint().to_string() + ": no answer in time");
  }
  return {};
}

// A daemon announces each write within 2 s, if it runs. So the time is counted in its answers.
Outcome ChangeFeed::catch_up_fully() {
  constexpr int kAnswers = 25;
  constexpr std::chrono::milliseconds kPause(100);
  for (int i = 0; kind_ == Server::kTorc && i < kAnswers && loss_.empty(); ++i) {
    if (Outcome known = catch_up(); !known) return known;
    std::this_thread::sleep_for(kPause);
  }
  return catch_up();
}

Words ChangeFeed::take(size_t count_max) {
  Words keys;
  for (; keys.size() < count_max && !order_.empty(); order_.pop_front()) {
    keys.push_back(std::move(keys_.extract(*order_.front()).value()));
    bytes_ -= kChangeOverheadBytes + keys.back().size();
  }
  return keys;
}

}  // namespace torc::ctl
