// What a write does to the values of a causal key. Pure.
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <vector>

#include "daemon/node/base/interface/request.h"

namespace torc::node {

// A key gets many values when its writers pass on no context. At so many there is a warning in the
// log; at kSiblingsMax its writes are refused.
constexpr size_t kSiblingsWarned = 25;

struct CausalWritten {
  bool has_replaced = false;
  bool has_added = false;
  std::string warning{};
};

// One for each value, with the dots from `number` on; or those that were sent before.
std::expected<std::vector<storage::Update>, ErrorReply> updates_of(const CausalPutRequest& request,
                                                                   const storage::Version& ballot,
                                                                   uint32_t number, bool is_logged);

// After an error `value` is to be thrown away.
std::expected<CausalWritten, ErrorReply> write_causal(const CausalPutRequest& request,
                                                      const std::vector<storage::Update>& updates,
                                                      storage::CausalValue& value);

// Whether it logs an update that no owner takes any more; `closed_by_all` as in RunFacts.
bool can_trim(const storage::RecordView& record, uint64_t closed_by_all);

}  // namespace torc::node
