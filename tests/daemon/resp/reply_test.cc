#include "daemon/resp/wire.h"

#include <doctest/doctest.h>

#include <limits>

#include "daemon/resp/wire.h"

namespace torc::resp::reply_test {
namespace {

template <typename Write>
std::string written(Protocol protocol, Write write) {
  std::string out;
  ReplyWriter writer(out, protocol);
  write(writer);
  return out;
}

template <typename Write>
std::string in_resp2(Write write) {
  return written(Protocol::kResp2, write);
}

template <typename Write>
std::string in_resp3(Write write) {
  return written(Protocol::kResp3, write);
}

}  // namespace

TEST_CASE("reply: what both protocols know looks the same in both") {
  const auto all = [](ReplyWriter& w) {
    w.simple("OK");
    w.error("ERR no");
    w.integer(-7);
    w.bulk("a\r\nb");
    w.array(2);
  };
  CHECK(in_resp2(all) == "+OK\r\n-ERR no\r\n:-7\r\n$4\r\na\r\nb\r\n*2\r\n");
  CHECK(in_resp3(all) == in_resp2(all));
}

TEST_CASE("reply: a large value is sent from the memory that it was read into") {
  for (const size_t size : {size_t{3}, ReplyWriter::kTakenBytesMin, size_t{1} << 20}) {
    for (const std::string before : {"", "+OK\r\n"}) {
      CAPTURE(size);
      const std::string value(size, 'v');
      std::string record = "the header of a record" + value;
      const char* const memory = record.data();
      std::string out = before;
      ReplyWriter(out, Protocol::kResp2).bulk_from(record, record.size() - size);
      CHECK(out == before + "$" + std::to_string(size) + "\r\n" + value + "\r\n");
      CHECK((out.data() == memory) == (before.empty() && size >= ReplyWriter::kTakenBytesMin));
    }
  }
}

TEST_CASE("reply: what only RESP3 knows is written in RESP2 as its clients expect it") {
  const auto null = [](ReplyWriter& w) { w.null(); };
  CHECK(in_resp2(null) == "$-1\r\n");
  CHECK(in_resp3(null) == "_\r\n");
  const auto null_array = [](ReplyWriter& w) { w.null_array(); };
  CHECK(in_resp2(null_array) == "*-1\r\n");
  CHECK(in_resp3(null_array) == "_\r\n");
  const auto map = [](ReplyWriter& w) { w.map(3); };
  CHECK(in_resp2(map) == "*6\r\n");
  CHECK(in_resp3(map) == "%3\r\n");
  const auto verbatim = [](ReplyWriter& w) { w.verbatim("hello"); };
  CHECK(in_resp2(verbatim) == "$5\r\nhello\r\n");
  CHECK(in_resp3(verbatim) == "=9\r\ntxt:hello\r\n");
}

TEST_CASE("reply: no error can break out of its line") {
  CHECK(in_resp2([](ReplyWriter& w) { w.error("ERR a\r\n+OK\r\n"); }) == "-ERR a  +OK  \r\n");
  CHECK(in_resp2([](ReplyWriter& w) { w.simple("a\nb"); }) == "+a b\r\n");
}

TEST_CASE("reply: the Node's errors begin with the word of their code") {
  const auto said = [](node::ErrorReply::Code code) {
    return in_resp2([code](ReplyWriter& w) { w.error(node::ErrorReply{code, "x"}); });
  };
  CHECK(said(node::ErrorReply::kError) == "-ERR x\r\n");
  CHECK(said(node::ErrorReply::kUnavailable) == "-UNAVAILABLE x\r\n");
  CHECK(said(node::ErrorReply::kTimeout) == "-TIMEOUT x\r\n");
  CHECK(said(node::ErrorReply::kDiskFull) == "-DISKFULL x\r\n");
  CHECK(said(node::ErrorReply::kTooBig) == "-TOOBIG x\r\n");
  CHECK(said(node::ErrorReply::kWrongType) == "-WRONGTYPE x\r\n");
}

TEST_CASE("words: quoted text is printable and bounded") {
  CHECK(escaped("a\r\n\xff", 100) == "a\\x0d\\x0a\\xff");
  CHECK(escaped("abcdef", 3) == "abc");
  CHECK(escaped("ab\n", 5) == "ab");
}

}  // namespace torc::resp::reply_test
