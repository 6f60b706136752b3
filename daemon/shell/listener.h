// Listener: a TCP socket that listens at one address. It calls its owner for each connection, which
// accepts it with uv_accept. Some are accepted in a turn of the loop: where ever more come, libuv
// would serve nobody else. It stops when it is destroyed. Used only on the loop's thread.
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
      std::function<void(uv_stream_t* listener)> on_connection);
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;

  // While this says no, connections wait in the kernel.
  void accept_only_while(std::function<bool()> has_room) { has_room_ = std::move(has_room); }

  // Where it listens, the port filled in.
  Address address() const;

 private:
  Listener(uv_loop_t* loop, std::function<void(uv_stream_t*)> on_connection)
      : on_connection_(std::move(on_connection)),
        socket_(make_handle(uv_tcp_init, loop, this)),
        next_turn_(make_handle(uv_timer_init, loop, this)) {}
  void on_connection();
  void accept_in(uint64_t ms);

  const std::function<void(uv_stream_t*)> on_connection_;
  std::function<bool()> has_room_ = [] { return true; };
  uint64_t left_ = 1;  // connections until it pauses for a turn
  std::optional<uint64_t> paused_at_ns_;
  UvHandle<uv_tcp_t> socket_;
  UvHandle<uv_timer_t> next_turn_;
};

}  // namespace torc::shell
