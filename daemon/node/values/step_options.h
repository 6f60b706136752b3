// The steps that the words of SET, EXPIRE and their kin stand for. Their functions run them, and
// their outlooks are read from them. Pure.
#pragma once

#include <cstdint>
#include <expected>
#include <string>

#include "daemon/node/base/atomic.pb.h"
#include "daemon/node/values/arguments.h"

namespace torc::node {

// The longest time from now on, in milliseconds. Leaves room for the time that it is added to.
constexpr int64_t kExpiryMsMax = INT64_MAX - (int64_t{1} << 42);

// Or the error for the client.
using ParsedStep = std::expected<pb::AtomicStep, std::string>;

// Each takes the commands that stand beside it, and tells them apart by their names. The steps
// of SET, SETEX and SETRANGE lack their value, which an outlook must not copy.
ParsedStep parse_set(const Arguments& arguments);       // SET
ParsedStep parse_setex(const Arguments& arguments);     // SETEX PSETEX
ParsedStep parse_expire(const Arguments& arguments);    // EXPIRE PEXPIRE EXPIREAT PEXPIREAT PERSIST
ParsedStep parse_getex(const Arguments& arguments);     // GETEX with options
ParsedStep parse_add(const Arguments& arguments);       // INCR DECR INCRBY DECRBY
ParsedStep parse_setrange(const Arguments& arguments);  // SETRANGE
// INCRBYFLOAT APPEND SETNX GETSET GETDEL DELIFEQ
ParsedStep parse_plain_step(const Arguments& arguments);

}  // namespace torc::node
