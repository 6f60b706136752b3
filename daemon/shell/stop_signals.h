// SIGTERM and SIGINT while no EventLoop waits for them: while a store is opened or set aside.
#pragma once

#include <unistd.h>

#include <csignal>
#include <initializer_list>

namespace torc::shell {

// From now on they end the process at once, with exit code 0; to the store that is a crash. The
// default action would not end process 1 of a container.
inline void exit_at_stop_signals() {
  for (const int number : {SIGTERM, SIGINT}) std::signal(number, [](int) { ::_exit(0); });
}

}  // namespace torc::shell
