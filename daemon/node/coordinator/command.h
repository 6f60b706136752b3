// Command: a request on one key, while the coordinator has it. Plain values.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "daemon/node/base/request.h"
#include "membership/instant.h"

namespace torc::node {

// Makes the living owners of a key equal; not for clients. Answered with the number of owners that
// were written to.
struct HealRequest {
  std::string key;
  NodeId member{};  // it must be among them, as long as it is an owner; zero: nobody must
  std::vector<NodeId> left_out{};  // owners that are not asked
};

class ReadGroup;

struct Command {
  RequestId id = 0;
  Instant deadline{};
  std::variant<GetRequest, PutRequest, CausalPutRequest, AtomicRequest, HealRequest> request;
  // Locks of transactions (transactions/README.md). It has met the first before: any other one came
  // later, so for a read the value under that counts. The second will never commit, and goes.
  std::string met_lock{};
  std::string aborted_lock{};
  bool is_answered = false;  // with a timeout; it stays, since a store of it may yet count
  uint32_t pipeline = 0;     // a number; 0: none
  uint32_t place = 0;        // in that
  std::shared_ptr<ReadGroup> reads{};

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
  // Whether it stands behind `before` in one pipeline, if they are neighbours in a line.
  bool follows(const Command& before) const { return pipeline != 0 && pipeline == before.pipeline; }
  // It writes the same whatever the key holds, unless that is causal or locked.
  bool is_unconditional() const {
    const auto* const put = as<PutRequest>();
    return put != nullptr && !put->written_at_ms && !put->kept_under && aborted_lock.empty();
  }
  // And its answer is the same, too.
  bool is_blind() const { return is_unconditional() && !as<PutRequest>()->tombstone; }
};

// What has come of a command.
struct Outcome {
  // None: it has met `lock`, and done nothing. With both it is a read, which holds unless that
  // transaction has committed.
  std::optional<Reply> reply{};
  std::string lock{};
  // Without a reply or a lock: it goes on as a write, or back to its session.
  enum class Way : uint8_t { kDone, kNeedsBallot, kReturned } way = Way::kDone;
  bool is_steady = false;  // as in ReadGroup

  bool is_large() const { return reply && std::holds_alternative<LargeReply>(*reply); }
  // It has not happened yet, and will later.
  bool is_obstructed() const { return !reply || !lock.empty() || is_large(); }
};

struct CommandOutcome {
  Command command;
  Outcome outcome;
};

}  // namespace torc::node
