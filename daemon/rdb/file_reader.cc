#include "daemon/rdb/file_reader.h"

#include <format>
#include <utility>

#include "daemon/input/number.h"
#include "daemon/rdb/value_reader.h"

namespace torc::rdb {

FileReader::FileReader(Input::Source file, Input::Allowance allowance)
    : decompressor_(std::move(file)),
      input_([this] { return next_block(); }, std::move(allowance)) {}

std::string_view FileReader::next_block() {
  const auto block = decompressor_.next();
  if (!block) input_.fail(block.error());
  return block.value_or(std::string_view());
}

void FileReader::read_head() {
  constexpr size_t kHeadBytes = 9;
  const std::string head = input_.bytes(kHeadBytes);
  for (const std::string_view mark : kFileMarks) {
    if (head.starts_with(mark))
      input_.version = input::to_number<unsigned>(head.substr(mark.size())).value_or(0);
  }
  if (input_.version == 0) input_.fail("it is no RDB file");
}

std::optional<FileItem> FileReader::next() {
  if (input_.offset() == 0) read_head();
  FileItem item;
  auto first = input_.fixed<uint8_t>();
  while (!input_.failed() && read_annotation(first, item)) first = input_.fixed<uint8_t>();
  item.database = database_;
  item.code = code_in(first, input_.version);

  if (first == std::to_underlying(Opcode::kEnd)) {
    read_end();
    return std::nullopt;
  }
  if (first == std::to_underlying(Opcode::kFunctions)) {
    item.kind = FileItem::Kind::kFunctions;
  } else if (!is_known(item.code)) {
    // No name is read, since it may be an opcode, which anything can follow.
    input_.fail(std::format("torc does not know the type or opcode {} of RDB version {}", first,
                            input_.version));
  }
  item.name = input_.string();
  if (input_.failed()) return std::nullopt;
  return item;
}

bool FileReader::read_annotation(uint8_t first, FileItem& item) {
  switch (const auto opcode = static_cast<Opcode>(first)) {
    case Opcode::kSlotSizes:
      input_.skip_lengths(3);
      return true;
    case Opcode::kDatabaseSizes:
      input_.skip_lengths(2);
      return true;
    case Opcode::kIdleTime:
      input_.length();
      return true;
    case Opcode::kFrequency:
      input_.bytes(1);
      return true;
    case Opcode::kProperty:
      input_.string();
      input_.string();
      return true;
    case Opcode::kExpiry:
      item.expires_at_ms = input_.fixed<int64_t>();
      return true;
    case Opcode::kDatabase:
      database_ = input_.length();
      if (database_ > UINT32_MAX) input_.fail("the number of a database is malformed");
      return true;
    case Opcode::kModuleData:
      notices_.insert("left out what the module " + skip_module(input_) + " keeps beside keys");
      return true;
    default:
      if (input_.version < kFirstValkeyVersion) return read_redis_annotation(opcode);
      if (opcode != Opcode::kValkeySlotImport) return false;
      skip_slot_import();
      return true;
  }
}

bool FileReader::read_redis_annotation(Opcode opcode) {
  switch (opcode) {
    case Opcode::kEnterpriseRecency:
    case Opcode::kEnterpriseSlot:
      input_.length();
      return true;
    case Opcode::kNoEviction:
      return true;
    case Opcode::kHashTemplate:
      read_hash_template(input_, templates_);
      return true;
    case Opcode::kKeyMetadata:
      for (uint64_t left = input_.length(); input_.counts_down(left);) {
        notices_.insert("left out the metadata " + skip_key_metadata(input_) +
                        " that a module attaches to keys");
      }
      return true;
    default:
      return false;
  }
}

// The record has the name of a job, and the first and last slot of each of its ranges.
void FileReader::skip_slot_import() {
  input_.string();
  for (uint64_t ranges = input_.length(); input_.counts_down(ranges);) input_.skip_lengths(2);
  notices_.insert("the server was importing slots, whose keys may be newer at their former owner");
}

void FileReader::read_end() {
  constexpr unsigned kFirstVersionWithChecksum = 5;
  const uint64_t computed = input_.checksum();
  const auto written = input_.version >= kFirstVersionWithChecksum ? input_.fixed<uint64_t>() : 0;
  // In a compressed file Valkey relies on the checksums of the codec, and ignores this one.
  if (written != 0 && written != computed && !decompressor_.is_compressed())
    input_.fail("its checksum is wrong");
  // `redis-cli --rdb -` passes on the line that ends a transfer to a replica.
  constexpr size_t kEndMarkBytes = 40;
  const std::string rest = input_.up_to(kEndMarkBytes + 1);
  if (!rest.empty() && (rest.size() != kEndMarkBytes || rest.contains('\n')))
    input_.fail("more follows its end, as in an append-only file");
}

}  // namespace torc::rdb
