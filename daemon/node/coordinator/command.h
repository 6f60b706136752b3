// Command: a request on one key, while the coordinator has it. Plain values.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <variant>

#include "daemon/node/base/request.h"
#include "daemon/node/coordinator/requests.h"
#include "membership/instant.h"

namespace torc::node {

class ReadGroup;
class Requester;

struct Command {
  // A GetRequest that is a write which changes nothing, and so resolves an intent.
  enum class Settling : uint8_t {
    kNone,
    kAgreed,  // it stores unless a majority holds the record
    kFence,   // it stores in any case, so that no earlier attempt can yet win
  };

  RequestId id = 0;
  Instant deadline{};
  std::variant<GetRequest, PutRequest, CausalPutRequest, AtomicRequest, HealRequest, AskRequest,
               StoreRequest>
      request;
  Settling settling = Settling::kNone;
  bool is_answered = false;  // with a timeout; it stays, since a store of it may yet count
  uint32_t pipeline = 0;     // a number; 0: none
  uint32_t place = 0;        // in that, or among the commands of its requester
  // Of a PutRequest that commits a transaction whose store under this ballot was refused. If it is
  // aborted, nothing happens, and the answer is that the key existed.
  uint64_t commits = 0;
  std::shared_ptr<ReadGroup> reads{};
  std::shared_ptr<Requester> requester{};  // gets the outcome; null: `id` gets the reply

  template <typename Kind>
  const Kind* as() const {
    return std::get_if<Kind>(&request);
  }
  const std::string& key() const {
    return std::visit([](const auto& asked) -> const std::string& { return asked.key; }, request);
  }
  Level level() const {
    return std::visit(
        [](const auto& asked) {
          if constexpr (requires { asked.level; }) return asked.level;
          return Level();
        },
        request);
  }
  void set_level(Level level) {
    std::visit(
        [level](auto& asked) {
          if constexpr (requires { asked.level; }) asked.level = level;
        },
        request);
  }
  // As in PutRequest.
  uint64_t kept_flush() const {
    if (const auto* const put = as<PutRequest>()) return put->kept_flush;
    const auto* const causal = as<CausalPutRequest>();
    return causal != nullptr ? causal->kept_flush : UINT64_MAX;
  }
  // Whether it stands behind `before` in one pipeline, if they are neighbours in a line.
  bool follows(const Command& before) const { return pipeline != 0 && pipeline == before.pipeline; }
  // It writes the same whatever the key holds, unless that is causal or an intent.
  bool is_unconditional() const {
    const auto* const put = as<PutRequest>();
    return put != nullptr && !put->written_at_ms && !put->kept_under && commits == 0;
  }
  // And its answer is the same, too.
  bool is_blind() const { return is_unconditional() && !as<PutRequest>()->tombstone; }
};

inline Command settling(std::string key, Command::Settling how = Command::Settling::kAgreed) {
  return {.request = GetRequest{std::move(key), {}, ValueKind::kAny}, .settling = how};
}

inline Command deletion(std::string key, Level level = {}) {
  return {.request = PutRequest{std::move(key), {}, true, {}, {}, level}};
}

// What has come of a command.
struct Outcome {
  std::optional<Reply> reply{};
  // Without a reply: it goes on as a write or a transaction, or back to whoever has sent it.
  enum class Way : uint8_t { kDone, kNeedsBallot, kNeedsKeys, kReturned } way = Way::kDone;
  bool is_steady = false;  // as in ReadGroup

  bool is_large() const { return reply && std::holds_alternative<LargeReply>(*reply); }
  // It has not happened yet, and will later.
  bool is_obstructed() const { return !reply || is_large(); }
  const ErrorReply* error() const { return reply ? std::get_if<ErrorReply>(&*reply) : nullptr; }
};

struct CommandOutcome {
  Command command;
  Outcome outcome;
};

}  // namespace torc::node
