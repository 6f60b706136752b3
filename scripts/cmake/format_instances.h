// Keeps the machinery of std::format out of the units, as a part of the precompiled headers.
// <chrono> and <ostream> include <format>, whose inline functions instantiate all formatters for
// char and wchar_t, whether a unit formats or not. libstdc++ has these declarations itself, but
// only for C++20.
#pragma once

#include <format>

// The names are internal, so another release instantiates as usual.
#if _GLIBCXX_RELEASE == 16
namespace std::__format {  // NOLINT(bugprone-std-namespace-modification)

// format_instances.cc defines this one, since the copy in libstdc++ lacks the additions of C++23.
extern template _Sink_iter<char> __do_vformat_to<char, 1>(_Sink_iter<char>, string_view,
                                                          format_context&);
extern template _Sink_iter<wchar_t> __do_vformat_to<wchar_t, 1>(_Sink_iter<wchar_t>, wstring_view,
                                                                wformat_context&);

}  // namespace std::__format
#endif
