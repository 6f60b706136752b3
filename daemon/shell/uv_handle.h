// UvHandle: a libuv handle that closes itself. Its memory lives until libuv has released it, while
// the owner can be destroyed at once. After that `handle->data`, which points to the owner, is
// null; callbacks must check it. Used only on the loop's thread.
#pragma once

#include <unistd.h>
#include <uv.h>

#include <array>
#include <cassert>
#include <memory>
#include <system_error>

namespace torc::shell {

template <typename T>
struct UvClose {
  void operator()(T* handle) const {
    handle->data = nullptr;
    uv_close(reinterpret_cast<uv_handle_t*>(handle),
             [](uv_handle_t* closed) { delete reinterpret_cast<T*>(closed); });
  }
};

template <typename T>
using UvHandle = std::unique_ptr<T, UvClose<T>>;

// Throws std::system_error without free file descriptors.
inline void open_loop(uv_loop_t* loop) {
  // libuv aborts if the first loop of a process lacks one of its first three.
  const std::array spare{::dup(STDERR_FILENO), ::dup(STDERR_FILENO), ::dup(STDERR_FILENO)};
  for (const int file : spare) {
    if (file >= 0) ::close(file);
  }
  if (const int error = spare.back() < 0 ? UV_EMFILE : uv_loop_init(loop); error != 0)
    throw std::system_error(-error, std::generic_category(), "uv_loop_init");
}

// make_handle(uv_timer_init, loop, this)
template <typename T>
UvHandle<T> make_handle(int (*init)(uv_loop_t*, T*), uv_loop_t* loop, void* owner) {
  auto* raw = new T{};
  [[maybe_unused]] const int error = init(loop, raw);
  assert(error == 0);  // only memory is set up here
  raw->data = owner;
  return UvHandle<T>(raw);
}

// Takes over a connected socket. Null if that fails; the socket is then closed.
inline UvHandle<uv_tcp_t> adopt_socket(uv_loop_t* loop, uv_os_sock_t socket, void* owner) {
  auto handle = make_handle(uv_tcp_init, loop, owner);
  if (uv_tcp_open(handle.get(), socket) == 0) return handle;
  ::close(socket);
  return nullptr;
}

inline uv_stream_t* as_stream(uv_tcp_t* tcp) {
  return reinterpret_cast<uv_stream_t*>(tcp);
}

}  // namespace torc::shell
