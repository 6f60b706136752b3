// The options of every TCP stream of the daemon: small messages leave at once, and a peer that
// vanished or stopped reading is detected. Used only on the loop's thread.
#pragma once

#include <uv.h>

#include <cstddef>

namespace torc::shell {

// The kernel breaks the connection when data has waited for `stalled_ms_max` without being
// acknowledged, or without room at the receiver, and an idle one when the other side has answered
// no probe for as long. REQUIRES: connected or accepted.
void set_stream_options(uv_tcp_t* tcp, unsigned stalled_ms_max);

// Lifts that limit for a receiver that has no room. One that has vanished is still detected: by
// the probes, or after the kernel's retransmissions (tcp_retries2 in tcp(7)).
void allow_stalling(uv_tcp_t* tcp);

// The kernel holds about `bytes` that the receiver has no room for, instead of megabytes.
void limit_unsent(uv_tcp_t* tcp, unsigned bytes);

// What the kernel has taken and the other side has not acknowledged; 0 on an error.
size_t unacknowledged_bytes(uv_tcp_t* tcp);

// What the kernel has received and nobody has read; 0 on an error.
size_t unread_bytes(uv_tcp_t* tcp);

// Whether the other side has closed or reset the connection, also if bytes wait to be read.
bool has_hung_up(uv_tcp_t* tcp);

// The error of libuv with which the connection broke, also if bytes wait to be read; else 0. The
// kernel tells it only once.
int take_error(uv_tcp_t* tcp);

}  // namespace torc::shell
