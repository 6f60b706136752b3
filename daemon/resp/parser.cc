#include "daemon/resp/parser.h"

#include <algorithm>

#include "daemon/input/number.h"
#include "daemon/input/quoting.h"
#include "daemon/resp/wire.h"

namespace torc::resp {
namespace {

// "*" or "$", up to nineteen digits, a sign, CR LF: nothing longer can be a number.
constexpr size_t kNumberLineBytesMax = 32;
// The memory for arguments is released after a request with more than this.
constexpr size_t kSpansKept = 256;
constexpr size_t kUnquotedBytesKept = 4096;

}  // namespace

void Parser::set_limits(const SessionLimits& limits) {
  inline_bytes_max_ = limits.inline_bytes_max;
  arguments_max_ = limits.arguments_max;
  command_bytes_max_ = limits.command_bytes_max;
}

Parser::Outcome Parser::parse(std::string_view bytes) {
  if (state_ == State::kStart) {
    if (bytes.empty()) return Outcome::kMore;
    state_ = bytes.front() == '*' ? State::kCount : State::kInline;
  }
  if (state_ == State::kInline) return parse_inline(bytes);
  if (state_ == State::kCount) {
    long long count = 0;
    const Outcome outcome = parse_number(bytes, "multibulk", count);
    if (outcome != Outcome::kCommand) return outcome;
    // Redis takes a negative one for none.
    count = std::max(count, 0LL);
    if (static_cast<unsigned long long>(count) > arguments_max_) {
      return fail("invalid multibulk length");
    }
    count_ = static_cast<size_t>(count);
    state_ = State::kBulks;
  }
  return parse_bulks(bytes);
}

Parser::Outcome Parser::parse_bulks(std::string_view bytes) {
  while (spans_.size() < count_) {
    if (!bulk_) {
      if (position_ == bytes.size()) return Outcome::kMore;
      if (bytes[position_] != '$') {
        return fail("expected '$', got '" + escaped(bytes.substr(position_, 1), 4) + "'");
      }
      long long size = 0;
      const Outcome outcome = parse_number(bytes, "bulk", size);
      if (outcome != Outcome::kCommand) return outcome;
      if (size < 0 ||
          static_cast<unsigned long long>(size) > command_bytes_max_ - declared_bytes_) {
        return fail("invalid bulk length");
      }
      bulk_ = static_cast<size_t>(size);
      declared_bytes_ += *bulk_;
    }
    if (bytes.size() - position_ < *bulk_ + 2) return Outcome::kMore;
    if (bytes[position_ + *bulk_] != '\r' || bytes[position_ + *bulk_ + 1] != '\n') {
      return fail("expected CRLF behind a bulk of the declared length");
    }
    spans_.push_back({position_, *bulk_});
    position_ += *bulk_ + 2;
    bulk_.reset();
  }
  return Outcome::kCommand;
}

Parser::Outcome Parser::parse_number(std::string_view bytes, std::string_view noun,
                                     long long& number) {
  const std::string_view window = bytes.substr(position_, kNumberLineBytesMax);
  // Nearly all have few digits.
  size_t at = 1;
  for (number = 0;
       at < std::min<size_t>(window.size(), 8) && window[at] >= '0' && window[at] <= '9'; ++at)
    number = 10 * number + (window[at] - '0');
  if (at > 1 && window[1] != '0' && window.substr(at).starts_with("\r\n")) {
    position_ += at + 2;
    return Outcome::kCommand;
  }
  const size_t end = window.find('\n');
  if (end == std::string_view::npos) {
    if (window.size() < kNumberLineBytesMax) return Outcome::kMore;
    return fail("too big " + std::string(noun) + " count string");
  }
  // Between the mark and CR LF nothing but the number.
  const bool framed = end >= 3 && window[end - 1] == '\r';
  const auto parsed =
      framed ? input::to_number<long long>({window.data() + 1, end - 2}) : std::nullopt;
  if (!parsed) return fail("invalid " + std::string(noun) + " length");
  number = *parsed;
  position_ += end + 1;
  return Outcome::kCommand;
}

Parser::Outcome Parser::parse_inline(std::string_view bytes) {
  const size_t end = bytes.find('\n', scanned_);
  // A line that is too long is an error whether or not its end has arrived.
  if (std::min(end, bytes.size()) > inline_bytes_max_) return fail("too big inline request");
  if (end == std::string_view::npos) {
    scanned_ = bytes.size();
    return Outcome::kMore;
  }
  std::string_view line = bytes.substr(0, end);
  if (line.ends_with('\r')) line.remove_suffix(1);
  if (!split_line(line)) return fail("unbalanced quotes in request");
  if (!spans_.empty()) {
    // A web page can make a browser send an HTTP request here. Nothing in its body may run as a
    // command.
    const std::string_view name = arguments(bytes)[0];
    if (equals_word(name, "POST") || equals_word(name, "HOST:")) return fail("this is not HTTP");
  }
  position_ = end + 1;
  return Outcome::kCommand;
}

bool Parser::split_line(std::string_view line) {
  while (true) {
    const size_t begin = unquoted_.size();
    const auto is_taken = input::take_word(line, unquoted_);
    if (!is_taken.value_or(false)) return is_taken.has_value();
    spans_.push_back({begin, unquoted_.size() - begin});
  }
}

Arguments Parser::arguments(std::string_view bytes) const {
  return Arguments(state_ == State::kInline ? std::string_view(unquoted_) : bytes, spans_);
}

Parser::Outcome Parser::fail(std::string_view why) {
  error_ = why;
  return Outcome::kError;
}

void Parser::reset() {
  state_ = State::kStart;
  position_ = scanned_ = count_ = declared_bytes_ = 0;
  bulk_.reset();
  spans_.clear();
  unquoted_.clear();
  if (spans_.capacity() > kSpansKept) std::vector<Arguments::Span>().swap(spans_);
  if (unquoted_.capacity() > kUnquotedBytesKept) std::string().swap(unquoted_);
}

}  // namespace torc::resp
