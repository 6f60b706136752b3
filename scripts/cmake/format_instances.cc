#include "scripts/cmake/format_instances.h"

#if _GLIBCXX_RELEASE == 16
namespace std::__format {  // NOLINT(bugprone-std-namespace-modification)

template _Sink_iter<char> __do_vformat_to<char, 1>(_Sink_iter<char>, string_view, format_context&);

}  // namespace std::__format
#endif
