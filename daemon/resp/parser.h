// Parser: finds one command at a time in received bytes (an array of bulk strings, or an inline
// command), without copying its arguments. It resumes where it stopped, so every byte is read once,
// and checks declared lengths against the limits before it reserves anything. Owned by a Session.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/resp/session_env.h"
#include "daemon/resp/wire.h"

namespace torc::resp {

class Parser {
 public:
  enum class Outcome {
    kCommand,  // a complete request; may have no arguments (an empty line)
    kMore,     // more bytes are needed
    kError,    // not a request; the rest of the stream cannot be parsed either
  };

  explicit Parser(const SessionLimits& limits) { set_limits(limits); }
  // Of the requests that follow.
  void set_limits(const SessionLimits& limits);

  // `bytes` begin with the request; a call after kMore must show the same bytes again and those
  // that followed.
  Outcome parse(std::string_view bytes);

  // After kCommand, until reset(): the arguments, given the same bytes (which may have moved in
  // memory).
  Arguments arguments(std::string_view bytes) const;
  // After kCommand: how many bytes the request took.
  size_t consumed() const { return position_; }
  // After kMore: the request has at least so many bytes.
  size_t declared_end() const { return position_ + bulk_.value_or(0); }
  // After kMore: so many arguments; 0 while that is not known.
  size_t declared_count() const { return count_; }
  // After kError: the reason, without the prefix "Protocol error".
  const std::string& error() const { return error_; }

  // Memory for the arguments that were found so far.
  size_t held_bytes() const { return spans_.capacity() * sizeof(Arguments::Span); }

  // Forgets the request: the next parse() begins with another one.
  void reset();

 private:
  enum class State { kStart, kInline, kCount, kBulks };

  Outcome fail(std::string_view why);
  Outcome parse_inline(std::string_view bytes);
  Outcome parse_bulks(std::string_view bytes);
  // Reads "<mark>NUMBER\r\n" at position_.
  Outcome parse_number(std::string_view bytes, std::string_view noun, long long& number);
  bool split_line(std::string_view line);

  size_t inline_bytes_max_ = 0;
  size_t arguments_max_ = 0;
  size_t command_bytes_max_ = 0;

  State state_ = State::kStart;
  size_t position_ = 0;         // everything before it is understood
  size_t scanned_ = 0;          // an inline request has no line end before it
  size_t count_ = 0;            // declared arguments
  size_t declared_bytes_ = 0;   // declared so far, over all arguments
  std::optional<size_t> bulk_;  // declared size of the argument that begins at position_
  std::vector<Arguments::Span> spans_;
  std::string unquoted_;  // the arguments of an inline request
  std::string error_;
};

}  // namespace torc::resp
