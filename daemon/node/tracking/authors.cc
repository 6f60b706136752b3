#include "daemon/node/tracking/authors.h"

#include <algorithm>
#include <array>

#include "daemon/node/base/util/key_hash.h"
#include "daemon/node/values/command_table.h"
#include "daemon/node/values/steps.h"

namespace torc::node {
namespace {

// As by Call::key_in().
bool may_write_unnamed(const pb::Step& step) {
  constexpr auto kNames =
      std::to_array<std::string_view>({"COPY", "GEORADIUS", "GEORADIUSBYMEMBER", "MOVE", "SORT"});
  if (step.is_read_only()) return false;
  if (step.kind() != pb::Step::CALL) return true;
  const UnpackedWords words(step.value());
  return std::ranges::any_of(
      kNames, [&](std::string_view name) { return equals_word(words.arguments()[0], name); });
}

}  // namespace

uint32_t Authors::slot_of(std::string_view key) {
  return static_cast<uint32_t>(KeyHash()(key) % kSlots);
}

Authors::Claims Authors::begin(uint32_t connection, const Request& request, uint64_t now) {
  Claims claims;
  const pb::StepList* const command = command_of(request);
  if (command != nullptr && only_reads(*command)) return claims;
  if (command != nullptr && std::ranges::any_of(command->steps(), may_write_unnamed))
    claims.push_back(kSlots);
  if (const auto* const put = std::get_if<PutRequest>(&request))
    claims.push_back(slot_of(put->key));
  if (const auto* const single = std::get_if<StepsRequest>(&request))
    claims.push_back(slot_of(single->key));
  const auto* const blocking = std::get_if<BlockingRequest>(&request);
  if (const auto* const several =
          blocking != nullptr ? &blocking->attempt : std::get_if<TransactionRequest>(&request)) {
    for (const TransactionRequest::Key& key : several->keys) claims.push_back(slot_of(key.name));
  }
  for (const uint32_t claim : claims) {
    Slot& slot = slots_[claim];
    if (slot.connection != connection && slot.running > 0) slot.connection = 0;
    if (slot.connection != connection && slot.running == 0)
      slot = {.connection = connection, .since = slot.until, .until = now};
    ++slot.running;
  }
  return claims;
}

void Authors::end(const Claims& claims, uint64_t now) {
  for (const uint32_t claim : claims) {
    --slots_[claim].running;
    slots_[claim].until = now;
  }
}

uint32_t Authors::author_of(std::string_view key, uint64_t ballot) const {
  const Slot& named = slots_[slot_of(key)];
  const Slot& unnamed = slots_[kSlots];
  const auto covers = [ballot](const Slot& slot) {
    return slot.running > 0 || ballot <= slot.until;
  };
  if (ballot <= std::max({unknown_until_, named.since, unnamed.since}) || !covers(named)) return 0;
  return !covers(unnamed) || unnamed.connection == named.connection ? named.connection : 0;
}

}  // namespace torc::node
