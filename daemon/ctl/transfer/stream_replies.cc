#include "daemon/ctl/transfer/stream_replies.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <optional>

#include "daemon/input/number.h"

namespace torc::ctl {
namespace {

constexpr auto kKnownInfoFields = std::to_array<std::string_view>(
    {// Copied, or following from what is.
     "length", "last-generated-id", "max-deleted-entry-id", "entries-added",
     "recorded-first-entry-id", "groups", "first-entry", "last-entry", "name", "consumers",
     "pending", "last-delivered-id", "entries-read", "lag", "idle",
     // Statistics, and the settings of XADD IDMP, whose ids count as iids-tracked.
     "radix-tree-keys", "radix-tree-nodes", "inactive", "idmp-duration", "idmp-maxsize",
     "pids-tracked", "iids-added", "iids-duplicates"});

std::optional<long long> number_named(const redisReply& pairs, std::string_view name) {
  return input::to_number<long long>(word_named(pairs, name));
}

}  // namespace

std::string word_at(const redisReply& array, size_t index) {
  if (index >= array.elements) return {};
  const redisReply& part = *array.element[index];
  return part.type == REDIS_REPLY_INTEGER ? std::to_string(part.integer)
                                          : std::string(text_of(part));
}

std::string word_named(const redisReply& pairs, std::string_view name) {
  for (size_t i = 0; i < pairs.elements; i += 2) {
    if (text_of(*pairs.element[i]) == name) return word_at(pairs, i + 1);
  }
  return {};
}

// Redis 6.2 tells only the last id. The rest is what Redis 7 assumes for a stream of that version.
StreamMarks marks_of(const redisReply& stream) {
  const long long length = number_named(stream, "length").value_or(0);
  const std::string deleted = word_named(stream, "max-deleted-entry-id");
  return {word_named(stream, "last-generated-id"),
          static_cast<uint64_t>(number_named(stream, "entries-added").value_or(length)),
          deleted.empty() ? kNoStreamId : deleted};
}

GroupPosition position_of(const redisReply& group) {
  return {word_named(group, "last-delivered-id"), number_named(group, "entries-read").value_or(-1)};
}

uint64_t seen_ms_of(const redisReply& consumer) {
  return time_of_idle(std::max(number_named(consumer, "idle").value_or(0), 0LL));
}

std::string flaw_of_info(const redisReply& pairs) {
  for (size_t i = 0; i + 1 < pairs.elements; i += 2) {
    const std::string name = word_at(pairs, i);
    const std::string value = word_at(pairs, i + 1);
    const bool is_unset = (value.empty() || value == "0") && pairs.element[i + 1]->elements == 0;
    if (!is_unset && !std::ranges::contains(kKnownInfoFields, name))
      return "torc cannot store what XINFO calls " + name;
  }
  return {};
}

uint64_t time_of_idle(long long idle_ms) {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  const long long now_ms = std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
  return idle_ms < 0 ? 0 : static_cast<uint64_t>(std::max(now_ms - idle_ms, 0LL));
}

}  // namespace torc::ctl
