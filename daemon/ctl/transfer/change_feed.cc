#include "daemon/ctl/transfer/change_feed.h"

#include <array>
#include <utility>

#include "daemon/ctl/top_text.h"

namespace torc::ctl {
namespace {

constexpr std::chrono::milliseconds kPongWaitMax(15'000);
// So that a busy source cannot keep poll() from returning.
constexpr int kMessagesPerPollMax = 100'000;
constexpr size_t kChangesBytesMax = size_t{1} << 30;
constexpr size_t kChangeOverheadBytes = 96;
// RESETSTAT is among them since it hides the calls of the others.
constexpr std::array kGroupCommands = {"xreadgroup",
                                       "xack",
                                       "xclaim",
                                       "xautoclaim",
                                       "xsetid",
                                       "xgroup|create",
                                       "xgroup|setid",
                                       "xgroup|destroy",
                                       "xgroup|createconsumer",
                                       "xgroup|delconsumer",
                                       "config|resetstat"};

}  // namespace

std::expected<ChangeFeed, std::string> ChangeFeed::open(Client& server) {
  auto listener = server.connect_again();
  if (!listener) return std::unexpected(listener.error());
  // In RESP2 the news come as messages, to the client that REDIRECT names.
  auto reply = listener->run({"CLIENT", "ID"});
  if (reply)
    reply = listener->run(
        {"CLIENT", "TRACKING", "ON", "REDIRECT", std::to_string((*reply)->integer), "BCAST"});
  if (reply) reply = listener->run({"SUBSCRIBE", "__redis__:invalidate"});
  if (!reply)
    return std::unexpected("--follow needs CLIENT TRACKING and SUBSCRIBE: " + reply.error());
  ChangeFeed feed(server, *std::move(listener));
  const auto calls = feed.count_untracked();
  if (!calls) return std::unexpected(calls.error());
  feed.calls_ = *calls;
  return feed;
}

std::expected<ChangeFeed::UntrackedCalls, std::string> ChangeFeed::count_untracked() {
  const auto info = only(ask_with_retries(*server_, {WordViews{"INFO", "commandstats"}}));
  if (!info) return std::unexpected(info.error());
  UntrackedCalls calls;
  calls.swaps = info_field(text_of(**info), "cmdstat_swapdb");
  for (const char* const command : kGroupCommands)
    calls.groups.append(info_field(text_of(**info), std::string("cmdstat_") + command)) += '\n';
  return calls;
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
  if (parts[2]->type == REDIS_REPLY_NIL) loss_ = "a database of the source was flushed";
  if (bytes_ > kChangesBytesMax) loss_ = "too many keys have changed";
  if (!loss_.empty()) return true;
  for (const redisReply* const key : parts_of(*parts[2])) add(text_of(*key));
  return true;
}

void ChangeFeed::add(std::string_view key) {
  const auto [kept, is_new] = keys_.emplace(key);
  if (!is_new) return;
  order_.push_back({&*kept, Clock::now()});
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
  const auto calls = count_untracked();
  if (!calls) return std::unexpected(calls.error());
  if (calls->swaps != calls_.swaps) loss_ = "databases of the source were swapped";
  calls_ = *calls;
  listener_.send({"PING"});
  for (awaits_pong_ = true; awaits_pong_;) {
    const auto has_come = receive(kPongWaitMax);
    if (!has_come) return std::unexpected(has_come.error());
    if (!*has_come)
      return std::unexpected(listener_.endpoint().to_string() + ": no answer in time");
  }
  return {};
}

Words ChangeFeed::take(size_t count_max) {
  Words keys;
  for (; keys.size() < count_max && !order_.empty(); order_.pop_front()) {
    keys.push_back(std::move(keys_.extract(*order_.front().key).value()));
    bytes_ -= kChangeOverheadBytes + keys.back().size();
  }
  return keys;
}

ChangeFeed::Clock::duration ChangeFeed::age() const {
  return order_.empty() ? Clock::duration() : Clock::now() - order_.front().seen_at;
}

}  // namespace torc::ctl
