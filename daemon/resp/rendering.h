// Rendering: turns replies of the Node into bytes for the client. Gather combines the replies of a
// command with several keys. A reply of the wrong type is a defect and asserted; errors are always
// written. Used by the Pipeline, in the order of the commands.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "daemon/node/base/request.h"
#include "daemon/resp/wire.h"

namespace torc::resp {

enum class Rendering : uint8_t {
  kText,            // was written when the command came
  kValue,           // GET: the value or null
  kOneValue,        // MGET of one key in a transaction: an array of that
  kValueAndExpiry,  // TORC.GET ... WITHEXPIRY: what GET and PEXPIRETIME answer
  kRange,           // GETRANGE: a part of the value
  kLength,          // STRLEN
  kType,            // TYPE
  kOk,              // SET: null if its condition did not hold
  kKept,            // TORC.SET: OK, or KEPT BY and the members that keep it for owners
  kExisted,         // TORC.DEL: 1 or 0
  kChanged,         // EXPIRE, SETNX: 1, or 0 if nothing was written
  kTtl,             // seconds that are left; -1 never, -2 no such key, as in the three below
  kPttl,            // milliseconds that are left
  kExpireTime,
  kPexpireTime,
  kScan,         // the next cursor and the keys
  kKeys,         // the keys alone
  kNumber,       // DBSIZE, APPEND, SETRANGE
  kSum,          // INCR
  kFloatSum,     // INCRBYFLOAT
  kTime,         // TIME: seconds, and microseconds of the second
  kVerbatim,     // INFO
  kDocument,     // TORC.STATUS, TORC.RING
  kOwners,       // TORC.OWNERS
  kHotKeys,      // TORC.HOTKEYS
  kCausal,       // TORC.GETV: the context, then the values
  kReply,        // the Node, or a step, has written it in RESP
  kCall,         // a command that only reads: see render_call()
  kTransaction,  // EXEC: see render_transaction()
  kQuestion,     // TIME or the like in a transaction: the reply becomes a part of EXEC's
  // One key of several: Gather takes the reply.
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

// Of kRange: the first and the last byte. Negative ones count from the end.
struct ByteRange {
  int64_t first = 0;
  int64_t last = -1;
};

// How EXEC answers one of its commands: with `text` if that is kText, else with the outcome of the
// next step.
struct QueuedAnswer {
  Rendering rendering = Rendering::kText;
  bool is_question = false;  // it has no step, and becomes a text when the Node has replied
  ByteRange range{};
  std::string text{};
};

// May take the value out of `reply`. REQUIRES: neither kText, kCall, kTransaction nor kQuestion,
// nor a part, nor an end.
void render(Rendering rendering, node::Reply& reply, ReplyWriter writer, ByteRange range = {});
// Runs the step on what a read has found, and writes its reply.
void render_call(pb::AtomicStep call, node::Reply& reply, ReplyWriter writer);
// The answers of all commands; null if the watched key has changed. REQUIRES: none is a question.
void render_transaction(const std::vector<QueuedAnswer>& answers, node::Reply& reply,
                        ReplyWriter writer);

class Gather {
 public:
  // May take the value out of `reply`.
  void take(Rendering part, node::Reply& reply, std::string& out, Protocol protocol);
  // Writes the beginning of an array of so many values, and from now on each as it is taken. If a
  // key fails then, it and all behind it are errors within the array. Does nothing after a failure,
  // or a second time.
  void stream(size_t keys, std::string& out, Protocol protocol);
  // Writes the command's reply, or the first error, and starts over.
  void finish(Rendering end, std::string& out, Protocol protocol);

  bool failed() const { return error_.has_value(); }
  bool is_streaming() const { return keys_ != 0; }
  size_t bytes() const { return values_.size(); }

 private:
  std::string values_;  // as they will be sent
  size_t parts_ = 0;    // before the first error
  size_t keys_ = 0;     // while it streams
  int64_t count_ = 0;
  std::optional<node::ErrorReply> error_;
};

}  // namespace torc::resp
