#include "daemon/shell/socket_writer.h"

#include <algorithm>
#include <cassert>
#include <memory>

#include "daemon/shell/spent_bytes.h"

namespace torc::shell {
namespace {

// An empty string may keep this capacity; more is released, so that one large value does not hold
// its memory for ever.
constexpr size_t kKeptBufferBytesMax = 256 * 1024;

}  // namespace

uv_buf_t SocketWriter::slice(std::string& bytes, size_t begin) const {
  const size_t size = std::min(bytes.size() - begin, slice_bytes_);
  return uv_buf_init(bytes.data() + begin, static_cast<unsigned>(size));
}

struct SocketWriter::Request {
  uv_write_t write{};
  SocketWriter* writer = nullptr;
  std::string bytes;
  size_t written = 0;  // with the slice under way
};

bool SocketWriter::write(std::string& bytes) {
  assert(!busy());
  if (bytes.empty()) return true;
  const uv_buf_t first = slice(bytes, 0);
  const int taken = uv_try_write(stream_, &first, 1);
  if (taken < 0 && taken != UV_EAGAIN) return false;
  const auto written = static_cast<size_t>(std::max(taken, 0));
  if (written == bytes.size()) {
    if (bytes.capacity() > kKeptBufferBytesMax) {
      std::string().swap(bytes);
    } else {
      bytes.clear();
    }
    return true;
  }

  write_bytes_ = bytes.size();
  behind_since_ms_ = uv_now(stream_->loop);
  auto request = std::make_unique<Request>();
  request->writer = this;
  request->bytes.swap(bytes);
  request->written = written;
  return write_slice(std::move(request)) == 0;
}

void SocketWriter::free_written(Request& request) {
  constexpr size_t kStepBytes = 1 << 20;
  const size_t left = request.bytes.size() - request.written;
  if (!on_freed_ || write_bytes_ - left < kStepBytes || !free_front(request.bytes, request.written))
    return;
  write_bytes_ = left;
  on_freed_();
}

int SocketWriter::write_slice(std::unique_ptr<Request> request) {
  const uv_buf_t next = slice(request->bytes, request->written);
  bytes_under_way_ = request->bytes.size() - request->written;
  request->written += next.len;
  request->write.data = request.get();
  const int error = uv_write(&request->write, stream_, &next, 1, [](uv_write_t* done, int status) {
    std::unique_ptr<Request> ended(static_cast<Request*>(done->data));
    if (done->handle->data == nullptr) return;  // the connection is gone, and the writer with it
    SocketWriter& writer = *ended->writer;
    if (status == 0 && ended->written < ended->bytes.size()) {
      writer.behind_since_ms_ =
          std::min(writer.behind_since_ms_ + writer.slice_bytes_ / kBytesPerMsMin,
                   uv_now(done->handle->loop));
      writer.free_written(*ended);
      status = writer.write_slice(std::move(ended));
      if (status == 0) return;
    }
    writer.bytes_under_way_ = 0;
    const auto on_done = writer.on_done_;  // it may destroy the writer
    on_done(status);
  });
  if (error != 0) {
    bytes_under_way_ = 0;
    return error;
  }
  static_cast<void>(request.release());
  // The kernel has taken the slice at once: only this loop holds up the rest.
  if (uv_stream_get_write_queue_size(stream_) == 0) behind_since_ms_ = uv_now(stream_->loop);
  return 0;
}

}  // namespace torc::shell
