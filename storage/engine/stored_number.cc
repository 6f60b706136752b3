#include "storage/engine/stored_number.h"

#include <charconv>

#include "storage/keys/key_codec.h"

namespace torc::storage {

uint64_t parse_number(std::string_view stored) {
  uint64_t number = 0;
  std::from_chars(stored.data(), stored.data() + stored.size(), number);
  return number;
}

Result<uint64_t> read_number(Engine& engine, std::string_view name, const Snapshot* at) {
  const std::string key = meta_key(name);
  if (at == nullptr) {  // unlike a scan, this needs no table behind the newest one with the key
    const auto text = engine.get(key);
    if (!text) return std::unexpected(text.error());
    return parse_number(text->value_or(""));
  }
  uint64_t number = 0;
  const Status scanned = engine.scan(
      key, key + '\0',
      [&](std::string_view, std::string_view text) {
        number = parse_number(text);
        return false;
      },
      at);
  if (!scanned.ok()) return std::unexpected(scanned);
  return number;
}

Mutation number_mutation(std::string_view name, uint64_t number) {
  return {meta_key(name), std::to_string(number)};
}

}  // namespace torc::storage
