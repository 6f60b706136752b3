// The version of this build, as scripts/version has made it.
#pragma once

#include <string>

namespace torc {

// RELEASE+DATE.TIME.gCOMMIT. A later build has a greater one, by Debian's order.
std::string version();

}  // namespace torc
