// SIGTERM and SIGINT while no EventLoop waits for them: while a store is opened, closed or set
// aside.
#pragma once

#include <unistd.h>
#include <uv.h>

#include <csignal>
#include <initializer_list>
#include <map>

namespace torc::shell {

// From now on they end the process at once, with exit code 0; to the store that is a crash. The
// default action would not end process 1 of a container.
inline void exit_at_stop_signals() {
  for (const int number : {SIGTERM, SIGINT}) std::signal(number, [](int) { ::_exit(0); });
}

// For a process that ends anyway, and may have writes to save first. On the main thread.
inline void ignore_stop_signals() {
  // libuv restores the default action when the last handle of a signal is closed. These never are.
  static std::map<int, uv_signal_t> handles;
  uv_loop_t* const loop = uv_default_loop();
  for (const int number : {SIGTERM, SIGINT}) {
    if (loop != nullptr && !handles.contains(number) && uv_signal_init(loop, &handles[number]) == 0)
      uv_signal_start(&handles[number], [](uv_signal_t*, int) {}, number);
    std::signal(number, SIG_IGN);
  }
}

}  // namespace torc::shell
