// ExpiryOption: the option of SET and GETEX that says when the key expires: one of EX PX EXAT PXAT
// KEEPTTL PERSIST. As in Redis, the same one may stand there again, and the last number counts; it
// is looked at once all options are known. Used by the command handlers.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "daemon/node/base/request.h"
#include "daemon/resp/action.h"
#include "daemon/resp/parser.h"

namespace torc::resp {

struct ExpiryOption {
  std::string_view word{};    // in capitals; empty: none was given
  std::string_view number{};  // behind it

  // Takes argument number `i` and moves `i` to its last part; false when it is none of these, or
  // does not go with the one before.
  bool take(const Arguments& arguments, size_t& i);
  // Fills in when the value expires. False: the action holds the error.
  bool apply(std::string_view command, node::PutRequest& put, Action& action) const;
};

// The longest time from now on, in milliseconds. Leaves room for the time that it is added to.
constexpr int64_t kExpiryMsMax = INT64_MAX - (int64_t{1} << 42);

// A positive number of `unit_ms`, in milliseconds; without a result the action holds the error.
std::optional<int64_t> parse_expiry(std::string_view text, int64_t unit_ms,
                                    std::string_view command, Action& action,
                                    int64_t ms_max = kExpiryMsMax);
// "ERR invalid expire time ..."
void answer_bad_time(std::string_view command, Action& action);
// An integer, or the action holds the error.
std::optional<int64_t> parse_number(std::string_view text, Action& action);

}  // namespace torc::resp
