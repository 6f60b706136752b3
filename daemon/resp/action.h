// Action: what a command asks its Session to do: send an answer, make one request, make one
// request per key, run a transaction, or log in. Handlers only fill it in; the Session executes it
// when there is room. A plain value, reused for every command.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "daemon/node/base/request.h"
#include "daemon/resp/command_counts.h"
#include "daemon/resp/pipeline.h"
#include "daemon/resp/rendering.h"
#include "daemon/resp/transaction.h"

namespace torc::resp {

struct Action {
  enum class Kind : uint8_t {
    kAnswer,
    kAnswerAndClose,
    kRequest,
    kEachKey,
    kTransaction,
    kLogIn,
  };
  Kind kind = Kind::kAnswer;
  CommandNumber command = 0;
  std::string answer;  // kAnswer, kAnswerAndClose, kLogIn if it succeeds: as it will be sent
  // The answer is an error for which a transaction is discarded: torc does not take the command at
  // all. Other errors are about its arguments, and are only its own answer to EXEC.
  bool is_refused = false;
  // No further command is read until it is answered.
  bool is_barrier = false;
  StepFacts step;  // of a command on values

  Rendering rendering = Rendering::kText;  // the others: of the reply, or of each part
  node::Request request;                   // kRequest
  ReadCall call;                           // of Rendering::kCall
  Pipeline::Exec exec;                     // kTransaction

  // kEachKey: which arguments are the keys of the next parts. Of a million keys some are named at a
  // time, or all clients would wait.
  Rendering end = Rendering::kText;
  bool is_whole_first = false;  // `request` has all keys; the parts follow if that is too large
  std::vector<size_t> keys;
  size_t next_key = 0;  // the first argument behind them
  enum class Part : uint8_t { kGet, kSet, kDelete, kWatch } part = Part::kGet;

  // kLogIn: the credentials, and what holds from then on.
  struct Login {
    std::string user;
    std::string password;
    Protocol protocol = Protocol::kResp2;
    std::optional<std::string> name;  // of the connection, if it gets another
  } login;
};

inline bool is_error(const Action& action) {
  return action.kind == Action::Kind::kAnswer && action.answer.starts_with('-');
}

}  // namespace torc::resp
