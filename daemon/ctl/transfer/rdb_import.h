// Reads an RDB file for `torc import` as pieces. A key that torc cannot store is a piece with a
// flaw. Only a string or a stream is in memory as a whole.
#pragma once

#include <cstdint>
#include <cstdio>

#include "daemon/ctl/transfer/key_piece.h"

namespace torc::ctl {

// Leaves its bytes to be read.
bool is_rdb_file(std::FILE* file);
// As read_dump(). A file that can be read twice is checked before the sink gets anything.
Outcome read_rdb_file(std::FILE* file, uint32_t database, const KeySink& sink);

}  // namespace torc::ctl
