#include "daemon/rdb/file_reader.h"

#include <utility>

#include "daemon/input/number.h"
#include "daemon/rdb/value_reader.h"

namespace torc::rdb {

FileReader::FileReader(Input& input) : input_(input) {
  constexpr size_t kHeadBytes = 9;
  const std::string head = input_.bytes(kHeadBytes);
  for (const std::string_view mark : kFileMarks) {
    if (head.starts_with(mark))
      input_.version = input::to_number<unsigned>(head.substr(mark.size())).value_or(0);
  }
  if (input_.version == 0) input_.fail("it is no RDB file");
}

std::optional<FileItem> FileReader::next() {
  constexpr uint8_t kFirstOpcode = 128;
  FileItem item;
  while (!input_.failed()) {
    const auto first = input_.fixed<uint8_t>();
    item.database = database_;
    switch (static_cast<Opcode>(first)) {
      case Opcode::kSlotSizes:
        input_.skip_lengths(3);
        continue;
      case Opcode::kDatabaseSizes:
        input_.skip_lengths(2);
        continue;
      case Opcode::kIdleTime:
        input_.length();
        continue;
      case Opcode::kFrequency:
        input_.bytes(1);
        continue;
      case Opcode::kProperty:
        input_.string();
        input_.string();
        continue;
      case Opcode::kExpiry:
        item.expires_at_ms = input_.fixed<int64_t>();
        continue;
      case Opcode::kDatabase:
        database_ = input_.length();
        if (database_ > UINT32_MAX) input_.fail("the number of a database is malformed");
        continue;
      case Opcode::kEnd:
        read_end();
        return std::nullopt;
      case Opcode::kFunctions:
        item = {FileItem::Kind::kFunctions, input_.string()};
        break;
      case Opcode::kModuleData:
        item = {FileItem::Kind::kModuleData, skip_module(input_)};
        break;
      default:
        if (first >= kFirstOpcode) {
          input_.fail("torc does not know the opcode " + std::to_string(first) +
                      " of RDB version " + std::to_string(input_.version));
        }
        item.code = static_cast<Code>(first);
        item.name = input_.string();
    }
    if (!input_.failed()) return item;
  }
  return std::nullopt;
}

void FileReader::read_end() {
  const uint64_t computed = input_.checksum();
  const auto written = input_.fixed<uint64_t>();
  if (written != 0 && written != computed) input_.fail("its checksum is wrong");
  // `redis-cli --rdb -` passes on the line that ends a transfer to a replica.
  constexpr size_t kEndMarkBytes = 40;
  const std::string rest = input_.up_to(kEndMarkBytes + 1);
  if (!rest.empty() && (rest.size() != kEndMarkBytes || rest.contains('\n')))
    input_.fail("more follows its end, as in an append-only file");
}

}  // namespace torc::rdb
