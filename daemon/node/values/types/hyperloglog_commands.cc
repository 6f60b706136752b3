// The commands on HyperLogLogs, which are strings.
#include <string>
#include <utility>

#include "daemon/node/values/types/commands.h"
#include "daemon/node/values/types/hyperloglog.h"
#include "daemon/node/values/types/string_value.h"

namespace torc::node::commands {
namespace {

namespace hll = hyperloglog;

constexpr const char* kNoCounter = "WRONGTYPE Key is not a valid HyperLogLog string value.";
constexpr const char* kCorruptCounter = "INVALIDOBJ Corrupted HLL object detected";

// Returns the counter in `string`, the value of the key in word `i`. It is empty if the key has
// none.
std::string_view counter_in(Call& call, size_t i, StringValue& string) {
  const std::string_view value = string.size() <= kValueBytesMax ? string.view(string.all()) : "";
  if (call.exists(i) && !hll::is_counter(value)) call.fail(kNoCounter);
  return call.failed() ? std::string_view() : value;
}

std::string counter_to_change(Call& call) {
  StringValue string(call, 1);
  const std::string_view counter = counter_in(call, 1, string);
  return counter.empty() ? hll::empty_counter() : std::string(counter);
}

void store_counter(Call& call, std::string counter) {
  hll::mark_cache_stale(counter);
  call.put(1, {std::move(counter), call.key(1).state.expires_at_ms});
  call.notify(1, "pfadd");
}

// The union of the counters of all keys of a command.
struct CounterUnion {
  hll::Registers registers{};
  bool has_dense = false;

  static CounterUnion of(Call& call) {
    CounterUnion all;
    uint64_t work = hll::kRegisters / 2;  // The pass over the result takes this work.
    for (size_t i = 1; i < call.size() && !call.failed(); ++i) {
      StringValue string(call, i);
      const std::string_view counter = counter_in(call, i, string);
      if (counter.empty()) continue;
      all.has_dense |= hll::is_dense(counter);
      if (!hll::merge_into(all.registers, counter, work)) call.fail(kCorruptCounter);
      if (work > kAllWorkMax) call.fail(kTooMuchWork);
    }
    call.keyspace.work += work;
    return all;
  }
};

}  // namespace

void pfadd(Call& call) {
  std::string counter = counter_to_change(call);
  bool has_changed = !call.exists(1);
  hll::Registers tried{};  // This spares repeated elements the search in a sparse counter.
  uint64_t work = counter.size() / kBytesPerWork;
  for (size_t i = 2; i < call.size() && !call.failed(); ++i) {
    const auto seen = hll::Observation::of(call[i]);
    work += call[i].size() / 4;
    if (tried[seen.index] >= seen.rank) continue;
    tried[seen.index] = seen.rank;
    const hll::Change change = hll::observe(counter, seen, work);
    if (change == hll::Change::kCorrupt) call.fail(kCorruptCounter);
    if (work > kAllWorkMax) call.fail(kTooMuchWork);
    has_changed |= change == hll::Change::kRaised;
  }
  call.keyspace.work += work;
  call.reply.integer(has_changed ? 1 : 0);
  if (has_changed) store_counter(call, std::move(counter));
}

// Unlike Redis, this leaves no count in the header, which would turn each read into a write.
void pfcount(Call& call) {
  if (call.size() > 2) return call.reply.integer(hll::estimate(CounterUnion::of(call).registers));
  StringValue string(call, 1);
  const std::string_view counter = counter_in(call, 1, string);
  const std::optional<int64_t> count =
      counter.empty() ? 0 : hll::count(counter, call.keyspace.work);
  count ? call.reply.integer(*count) : call.fail(kCorruptCounter);
}

void pfmerge(Call& call) {
  const CounterUnion all = CounterUnion::of(call);
  std::string counter = counter_to_change(call);
  uint64_t& work = call.keyspace.work;
  if ((all.has_dense && !hll::make_dense(counter, work)) ||
      !hll::observe_all(counter, all.registers, work))
    call.fail(kCorruptCounter);
  call.reply.simple("OK");
  store_counter(call, std::move(counter));
}

}  // namespace torc::node::commands
