// The end of a process whose store takes no more writes. It needs no header of RocksDB, so that a
// program can include it.
#pragma once

#include <string>

namespace torc::storage {

// After some errors, as when it could not open a file or read a new table back, a store takes no
// writes until it is opened again. The daemon would live, vote and own data, and store nothing, so
// it ends, as by kill -9: its logs hold what was acknowledged, and it can be started again.
[[noreturn]] void end_process(const std::string& error);
// How end_process() says why, from any thread; by default as a line on standard error. REQUIRES: no
// store is open.
void set_last_words(void (*say)(const std::string&));

}  // namespace torc::storage
