#include "daemon/node/values/types/blocking_pops.h"

#include <cmath>

#include "daemon/node/values/expiry.h"
#include "daemon/node/values/types/commands.h"
#include "daemon/node/values/types/helpers.h"

namespace torc::node::commands {
namespace {

bool pops_sorted_set(const Call& call) {
  return equals_word(call[0].substr(0, 2), "BZ");
}

bool counts_its_keys(const Call& call) {
  return call.is(0, "BLMPOP") || call.is(0, "BZMPOP");
}

bool moves_element(const Call& call) {
  return call.is(0, "BLMOVE") || call.is(0, "BRPOPLPUSH");
}

}  // namespace

int64_t checked_timeout_ms(Call& call, long double ms) {
  constexpr int64_t kForeverMs = int64_t{100} * 365 * 24 * 3600 * 1000;
  if (ms < 0) call.fail("ERR timeout is negative");
  if (ms > kExpiryMsMax) call.fail("ERR timeout is out of range");
  return call.failed() || ms > kForeverMs ? 0 : static_cast<int64_t>(ms);
}

Blocking blocking_of_pop(Call& call) {
  const ValueType type = pops_sorted_set(call) ? ValueType::kSortedSet : ValueType::kList;
  Range keys{1, moves_element(call) ? 2 : call.size() - 1};
  if (counts_its_keys(call)) keys = PopOptions::of(call, type).keys;
  if (call.is(0, "BLMOVE")) {
    is_right(call, 3);
    is_right(call, 4);
  }
  const auto seconds = parse_float(call[counts_its_keys(call) ? 1 : call.size() - 1]);
  if (!seconds) call.fail("ERR timeout is not a float or out of range");
  return {checked_timeout_ms(call, std::ceil(seconds.value_or(0) * 1000)), keys.begin, keys.size(),
          std::string(storage::name_of(type))};
}

void blocking_pop(Call& call) {
  blocking_of_pop(call);
  if (call.failed()) return;
  if (moves_element(call)) return lmove(call);
  if (counts_its_keys(call)) return pops_sorted_set(call) ? zmpop(call) : lmpop(call);
  pops_sorted_set(call) ? pop_first_sorted_set(call) : pop_first_list(call);
}

}  // namespace torc::node::commands
