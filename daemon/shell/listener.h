// Listener: a TCP socket that listens at one address, and hands each connection to its owner. It
// accepts some in a turn of the loop. uv_listen would serve nobody else while ever more come, or
// while the process is out of descriptors. It stops when it is destroyed. Used only on the loop's
// thread.
#pragma once

#include <uv.h>

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "daemon/shell/uv_handle.h"
#include "membership/address.h"

namespace torc::shell {

class Listener {
 public:
  // Port 0 takes a free one. `backlog` is how many connections may wait for the loop's next turn.
  // The error names the address and, as in "cannot listen for clients on", `whom`.
  static std::expected<std::unique_ptr<Listener>, std::string> open(
      uv_loop_t* loop, const Address& address, const std::string& whom, int backlog,
      std::function<void(uv_os_sock_t socket)> on_connection);
  ~Listener();
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;

  // While this says no, connections wait in the kernel.
  void accept_only_while(std::function<bool()> has_room) { has_room_ = std::move(has_room); }

  // Where it listens, the port filled in.
  Address address() const { return address_; }

 private:
  Listener(uv_loop_t* loop, std::function<void(uv_os_sock_t)> on_connection)
      : on_connection_(std::move(on_connection)), pause_(make_handle(uv_timer_init, loop, this)) {}
  // 0, or an error of libuv.
  int listen(const Address& address, int backlog);
  void watch();
  void accept_some();
  void pause(uint64_t ms);

  const std::function<void(uv_os_sock_t)> on_connection_;
  std::function<bool()> has_room_ = [] { return true; };
  uv_os_sock_t socket_ = -1;
  Address address_;
  std::optional<uint64_t> left_at_ns_;  // when connections were left waiting
  bool has_failed_ = false;             // the last accept
  UvHandle<uv_poll_t> poll_;
  UvHandle<uv_timer_t> pause_;
};

}  // namespace torc::shell
