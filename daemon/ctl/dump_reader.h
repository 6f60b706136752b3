// DumpReader: joins the commands of a file for `torc import` that store one collection: DEL or
// none, a run of HSET, SADD, ZADD or RPUSH, and PEXPIREAT or none, all of one key. A collection
// without a flaw has only arguments that a server takes, since an error inside EXEC would not undo
// the DEL. One thread.
#pragma once

#include <cstddef>
#include <cstdio>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/ctl/collection_type.h"
#include "daemon/ctl/command_reader.h"

namespace torc::ctl {

struct InputCollection {
  const CollectionType* type = nullptr;
  bool replaces = false;                // it begins with DEL
  std::vector<std::string> elements{};  // as for dump_commands()
  std::optional<long long> expires_at_ms{};

  // What a daemon counts against its limit if the key is new. A field that is given several times
  // counts with its longest value.
  size_t stored_bytes() const;
};

// A collection, or any other command.
struct DumpEntry {
  // Of a collection: the line, name and key of its first command, and the first flaw of any.
  InputCommand command{};
  std::optional<InputCollection> collection{};
};

class DumpReader {
 public:
  // The file stays the caller's, and must outlive the reader.
  explicit DumpReader(std::FILE* file) : reader_(file) {}

  // As CommandReader::next(). A collection that ends at an error is not returned: a part of it may
  // be missing.
  std::expected<std::optional<DumpEntry>, std::string> next();

 private:
  // REQUIRES: peek() has returned a command.
  InputCommand take();
  // Null at the end of the input, and at an error.
  const InputCommand* peek();
  void read_collection(DumpEntry& entry);

  CommandReader reader_;
  std::optional<std::expected<std::optional<InputCommand>, std::string>> ahead_;
};

// `name` is in lower case.
bool is_named(const InputCommand& command, std::string_view name);

}  // namespace torc::ctl
