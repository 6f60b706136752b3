// How stories stop a transaction on the keys "a" and "b" half-way. For the scenarios.
#pragma once

#include <functional>
#include <string>
#include <utility>

#include "tests/scenarios/write_story.h"

namespace torc::sim {

inline node::Request set_both(const std::string& value) {
  return calls_on({"a", "b"}, {{"MSET", "a", value, "b", value}});
}

// Both keys are "old". X begins the request, and these entries are delayed; so its leases run out.
inline WriteStory::Answer stall(WriteStory& story, node::Request request,
                                const WriteStory::Filter& is_delayed) {
  for (const char* const key : {"a", "b"}) story.prepare(key, "old");
  story.delay_if(WriteStory::kX, [is_delayed](size_t owner, const Entry& entry) {
    return entry.head.verb == node::Verb::kRenew || is_delayed(owner, entry);
  });
  const auto answer = story.begin(WriteStory::kX, std::move(request));
  story.run_for(std::chrono::milliseconds(100));
  return answer;
}

inline WriteStory::Answer stall(WriteStory& story, node::Request request,
                                const std::function<bool(const Entry&)>& is_delayed) {
  return stall(story, std::move(request),
               [is_delayed](size_t, const Entry& entry) { return is_delayed(entry); });
}

}  // namespace torc::sim
