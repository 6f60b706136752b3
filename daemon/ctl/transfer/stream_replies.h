// Reads what XINFO tells of a stream, from Redis 6.2 on. A field that it does not know may be state
// that a copy would lack, so it names it. Pure, but for the wall clock.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "daemon/ctl/client.h"
#include "daemon/ctl/transfer/stream_builder.h"

namespace torc::ctl {

// A text or a number. Empty if it is null or missing.
std::string word_at(const redisReply& array, size_t index);
// Of the names and values that XINFO answers with.
std::string word_named(const redisReply& pairs, std::string_view name);

// Of XINFO STREAM; of a group in XINFO GROUPS; of a consumer in XINFO CONSUMERS.
StreamMarks marks_of(const redisReply& stream);
GroupPosition position_of(const redisReply& group);
uint64_t seen_ms_of(const redisReply& consumer);
// For any of these three: why it cannot be copied. Empty if it can.
std::string flaw_of_info(const redisReply& pairs);

// When that was, by the clock of this machine. A negative time stands for never, and gives 0.
uint64_t time_of_idle(long long idle_ms);

}  // namespace torc::ctl
