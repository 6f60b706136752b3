// Stores a group of pieces at a daemon or a Redis, in a few pipelines. A key is replaced in one
// step or not at all: a small one in a transaction, a large one or a stream by building it under
// its staging key and renaming that. Writing a key again removes what an interrupted writer has
// staged. Groups share nothing, so each can have a thread and a client of its own.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

#include "daemon/ctl/client.h"
#include "daemon/ctl/transfer/key_piece.h"
#include "daemon/ctl/transfer/tally.h"

namespace torc::ctl {

// After a connection has broken, its last writes may still run for so long.
constexpr auto kWriteTimeMax = std::chrono::seconds(5);

// What becomes of a key that the target has already.
enum class Conflict : uint8_t {
  // It is replaced, but a causal key and a key of another kind refuse each other.
  kReplace,
  // It is replaced, whatever its kind.
  kOverwrite,
  // It stays, and so does what clients write or delete meanwhile. REQUIRES: pieces of a backup.
  kKeep,
};

struct CopyRule {
  Conflict conflict = Conflict::kReplace;
  // A write whose outcome is unknown is sent again. REQUIRES: each piece replaces its key.
  bool retries = false;
  bool counts_replaced = false;  // This costs a read of each key.
  bool deletes_refused = false;  // No outdated value stays in the place of a refused key.
  bool is_dry_run = false;       // A read tells what the target is known to refuse.
  // So many groups are written side by side. More would hold up the other clients of the target.
  size_t connections_max = 3;
};

// A piece on its way to the target.
struct PieceWrite {
  KeyPiece piece;
  Verdict verdict{};  // The piece is written only while this says that it is stored.
  bool is_staged = false;
};

// Gives each write its verdict, and leaves the client in any database. `staged_bytes` are those of
// the keys that it renames. Fails if the target is lost; what is stored is then unknown.
// REQUIRES: a piece of a key that has several is the last one of its group.
Outcome write_group(Client& client, const CopyRule& rule, std::span<PieceWrite> group,
                    size_t staged_bytes);

}  // namespace torc::ctl
