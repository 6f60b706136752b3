#include "storage/requests/record_block.h"

#include <xxhash.h>

#include "storage/common/varint.h"

namespace torc::storage {

void RecordBlockWriter::add(std::string_view engine_key, std::string_view record) {
  const size_t begin = block_.size();
  append_piece(block_, engine_key);
  append_piece(block_, record);
  summary_.add({1, XXH3_64bits(block_.data() + begin, block_.size() - begin)});
}

bool RecordBlockReader::next(std::string_view& engine_key, std::string_view& record) {
  if (rest_.empty() || !ok_) return false;
  const char* const begin = rest_.data();
  const auto key = take_piece(rest_);
  const auto value = key ? take_piece(rest_) : std::nullopt;
  ok_ = value.has_value();
  if (!ok_) return false;
  engine_key = *key;
  record = *value;
  summary_.add({1, XXH3_64bits(begin, static_cast<size_t>(rest_.data() - begin))});
  return true;
}

}  // namespace torc::storage
