// Whatever bytes a payload or an RDB file has: nothing crashes, and what RESTORE takes is a sound
// value that survives DUMP and RESTORE. The input: a byte for the version and a value, which gets
// its checksum here; or a file.
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>

#include "daemon/rdb/file_reader.h"
#include "daemon/rdb/value_reader.h"
#include "daemon/rdb/writer.h"
#include "tests/sim/calls.h"

namespace torc::fuzz {
namespace {

void read_file(std::string_view bytes) {
  // In small blocks, so that items lie across them.
  const auto next_block = [&bytes] {
    const std::string_view block = bytes.substr(0, 7);
    bytes.remove_prefix(block.size());
    return block;
  };
  // A few bytes of a bitmap can stand for 512 MiB.
  rdb::FileReader reader(next_block, [](size_t size) { return size <= 16 << 20; });
  while (const auto item = reader.next()) {
    rdb::StreamWriter stream;
    if (item->kind == rdb::FileItem::Kind::kKey)
      rdb::read_value(
          reader.input(), item->code, [](const rdb::Element&) {}, stream, reader.templates());
  }
}

node::KeyState restored(const std::string& payload) {
  node::KeyState state;
  sim::apply_to(state, sim::command_from({{"RESTORE", "k", "0", payload}}), 1000);
  return state;
}

void restore_value(uint16_t version, std::string payload) {
  storage::append_fixed(payload, version);
  storage::append_fixed(payload, rdb::checksum_of(payload));
  node::KeyState state = restored(payload);
  if (!state.value) return;
  const bool is_root = storage::is_collection(state.type) && storage::is_root(*state.value);
  if (!is_root && !storage::is_well_formed(state.type, *state.value)) std::abort();
  const auto dumped = sim::apply_to(state, sim::command_from({{"DUMP", "k"}}), 1000);
  if (restored(sim::words_in(dumped.steps(0).value()).at(0)) != state) std::abort();
}

}  // namespace
}  // namespace torc::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  torc::fuzz::read_file(input);
  torc::fuzz::restore_value(data[0], std::string(input.substr(1)));
  return 0;
}
