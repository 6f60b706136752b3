#include "daemon/ctl/transfer/dialect.h"

#include <algorithm>
#include <climits>
#include <span>
#include <utility>

#include "daemon/ctl/cluster_status.h"

namespace torc::ctl {
namespace {

constexpr std::string_view kExpiryCommand = "PEXPIRETIME";
constexpr size_t kCommandsPerExpiry = 3;
constexpr int kExpiryReadsMax = 100;

// What the answers to TIME, PTTL and TIME tell of an expiry. Both ends are the same unless a
// millisecond has ended between them.
struct ExpiryRange {
  long long earliest_ms = 0;
  long long latest_ms = 0;
};

std::vector<WordViews> commands_for_expiry(std::string_view key) {
  return {WordViews{"TIME"}, WordViews{"PTTL", key}, WordViews{"TIME"}};
}

std::expected<long long, std::string> ms_of_time(const redisReply& time) {
  if (const auto ms = time_ms_in(time)) return *ms;
  return std::unexpected("before Redis 7, keys with a lifetime need TIME (the right +time): " +
                         std::string(text_of(time)));
}

std::expected<ExpiryRange, std::string> expiry_in(std::span<const Reply> replies) {
  const redisReply& left = *replies[1];
  if (left.type != REDIS_REPLY_INTEGER || left.integer < 0)
    return ExpiryRange{left.integer, left.integer};
  const auto before = ms_of_time(*replies[0]);
  const auto after = ms_of_time(*replies[2]);
  if (!before || !after) return std::unexpected((before ? after : before).error());
  const auto at = [&left](long long now_ms) {
    return std::min(left.integer, LLONG_MAX - now_ms) + now_ms;
  };
  return ExpiryRange{at(*before), at(*after)};
}

// Asks again until the range is one moment, or the key has got another expiry.
std::expected<long long, std::string> narrowed(Client& client, std::string_view key,
                                               ExpiryRange range) {
  for (int reads = 0; range.earliest_ms < range.latest_ms && reads < kExpiryReadsMax; ++reads) {
    const auto replies = ask_with_retries(client, commands_for_expiry(key));
    if (!replies) return std::unexpected(replies.error());
    const auto again = expiry_in(*replies);
    if (!again) return std::unexpected(again.error());
    if (again->latest_ms < range.earliest_ms || again->earliest_ms > range.latest_ms) break;
    range = {std::max(range.earliest_ms, again->earliest_ms),
             std::min(range.latest_ms, again->latest_ms)};
  }
  return range.earliest_ms;
}

}  // namespace

Dialect::Replies Dialect::ask(const std::vector<WordViews>& commands) {
  if (!lacks(kExpiryCommand)) {
    Replies replies = ask_and_learn(commands);
    if (!lacks(kExpiryCommand)) return replies;
  }
  return ask_with_lifetimes(commands);
}

Dialect::Replies Dialect::ask_and_learn(const std::vector<WordViews>& commands) {
  Replies replies = ask_with_retries(client_, commands);
  for (size_t i = 0; replies && i < commands.size(); ++i) {
    const redisReply& reply = *(*replies)[i];
    if (reply.type == REDIS_REPLY_ERROR && text_of(reply).starts_with("ERR unknown command"))
      unknown_.emplace(commands[i].front());
  }
  return replies;
}

Dialect::Replies Dialect::ask_with_lifetimes(const std::vector<WordViews>& commands) {
  std::vector<WordViews> sent;
  for (const WordViews& command : commands) {
    if (command.front() == kExpiryCommand) {
      sent.append_range(commands_for_expiry(command[1]));
    } else {
      sent.push_back(command);
    }
  }
  Replies got = ask_and_learn(sent);
  if (!got) return got;
  std::vector<Reply> replies;
  auto next = got->begin();
  for (const WordViews& command : commands) {
    if (command.front() != kExpiryCommand) {
      replies.push_back(std::move(*next++));
      continue;
    }
    const auto at_ms = expiry_in({next, kCommandsPerExpiry}).and_then([&](ExpiryRange range) {
      return narrowed(client_, command[1], range);
    });
    if (!at_ms) return std::unexpected(at_ms.error());
    replies.emplace_back(std::move(next[1]))->integer = *at_ms;
    next += kCommandsPerExpiry;
  }
  return replies;
}

}  // namespace torc::ctl
