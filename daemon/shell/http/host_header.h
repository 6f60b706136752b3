// The rule for the header Host of a request. It stops DNS rebinding, in which a web page points its
// own name at the daemon, so that the browser lets it read the answers. Pure.
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace torc::shell {

// True for an IP address, `localhost` and each of `names`, with any port, case and final dot. Also
// for an empty header, which no browser sends.
bool is_own_host(std::string_view header, std::span<const std::string> names);

}  // namespace torc::shell
