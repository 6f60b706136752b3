// Reads one stream in pages, for a StreamBuilder. The groups are read before the entries, so a
// group that moves on meanwhile gets entries again, and misses none. It asks only for reads.
#pragma once

#include <expected>
#include <string>

#include "daemon/ctl/transfer/dialect.h"
#include "daemon/ctl/transfer/key_piece.h"

namespace torc::ctl {

// How the reading of a key in pages has ended.
struct PagesEnd {
  std::string error{};           // of the server, about this key
  long long expires_at_ms = -1;  // as PEXPIRETIME answers
  bool has_changed = false;      // so that the pages do not fit together
};

// It does not end the cutter. An error is about the server or the sink, not about the key.
std::expected<PagesEnd, std::string> read_stream(Dialect& server, const std::string& key,
                                                 PieceCutter& cutter);

}  // namespace torc::ctl
