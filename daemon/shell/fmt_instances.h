// Keeps the formatters of {fmt} 9 out of the units that log, each of which would compile them anew.
// log.cc has the one copy. One source of such a unit includes this header.
#pragma once

#include <spdlog/fmt/fmt.h>

// The name is internal, so another release instantiates as usual.
#if FMT_VERSION / 10000 == 9
extern template void fmt::detail::vformat_to<char>(buffer<char>&, string_view, format_args,
                                                   locale_ref);
#endif
