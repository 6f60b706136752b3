// The live page, as it is in page.html.
#pragma once

#include <string_view>

namespace torc::shell {

extern const std::string_view kPage;

}  // namespace torc::shell
