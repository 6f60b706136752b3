// FileReader: goes through an RDB file from one key to the next. At its end it compares the
// checksum, unless the server has written none. Its errors are those of the input. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "daemon/rdb/format.h"
#include "daemon/rdb/input.h"

namespace torc::rdb {

// A file begins with one of these, and further digits of its version.
constexpr std::array<std::string_view, 2> kFileMarks = {"REDIS0", "VALKEY0"};

struct FileItem {
  enum class Kind { kKey, kFunctions, kModuleData };

  Kind kind = Kind::kKey;
  std::string name{};  // of the key or the module; the text of a library
  uint64_t database = 0;
  std::optional<int64_t> expires_at_ms{};
  Code code{};
};

class FileReader {
 public:
  // The input must outlive it.
  explicit FileReader(Input& input);

  // Nothing at the end, or after an error. After a key, the caller reads its value.
  std::optional<FileItem> next();

 private:
  void read_end();

  Input& input_;
  uint64_t database_ = 0;
};

}  // namespace torc::rdb
