// Command: a request on keys for as long as the coordinator works on it, and the Outcome that comes
// of it. Plain values.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "daemon/node/base/interface/request.h"
#include "daemon/node/base/interface/time_spent.h"
#include "membership/instant.h"

namespace torc::node {

// Makes the records of a key equal at all its living owners. The answer is 1 if any owner was
// written to, and otherwise 0.
struct HealRequest {
  std::string key;
  // The heal fails unless this member answers, as long as it is an owner. Zero names no member.
  NodeId member{};
  std::vector<NodeId> left_out{};  // These owners are not asked.
};

// Stores the decision on a transaction, unless one is stored already. The answer is a Verdict.
struct DecideRequest {
  enum Verdict : uint8_t { kAborted, kCommitted, kForgotten };

  std::string key;
  bool commits = false;
  // A transaction that has stored no list of its keys passes the list here. It then commits, unless
  // a fencing write on its decision has come first.
  std::string keys{};
};

// Asks whether a key has an intent of this decision. The answer is 1 if the key has the intent,
// which then stays, or a proof of its commit. Otherwise it is 0, and no such intent can reach a
// majority any more.
struct ProbeRequest {
  std::string key;
  std::string decision;
};

// A transaction's request is shared, since another thread may run it.
struct SharedTransaction {
  std::shared_ptr<TransactionRequest> request;
  Level level = request->level;
  std::string key{};  // This stays empty. It exists so that every kind of request has a `key`.
};

struct Command {
  // A rewrite is a RecordRequest that runs as a write which changes nothing. It stores the key's
  // record again, without its intent and its proofs.
  enum class Rewrite : uint8_t {
    kNone,
    kUnlessAgreed,  // The record is stored unless a majority has it already.
    kFencingWrite,  // A fencing write stores in any case, so that no earlier ballot can still win.
  };
  // Sharing tells with which other commands a command may run in one batch. Each error that may
  // have been caused by another command takes it one step towards kNone.
  enum class Sharing : uint8_t { kNone, kSameKeys, kAny };

  RequestId id = 0;
  Instant deadline{};
  std::variant<RecordRequest, PutRequest, CausalPutRequest, StepsRequest, HealRequest,
               DecideRequest, ProbeRequest, SharedTransaction>
      request;
  Rewrite rewrite = Rewrite::kNone;
  Sharing sharing = Sharing::kSameKeys;
  // A command that has timed out stays in its batch, since its store may still take effect.
  bool is_answered = false;
  bool has_joined = false;  // The command has joined its batch after the ask.
  // A batch that is first in the key's queue waits for this rewrite, so it does not enter the
  // queue.
  bool is_write_back = false;
  uint32_t place = 0;  // This is the command's index in its pipeline.
  uint32_t row = 0;    // This is the row of the command's key in its batch.
  TimeSpent spent{};

  template <typename Kind>
  const Kind* as() const {
    return std::get_if<Kind>(&request);
  }
  const TransactionRequest* transaction() const {
    return as<SharedTransaction>() != nullptr ? as<SharedTransaction>()->request.get() : nullptr;
  }
  // Returns null if the request has no steps.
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
  // Returns PutRequest::kept_flush, or UINT64_MAX for a request that has no such field.
  uint64_t kept_flush() const {
    if (const auto* const put = as<PutRequest>()) return put->kept_flush;
    const auto* const causal = as<CausalPutRequest>();
    return causal != nullptr ? causal->kept_flush : UINT64_MAX;
  }
  // Returns true if the command writes the same whatever the key's record is, unless that is causal
  // or an intent.
  bool is_unconditional() const {
    const auto* const put = as<PutRequest>();
    return put != nullptr && !put->written_at_ms && !put->kept_under && !put->evicts_up_to;
  }
  // Returns true if the command is unconditional, and its answer does not depend on the record
  // either.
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

// Returns the reply that gives a command back to its session, and moves the request into it.
// REQUIRES: the request is a client's.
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

// The result of running a command.
struct Outcome {
  std::optional<Reply> reply{};  // Without a reply, the command goes back to its sender.
  bool needs_keys = false;  // The command needs more keys, so it goes on as a transaction instead.
  // These keyspace notifications are published when the command is answered.
  std::shared_ptr<pb::KeyEvents> events{};

  bool is_large() const { return reply && std::holds_alternative<LargeReply>(*reply); }
  // Returns true if the command has not taken effect, and has to run again later.
  bool is_obstructed() const { return !reply || is_large(); }
};

}  // namespace torc::node
