// ReplyWriter: appends replies to a buffer in RESP2 or RESP3. Types that RESP2 lacks are written as
// its clients expect them (a map as a flat array, a double as a bulk string). Errors and simple
// strings are escaped, so that they cannot contain a line end.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "daemon/node/base/interface/request.h"

namespace torc::node {

class ReplyWriter {
 public:
  static constexpr size_t kTakenBytesMin = 16 * 1024;

  // `out` must outlive the writer.
  ReplyWriter(std::string& out, Protocol protocol) : out_(out), protocol_(protocol) {}

  Protocol protocol() const { return protocol_; }

  void simple(std::string_view text);
  // `text` begins with the error code.
  void error(std::string_view text);
  void error(const ErrorReply& error);
  void integer(int64_t value);
  void bulk(std::string_view text);
  // The same for what `bytes` holds from `offset` on. A large text is not copied: its memory
  // becomes the output's, if that is empty, and `bytes` is left with anything.
  void bulk_from(std::string& bytes, size_t offset);
  void real(double value);
  void boolean(bool value);
  void big_number(std::string_view digits);
  void null();
  void null_array();
  // Followed by `size` replies.
  void array(size_t size);
  // Likewise, in no order.
  void set(size_t size);
  // Likewise, of a message that no command has asked for.
  void push(size_t size);
  // Text that is RESP already.
  void raw(std::string_view bytes) { out_.append(bytes); }
  // The same, but a large text is not kept twice: `bytes` is left with anything.
  void raw_from(std::string& bytes);
  // Followed by `size` pairs of replies.
  void map(size_t size);
  // Text for people to read.
  void verbatim(std::string_view text, std::string_view format = "txt");

 private:
  void header(char mark, int64_t number);
  void line(std::string_view text);

  std::string& out_;
  Protocol protocol_;
};

}  // namespace torc::node
