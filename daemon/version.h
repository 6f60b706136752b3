// The version of this build, as scripts/version has made it.
#pragma once

#include <string>

namespace torc {

// At most 64 bytes. A build of later sources has a greater one, by Debian's order.
std::string version();

}  // namespace torc
