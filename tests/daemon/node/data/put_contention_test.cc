// A write that faster writers of its key keep overtaking.
#include <doctest/doctest.h>

#include "tests/daemon/node/data/data_env.h"

namespace torc::node::put_contention_test {
namespace {

// The own disk takes the present attempt; both others have a newer version, or fence.
void overtake(DataEnv& env, pb::ReplicaStatus status = pb::STALE, bool has_value = false) {
  const pb::MergeRequest merge = env.take_merge(2);
  env.sent.clear();
  env.run_storage();
  pb::Envelope message;
  pb::MergeReply& reply = *message.mutable_merge_reply();
  reply.set_operation(merge.operation());
  reply.set_status(status);
  reply.set_stale_hlc(storage::RecordView::parse(merge.record()).value().version.hlc + 1);
  reply.set_before_hlc(reply.stale_hlc());
  reply.set_before_node(id_of(3).value);
  reply.set_existed(has_value);
  for (const int member : {2, 3}) {
    message.set_from(id_of(member).value);
    env.coordinator->on_merge_reply(message);
  }
}

TEST_CASE("put: once a majority has told its versions, faster writers do not starve it") {
  DataEnv env;
  const RequestId put = env.put("k", "v");
  SUBCASE("at its first attempt") {}
  SUBCASE("a fence tells nothing of earlier writes") {
    overtake(env, pb::CLOSED);
  }
  SUBCASE("nor do replies from before a disk was in doubt") {
    overtake(env);
    for (const bool is_doubtful : {true, false}) {
      env.sent.clear();
      env.context.disk.is_doubtful = is_doubtful;
      env.coordinator->on_doubt_changed();
    }
  }
  overtake(env);
  CHECK_FALSE(env.answered(put));
  overtake(env, pb::STALE, true);
  REQUIRE(env.reply<PutReply>(put) != nullptr);
  CHECK_FALSE(env.reply<PutReply>(put)->existed);  // it has not replaced the value that wins
}

}  // namespace
}  // namespace torc::node::put_contention_test
