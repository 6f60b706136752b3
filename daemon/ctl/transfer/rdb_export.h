// RdbExport: writes pieces to an RDB file, which Redis 7 and Valkey load. They refuse one without
// its end, or with a key or a member twice, as a scan can give them. So it has one key in memory,
// and a hash of each name that it has written. One thread.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "daemon/ctl/output_file.h"
#include "daemon/ctl/transfer/key_piece.h"
#include "daemon/rdb/writer.h"

namespace torc::ctl {

class RdbExport {
 public:
  // The file must be open, and outlive it. The caller commits it after finish().
  explicit RdbExport(OutputFile& file) : file_(file) {}

  Outcome begin() { return file_.append(rdb::kFileHead); }
  // REQUIRES: it is one of a reader of a server, and no script or causal key.
  Outcome add(const KeyPiece& piece);
  Outcome finish();

 private:
  struct Value {
    std::string elements{};
    uint64_t count = 0;
    std::set<std::pair<uint64_t, uint64_t>> names{};
    // Of each field: where it ends in `elements`, and its expiry.
    std::vector<std::pair<size_t, uint64_t>> fields{};
    rdb::StreamWriter stream{};
    storage::StreamHead head{};
    std::optional<long long> expires_at_ms{};
  };

  void add_elements(rdb::ValueType type, const Words& command);
  // False if the hash has none.
  bool insert_expiries();
  void add_to_stream(const Words& command);
  Outcome write_key(const KeyPiece& last, rdb::ValueType type);
  Outcome write(std::string_view bytes);

  OutputFile& file_;
  // A key can turn the file into one for Valkey, which has another head.
  bool needs_valkey_ = false;
  uint64_t checksum_ = rdb::checksum_of(rdb::kFileHead);
  uint64_t valkey_checksum_ = rdb::checksum_of(rdb::kValkeyFileHead);
  std::optional<uint32_t> database_;
  std::set<std::pair<uint64_t, uint64_t>> keys_;
  Value value_;
};

}  // namespace torc::ctl
