// Whatever bytes a collection has, and whatever words a command: nothing crashes, and a collection
// that was well formed stays so. The input: a byte for the type, one for the command, the words
// with blanks between them, and behind a line end the value.
#include <cstdint>
#include <cstdlib>
#include <ranges>
#include <string>
#include <string_view>

#include "tests/sim/calls.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace torc;
  if (size < 2) return 0;
  const std::string_view input(reinterpret_cast<const char*>(data) + 2, size - 2);
  const std::string_view line = input.substr(0, input.find('\n'));
  node::KeyState state;
  if (line.size() + 1 < input.size()) {
    state.value = input.substr(line.size() + 1);
    state.type = static_cast<node::ValueType>(data[0] % 5);
  }
  const bool was_sound = !state.value || storage::is_well_formed(state.type, *state.value);

  const auto commands = node::value_commands();
  sim::Words words{std::string(commands[data[1] % commands.size()].name)};
  for (const auto word : std::views::split(line, ' ')) words.emplace_back(word.begin(), word.end());
  // As on one key, which is all that an attempt has.
  const std::string packed = sim::packed(words);
  const node::UnpackedWords unpacked(packed);
  const node::ValueCommand& row = *node::find_value_command(words.front());
  if (!row.takes(words.size())) return 0;
  for (const size_t place : row.keys_in(unpacked.arguments())) words[place] = "k";

  pb::StepList command;
  *command.add_steps() = sim::call_step(words);
  sim::apply_to(state, command, 1000);
  const bool is_flat = state.value && !storage::is_root(*state.value);
  if (was_sound && is_flat && !storage::is_well_formed(state.type, *state.value)) std::abort();
  return 0;
}
