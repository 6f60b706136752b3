// Reads a whole file that an operator, or this daemon, has written. It never throws: a path that
// names a directory, or a disk that fails, is an error. A plain function.
#pragma once

#include <expected>
#include <string>

namespace torc::shell {

// The error is the reason alone, without the path. Only regular files are read: others may never
// end. At most 16 MiB.
std::expected<std::string, std::string> read_text(const std::string& path);

}  // namespace torc::shell
