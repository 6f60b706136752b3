// Whatever a script says: it ends, its reply is an error or not empty, and it leaves a value that
// is well formed. The input is the script; behind a zero byte comes its argument.
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>

#include "daemon/node/values/lua/sandbox.h"
#include "daemon/node/values/steps.h"
#include "tests/sim/calls.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace torc;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const std::string_view script = input.substr(0, input.find('\0'));
  const std::string argument(input.substr(std::min(script.size() + 1, size)));
  pb::StepList command;
  *command.add_steps() = sim::script_step(std::string(script), {"k"}, {argument});
  command.mutable_steps(0)->set_is_resp3(size % 2 == 0);
  node::Key key;
  // Time flies, so that endless loops do not take all of it.
  node::thread_time_ns = [] {
    static uint64_t ns = 0;
    return ns += 5'000'000;
  };
  node::Keyspace keyspace{.keys = {&key, 1}, .now_ms = 1000};
  const pb::StepListOutcome outcome = node::apply(command, keyspace);
  if (outcome.steps(0).error().empty() == outcome.steps(0).value().empty()) std::abort();
  const bool is_flat = key.state.value && !storage::is_root(*key.state.value);
  if (is_flat && !storage::is_well_formed(key.state.type, *key.state.value)) std::abort();
  return 0;
}
