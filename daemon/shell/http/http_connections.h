// HttpConnections: keeps connections that send no request from taking all HTTP threads. A silent
// one waits in the kernel, without a thread. When the last thread is taken, no open connection is
// read any further: that ends those whose request is unfinished, and the others are still answered.
// Called by any thread.
#pragma once

#include <cstddef>
#include <mutex>

#include "membership/address.h"

namespace torc::shell {

// civetweb does not hand out its sockets, so they are found by their address.
class HttpConnections {
 public:
  HttpConnections(const Address& listener, size_t threads)
      : listener_(listener), threads_(threads) {}

  // From now on the kernel keeps a new connection until its first byte, or for half a minute.
  void defer_silent() const;

  // A thread has taken a connection.
  void on_open();
  // That thread calls them around the close of its socket. In between no socket is searched, since
  // the descriptor might pass to another file.
  void before_close();
  void after_close();

  // No thread waits any longer for the request that it reads now.
  void stop_waiting();

 private:
  void stop_reading();  // REQUIRES: mutex_ is held

  const Address listener_;
  const size_t threads_;
  std::mutex mutex_;
  size_t open_ = 0;
  size_t newcomers_ = 0;  // since stop_reading()
};

}  // namespace torc::shell
