// DumpWriter: prints pieces on standard output, as a dump that `torc import` and `redis-cli --pipe`
// read. A key of several pieces gets its name by a last RENAME, so a dump that is cut anywhere
// stores no half of a key. One thread.
#pragma once

#include <cstdint>

#include "daemon/ctl/transfer/key_piece.h"

namespace torc::ctl {

class DumpWriter {
 public:
  void add(const KeyPiece& piece);
  // A dump ends in database 0, so that another one can follow it.
  void finish() { select(0); }

 private:
  void select(uint32_t database);

  uint32_t database_ = 0;
};

}  // namespace torc::ctl
