// Compiler: turns the text of a script or a library into bytecode, and remembers what it has
// compiled. Its answer, with the work, is the same whether it remembers or not. For one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "daemon/node/values/lua/snapshot.h"

namespace torc::node::lua {

// Of texts and what is made of them. One script can exceed it.
constexpr size_t kCompiledBytesMax = 8 << 20;

// Of a library or a function.
bool is_plain_name(std::string_view name);
constexpr const char* kNamesRule =
    " names can only contain letters, numbers, or underscores(_) and must be at least one "
    "character long";

struct Compiled {
  std::string error{};  // for the client; empty if it compiles
  std::string bytecode{};
  Image image{};  // in its place: a state that has loaded it, which is quicker to copy than to make
  std::string library{};  // its name, if it is one
  bool is_read_only = false;
  bool has_met_limit = false;  // that is its error
  uint64_t work = 0;           // that compiling it takes
};

class Compiler {
 public:
  explicit Compiler(Snapshot& snapshot, size_t bytes_max = kCompiledBytesMax)
      : snapshot_(snapshot), bytes_max_(bytes_max) {}

  // Valid until the next call. REQUIRES: the snapshot is not open.
  const Compiled& compile(std::string_view script, bool is_library = false);

  size_t bytes() const { return bytes_; }

 private:
  Snapshot& snapshot_;
  const size_t bytes_max_;
  std::map<std::string, Compiled, std::less<>> known_;  // by text
  size_t bytes_ = 0;
  Compiled refused_;  // the last one; time that ran out once may be enough another time
};

}  // namespace torc::node::lua
