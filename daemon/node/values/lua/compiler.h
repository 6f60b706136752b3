// Compiler: turns the text of a script or a library into bytecode, and caches the result. The
// result, including the work that it counts, is the same whether or not it comes from the cache.
// Each Compiler is used by one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "daemon/node/values/lua/snapshot.h"

namespace torc::node::lua {

// This limits the cache of texts and their compiled forms. A single script may exceed it.
constexpr size_t kCompiledBytesMax = 8 << 20;

// Returns true if this is a valid name for a library or a function.
bool is_plain_name(std::string_view name);
constexpr const char* kNamesRule =
    " names can only contain letters, numbers, or underscores(_) and must be at least one "
    "character long";

struct Compiled {
  std::string error{};  // This is for the client. It is empty if the text compiles.
  std::string bytecode{};
  // This may replace the bytecode. It is a state that has loaded the code, which is quicker to copy
  // than to make.
  Image image{};
  std::string library{};  // This is the library's name, or empty for a script.
  bool is_read_only = false;
  bool has_met_limit = false;  // The error is that the compilation has met a limit.
  uint64_t work = 0;           // The compilation takes this much work.
};

class Compiler {
 public:
  explicit Compiler(Snapshot& snapshot, size_t bytes_max = kCompiledBytesMax)
      : snapshot_(snapshot), bytes_max_(bytes_max) {}

  // The result is valid until the next call. REQUIRES: the snapshot is not open.
  const Compiled& compile(std::string_view script, bool is_library = false);

  size_t bytes() const { return bytes_; }

 private:
  Snapshot& snapshot_;
  const size_t bytes_max_;
  std::map<std::string, Compiled, std::less<>> known_;  // The cache is keyed by the text.
  size_t bytes_ = 0;
  // This is the last failed result. Failures are not cached, since time that ran out once may be
  // enough the next time.
  Compiled refused_;
};

}  // namespace torc::node::lua
