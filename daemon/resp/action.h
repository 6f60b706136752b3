// Action: what a command asks its Session to do: send an answer, make one request, work
// through several keys, run a transaction, or log in. Handlers only fill it in; the Session
// executes it when there is room. A plain value, reused for every command.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "daemon/node/base/interface/request.h"
#include "daemon/resp/command_counts.h"
#include "daemon/resp/multi_key_command.h"
#include "daemon/resp/pipeline.h"
#include "daemon/resp/rendering.h"
#include "daemon/resp/transaction.h"

namespace torc::resp {

struct Action {
  enum class Kind : uint8_t {
    kAnswer,
    kAnswerAndClose,
    kRequest,
    kMultiKey,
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
  bool is_audited = false;  // as in audit.h, though it makes no request
  StepFacts step;           // of a command on values

  Rendering rendering = Rendering::kText;  // kRequest
  node::Request request;                   // kRequest
  ReadCall call;                           // of Rendering::kCall
  Pipeline::Exec exec;                     // kTransaction
  MultiKeyCommand multi_key;               // kMultiKey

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
