// FileReader: goes through an RDB file from one key to the next, also if it is compressed as a
// whole. At its end it compares the checksum, unless the server has written none. Its errors are
// those of input(). Pure.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "daemon/rdb/decompressor.h"
#include "daemon/rdb/format.h"
#include "daemon/rdb/hash_template.h"
#include "daemon/rdb/input.h"

namespace torc::rdb {

// A file begins with one of these. Further digits of its version follow the first two.
constexpr std::array<std::string_view, 3> kFileMarks = {"REDIS0", "VALKEY0", kCompressedFileMark};

struct FileItem {
  enum class Kind { kKey, kFunctions };

  Kind kind = Kind::kKey;
  std::string name{};  // of the key; the text of a library
  uint64_t database = 0;
  std::optional<int64_t> expires_at_ms{};
  Code code{};
};

class FileReader {
 public:
  FileReader(Input::Source file, Input::Allowance allowance);

  // Nothing at the end, or after an error. After a key, the caller reads its value from input().
  std::optional<FileItem> next();

  Input& input() { return input_; }
  const HashTemplates& templates() const { return templates_; }
  // Returns a line for the user about each kind of record that was passed over but may matter.
  const std::set<std::string>& notices() const { return notices_; }

 private:
  std::string_view next_block();
  void read_head();
  // Returns false if the byte begins no record that only describes the file or the next key.
  bool read_annotation(uint8_t first, FileItem& item);
  bool read_redis_annotation(Opcode opcode);
  void skip_slot_import();
  void read_end();

  Decompressor decompressor_;
  Input input_;
  uint64_t database_ = 0;
  HashTemplates templates_;
  std::set<std::string> notices_;
};

}  // namespace torc::rdb
