// Command: a request on keys, while the coordinator has it. Plain values.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "daemon/node/base/interface/request.h"
#include "membership/instant.h"

namespace torc::node {

// Makes the living owners of a key equal. Answered with 1 if any was written to, else 0.
struct HealRequest {
  std::string key;
  NodeId member{};  // it must be among them, as long as it is an owner; zero: nobody must
  std::vector<NodeId> left_out{};  // owners that are not asked
};

// Stores a decision on a transaction, unless one is there. Answered with a Verdict.
struct DecideRequest {
  enum Verdict : uint8_t { kAborted, kCommitted, kForgotten };

  std::string key;
  bool commits = false;
  std::string keys{};  // of a transaction that has stored no list; it commits unless it is fenced
};

// Answered with 1 if the key has an intent of this decision, which then stays, or its proof. Else
// with 0, and none will be on a majority.
struct ProbeRequest {
  std::string key;
  std::string decision;
};

// Another thread may run it.
struct SharedTransaction {
  std::shared_ptr<TransactionRequest> request;
  Level level = request->level;
  std::string key{};  // none
};

struct Command {
  // A RecordRequest that is a write which changes nothing, and so ends a lock with its proofs.
  enum class Rewrite : uint8_t {
    kNone,
    kUnlessAgreed,  // it stores unless a majority holds the record
    kFence,         // it stores in any case, so that no earlier ballot can yet win
  };
  // With which others it may run. Each error that may not be its own takes it one step down.
  enum class Sharing : uint8_t { kNone, kSameKeys, kAny };

  RequestId id = 0;
  Instant deadline{};
  std::variant<RecordRequest, PutRequest, CausalPutRequest, StepsRequest, HealRequest,
               DecideRequest, ProbeRequest, SharedTransaction>
      request;
  Rewrite rewrite = Rewrite::kNone;
  Sharing sharing = Sharing::kSameKeys;
  bool is_answered = false;  // one that has timed out stays, since a store of it may yet count
  bool has_joined = false;   // its batch, after that has asked
  // A batch that is first in the key's queue waits for this rewrite, so it does not enter the
  // queue.
  bool is_write_back = false;
  uint32_t place = 0;  // in its pipeline
  uint32_t row = 0;    // of its key in its batch

  template <typename Kind>
  const Kind* as() const {
    return std::get_if<Kind>(&request);
  }
  const TransactionRequest* transaction() const {
    return as<SharedTransaction>() != nullptr ? as<SharedTransaction>()->request.get() : nullptr;
  }
  // Null if it has none.
  const pb::StepList* steps() const {
    if (const auto* const single = as<StepsRequest>()) return &single->command;
    return transaction() != nullptr ? &transaction()->command : nullptr;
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
  // It writes the same whatever the key holds, unless that is causal or an intent.
  bool is_unconditional() const {
    const auto* const put = as<PutRequest>();
    return put != nullptr && !put->written_at_ms && !put->kept_under && !put->evicts_up_to;
  }
  // And its answer is the same, too.
  bool is_blind() const { return is_unconditional() && !as<PutRequest>()->tombstone; }
};

inline Command rewrite(std::string key, Command::Rewrite how = Command::Rewrite::kUnlessAgreed) {
  return {.request = RecordRequest{std::move(key), {}, ValueKind::kAny}, .rewrite = how};
}

inline Command proposal(DecideRequest request) {
  return {.request = std::move(request), .sharing = Command::Sharing::kNone};
}

inline Command deletion(std::string key, Level level = {}) {
  return {.request = PutRequest{std::move(key), {}, true, {}, {}, level}};
}

// Takes its request. REQUIRES: that is a client's.
inline ReturnedReply returned(Command& command) {
  return std::visit(
      []<typename Kind>(Kind& asked) {
        ReturnedReply reply;
        if constexpr (std::is_same_v<Kind, SharedTransaction>)
          reply.request = std::make_shared<Request>(*asked.request);
        if constexpr (std::is_constructible_v<Request, Kind>)
          reply.request = std::make_shared<Request>(std::move(asked));
        return reply;
      },
      command.request);
}

// What has come of a command.
struct Outcome {
  std::optional<Reply> reply{};             // none: it goes back to whoever has sent it
  bool needs_keys = false;                  // or goes on as a transaction
  std::shared_ptr<pb::KeyEvents> events{};  // keyspace notifications, which leave with it

  bool is_large() const { return reply && std::holds_alternative<LargeReply>(*reply); }
  // It has not happened yet, and will later.
  bool is_obstructed() const { return !reply || is_large(); }
};

}  // namespace torc::node
