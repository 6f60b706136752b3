#include "daemon/node/values/reply.h"

#include <array>
#include <charconv>
#include <cmath>

#include "storage/types/collection.h"

namespace torc::node {
namespace {

std::string_view error_word(ErrorReply::Code code) {
  switch (code) {
    case ErrorReply::kError:
      return "ERR";
    case ErrorReply::kUnavailable:
      return "UNAVAILABLE";
    case ErrorReply::kTimeout:
      return "TIMEOUT";
    case ErrorReply::kDiskFull:
      return "DISKFULL";
    case ErrorReply::kTooBig:
      return "TOOBIG";
    case ErrorReply::kWrongType:
      return "WRONGTYPE";
    case ErrorReply::kPlanChanged:
      return "PLANCHANGED";
    case ErrorReply::kBusy:
      return "BUSY";
    case ErrorReply::kLoading:
      return "LOADING";
    case ErrorReply::kOverLimit:
      return "OOM";
  }
  return "ERR";
}

}  // namespace

void ReplyWriter::header(char mark, int64_t number) {
  std::array<char, 24> text;
  text[0] = mark;
  char* end = std::to_chars(text.data() + 1, text.data() + text.size() - 2, number).ptr;
  *end++ = '\r';
  *end++ = '\n';
  out_.append(text.data(), static_cast<size_t>(end - text.data()));
}

void ReplyWriter::line(std::string_view text) {
  for (const char c : text) out_.push_back(c == '\r' || c == '\n' ? ' ' : c);
  out_.append("\r\n");
}

void ReplyWriter::simple(std::string_view text) {
  out_.push_back('+');
  line(text);
}

void ReplyWriter::error(std::string_view text) {
  out_.push_back('-');
  line(text);
}

void ReplyWriter::error(const ErrorReply& error) {
  out_.push_back('-');
  out_.append(error_word(error.code));
  out_.push_back(' ');
  line(error.message);
}

void ReplyWriter::integer(int64_t value) {
  header(':', value);
}

void ReplyWriter::bulk(std::string_view text) {
  constexpr size_t kFrameBytes = 16;  // its length and the line ends
  out_.reserve(out_.size() + text.size() + kFrameBytes);
  header('$', static_cast<int64_t>(text.size()));
  out_.append(text);
  out_.append("\r\n");
}

void ReplyWriter::bulk_from(std::string& bytes, size_t offset) {
  const std::string_view text = std::string_view(bytes).substr(offset);
  if (!out_.empty() || text.size() < kTakenBytesMin) return bulk(text);
  header('$', static_cast<int64_t>(text.size()));
  bytes.replace(0, offset, out_);
  bytes.append("\r\n");
  out_.swap(bytes);
}

void ReplyWriter::raw_from(std::string& bytes) {
  if (bytes.size() < kTakenBytesMin) return raw(bytes);
  std::string taken = std::move(bytes);
  if (out_.size() + taken.size() > taken.capacity()) return raw(taken);
  out_ = std::move(taken.insert(0, out_));
}

void ReplyWriter::real(double value) {
  if (protocol_ == Protocol::kResp2) return bulk(storage::score_text(value));
  out_.push_back(',');
  line(storage::score_text(value));
}

void ReplyWriter::boolean(bool value) {
  if (protocol_ == Protocol::kResp2) return integer(value ? 1 : 0);
  out_.append(value ? "#t\r\n" : "#f\r\n");
}

void ReplyWriter::big_number(std::string_view digits) {
  if (protocol_ == Protocol::kResp2) return bulk(digits);
  out_.push_back('(');
  line(digits);
}

void ReplyWriter::push(size_t size) {
  header(protocol_ == Protocol::kResp3 ? '>' : '*', static_cast<int64_t>(size));
}

void ReplyWriter::null() {
  out_.append(protocol_ == Protocol::kResp3 ? "_\r\n" : "$-1\r\n");
}

void ReplyWriter::null_array() {
  out_.append(protocol_ == Protocol::kResp3 ? "_\r\n" : "*-1\r\n");
}

void ReplyWriter::array(size_t size) {
  header('*', static_cast<int64_t>(size));
}

void ReplyWriter::set(size_t size) {
  header(protocol_ == Protocol::kResp3 ? '~' : '*', static_cast<int64_t>(size));
}

void ReplyWriter::map(size_t size) {
  if (protocol_ == Protocol::kResp3) {
    header('%', static_cast<int64_t>(size));
  } else {
    array(2 * size);
  }
}

void ReplyWriter::verbatim(std::string_view text, std::string_view format) {
  if (protocol_ == Protocol::kResp2) return bulk(text);
  header('=', static_cast<int64_t>(text.size() + 4));
  out_.append(std::string(format).append(3, ' '), 0, 3).push_back(':');
  out_.append(text);
  out_.append("\r\n");
}

}  // namespace torc::node
