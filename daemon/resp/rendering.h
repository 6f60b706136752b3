// Rendering: turns replies of the Node into bytes for the client. Gather combines the replies of a
// command with several keys. A reply of the wrong type is a defect and asserted; errors are always
// written. Used by the Pipeline, in the order of the commands.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/base/interface/request.h"
#include "daemon/node/values/command_table.h"
#include "daemon/resp/wire.h"

namespace torc::resp {

enum class Rendering : uint8_t {
  kText,            // was written when the command came
  kValue,           // GET: the value or null; a large one is not copied
  kValueAndExpiry,  // TORC.GET ... WITHEXPIRY: what GET and PEXPIRETIME answer
  kOk,              // a blind SET
  kKept,            // TORC.SET: OK, or KEPT BY and the members that keep it for owners
  kExisted,         // TORC.DEL: 1 or 0
  kScan,            // the next cursor and the keys
  kScanOfAll,       // likewise, each key behind the number of its database
  kKeys,            // the keys alone
  kKey,             // the first of them, or null
  kNumber,          // DBSIZE
  kTime,            // TIME: seconds, and microseconds of the second
  kVerbatim,        // INFO
  kDocument,        // TORC.STATUS, TORC.RING
  kOwners,          // TORC.OWNERS
  kHotKeys,         // TORC.HOTKEYS
  kCausal,          // TORC.GETV: the context, then the values
  kReply,           // the Node, or a step, has written it in RESP
  kCall,            // a command that only reads: see render_call()
  kTransaction,     // EXEC: see render_transaction()
  kQuestion,        // TIME or the like in a transaction: the reply becomes a part of EXEC's
  // One key of several, or a step of them: Gather takes the reply.
  kPartValue,
  kPartFound,
  kPartExisted,
  kPartOk,
  // Ends a command with several keys.
  kEndValues,
  kEndCount,
  kEndOk,
};

inline bool is_part(Rendering r) {
  return r >= Rendering::kPartValue && r <= Rendering::kPartOk;
}
inline bool is_end(Rendering r) {
  return r >= Rendering::kEndValues;
}

// Of kCall: the command that is run on what a read finds.
struct ReadCall {
  const node::ValueCommand* command = nullptr;
  std::string words{};  // packed
  node::Caller caller{};
};

// How EXEC answers one of its commands: with `text` if that is kText, else with the outcome of the
// next step, or of two for kValueAndExpiry.
struct QueuedAnswer {
  Rendering rendering = Rendering::kText;
  bool is_question = false;  // it has no step, and becomes a text when the Node has replied
  std::string text{};
};

// May take the value out of `reply`. REQUIRES: neither kText, kCall, kTransaction nor kQuestion,
// nor a part, nor an end.
void render(Rendering rendering, node::Reply& reply, ReplyWriter writer);
// Runs the command on what a read has found, and writes its reply. Takes the value out of `reply`.
void render_call(ReadCall call, node::Reply& reply, ReplyWriter writer);
// The answers of all commands; null if the watched key has changed. REQUIRES: none is a question.
void render_transaction(const std::vector<QueuedAnswer>& answers, node::Reply& reply,
                        ReplyWriter writer);

// Of a part: it is an error, or its step has one.
bool is_failure(const node::Reply& reply);

class Gather {
 public:
  // May take the value out of `reply`.
  void take(Rendering part, node::Reply& reply, std::string& out, Protocol protocol);
  // Writes the beginning of an array of so many values, and from now on each as it is taken. If a
  // key fails then, the reply cannot be ended. Does nothing after a failure, or a second time.
  void stream(size_t keys, std::string& out, Protocol protocol);
  // Writes the command's reply, or the first error, and starts over. REQUIRES: it has not failed
  // while it streams.
  void finish(Rendering end, std::string& out, Protocol protocol);

  bool failed() const { return !error_.empty(); }
  std::string_view error() const { return error_; }
  bool is_streaming() const { return keys_ != 0; }
  size_t bytes() const { return values_.size(); }

 private:
  void take_step(Rendering part, std::string_view answer, std::string& out);

  std::string values_;  // as they will be sent
  std::string error_;   // likewise
  size_t values_taken_ = 0;
  size_t keys_ = 0;  // while it streams
  int64_t count_ = 0;
};

}  // namespace torc::resp
