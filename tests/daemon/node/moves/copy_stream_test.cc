#include "daemon/node/moves/copy_stream.h"

#include <doctest/doctest.h>

namespace torc::node::copy_stream_test {
namespace {

pb::CopyRequest asked(const CopyStream& stream) {
  pb::CopyRequest request;
  request.set_after("of an earlier request");
  stream.ask(request);
  return request;
}

// The answer to what the stream asks now.
pb::CopyReply answer(const CopyStream& stream, uint32_t finished, const std::string& last_key) {
  const pb::CopyRequest request = asked(stream);
  pb::CopyReply reply;
  reply.set_session(request.session());
  reply.set_partition(request.partitions(0));
  if (request.has_after()) reply.set_after(request.after());
  reply.set_finished(finished);
  reply.set_last_key(last_key);
  return reply;
}

std::vector<uint32_t> partitions_of(const pb::CopyRequest& request) {
  return {request.partitions().begin(), request.partitions().end()};
}

TEST_CASE("copy stream: it asks behind the last block until every partition is there") {
  CopyStream stream(9, {4, 2, 7}, "m");
  CHECK(asked(stream).session() == 9);
  CHECK(partitions_of(asked(stream)) == std::vector<uint32_t>{4, 2, 7});
  CHECK(asked(stream).after() == "m");

  CHECK(stream.advance(answer(stream, 0, "q")).empty());
  CHECK(partitions_of(asked(stream)) == std::vector<uint32_t>{4, 2, 7});
  CHECK(asked(stream).after() == "q");

  // The rest of 4, and a part of 2.
  CHECK(stream.advance(answer(stream, 1, "b")) == std::vector<uint32_t>{4});
  CHECK(partitions_of(asked(stream)) == std::vector<uint32_t>{2, 7});
  CHECK(asked(stream).after() == "b");

  // The rest of 2, and nothing of 7.
  CHECK(stream.advance(answer(stream, 1, "")) == std::vector<uint32_t>{2});
  CHECK(partitions_of(asked(stream)) == std::vector<uint32_t>{7});
  CHECK(!asked(stream).has_after());

  CHECK(stream.advance(answer(stream, 1, "")) == std::vector<uint32_t>{7});
  CHECK(stream.is_received());
}

TEST_CASE("copy stream: what the source has purged counts from the last block to the end of this") {
  const CopyStream stream(9, {4, 2, 7}, "m");
  pb::CopyReply reply = answer(stream, 1, "b");
  for (const uint64_t hlc : {50, 60}) reply.add_purged(hlc);
  const auto ranges = stream.purged(reply);
  REQUIRE(ranges.size() == 2);
  CHECK(ranges[0].partition == 4);
  CHECK(ranges[0].after == "m");
  CHECK(!ranges[0].last);
  CHECK(ranges[0].hlc == 50);
  CHECK(ranges[1].partition == 2);
  CHECK(!ranges[1].after);
  CHECK(ranges[1].last == "b");
  CHECK(ranges[1].hlc == 60);
  reply.set_purged(0, 0);  // nothing, ever
  CHECK(stream.purged(reply).size() == 1);
  reply.clear_purged();  // from a daemon that does not tell
  CHECK(stream.purged(reply).empty());
}

TEST_CASE("copy stream: only the answer to its last request fits") {
  CopyStream stream(9, {4, 2}, {});
  const pb::CopyReply first = answer(stream, 0, "b");
  CHECK(stream.fits(first));

  pb::CopyReply other = first;
  other.set_session(8);
  CHECK(!stream.fits(other));
  other = first;
  other.set_partition(2);
  CHECK(!stream.fits(other));
  other = first;
  other.set_after("");
  CHECK(!stream.fits(other));
  other = first;
  other.set_finished(3);  // more than there are
  CHECK(!stream.fits(other));

  (void)stream.advance(first);
  CHECK(!stream.fits(first));  // doubled
  const pb::CopyReply second = answer(stream, 2, "");
  CHECK(stream.fits(second));
  (void)stream.advance(second);
  CHECK(!stream.fits(second));
}

}  // namespace
}  // namespace torc::node::copy_stream_test
