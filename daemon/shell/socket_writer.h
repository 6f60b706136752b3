// SocketWriter: writes whole byte strings to one stream, a slice in each turn of the loop. At most
// one write is in progress, and its bytes are moved, never copied. Owned by a connection, on the
// loop's thread; the stream's `data` must be non-null while the writer exists.
#pragma once

#include <uv.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace torc::shell {

class SocketWriter {
 public:
  // Among many clients that take megabytes each, the loop would serve nobody else for long.
  static constexpr size_t kSliceOfMany = 256 * 1024;
  // Daemons are few, and all that clients write goes to them.
  static constexpr size_t kSliceOfFew = 4 << 20;
  // A receiver that takes so many bytes in a millisecond keeps up: 1 MB/s.
  static constexpr size_t kBytesPerMsMin = 1000;

  // Writes up to `slice_bytes` in a turn. `on_done` is called when a delayed write has ended, with
  // 0 or a libuv error; never from within write(). With `on_freed`, a very long write gives its
  // memory back as it goes, and calls that each time.
  SocketWriter(uv_stream_t* stream, size_t slice_bytes, std::function<void(int)> on_done,
               std::function<void()> on_freed = {})
      : stream_(stream),
        slice_bytes_(slice_bytes),
        on_done_(std::move(on_done)),
        on_freed_(std::move(on_freed)) {}
  SocketWriter(const SocketWriter&) = delete;
  SocketWriter& operator=(const SocketWriter&) = delete;

  bool busy() const { return bytes_under_way_ > 0; }
  size_t bytes_under_way() const { return bytes_under_way_; }
  // But for what was freed, all of a write stays in memory until its last byte is sent.
  size_t held_bytes() const { return busy() ? write_bytes_ : 0; }
  // The loop's time since which the receiver has held up the write; each slice that it takes makes
  // up for its share of kBytesPerMsMin. 0: no write is under way.
  uint64_t behind_since_ms() const { return busy() ? behind_since_ms_ : 0; }

  // Takes all of `bytes` and leaves it empty. False: the stream is broken. REQUIRES: !busy().
  bool write(std::string& bytes);

 private:
  struct Request;

  // The next slice; 0 or a libuv error.
  int write_slice(std::unique_ptr<Request> request);
  void free_written(Request& request);

  uv_buf_t slice(std::string& bytes, size_t begin) const;

  uv_stream_t* stream_;
  const size_t slice_bytes_;
  std::function<void(int)> on_done_;
  std::function<void()> on_freed_;
  size_t bytes_under_way_ = 0;
  size_t write_bytes_ = 0;  // of the last delayed write, without those that were freed
  uint64_t behind_since_ms_ = 0;
};

}  // namespace torc::shell
