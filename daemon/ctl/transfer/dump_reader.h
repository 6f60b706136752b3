// Reads a file for `torc import` as pieces. It joins the commands that store one collection or
// stream: DEL or none, those that add to it, RENAME if it is staged, and PEXPIREAT or none. A
// collection without a flaw has only arguments that a server takes, since an error inside EXEC
// would not undo the DEL.
#pragma once

#include <cstdint>
#include <cstdio>

#include "daemon/ctl/transfer/key_piece.h"

namespace torc::ctl {

// A command that is not taken is a piece with a flaw. Where the input breaks off, the key that it
// is in is abandoned. A `database` other than 0 takes all keys, and the file may select no other.
Outcome read_dump(std::FILE* file, uint32_t database, const KeySink& sink);

}  // namespace torc::ctl
