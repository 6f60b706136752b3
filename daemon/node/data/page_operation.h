// PageOperation: reads the next keys of one partition, for a scan. It asks the owners as a get
// does, and joins what the level's number of them answer, as far as all of these have looked, so
// that a key whose write was acknowledged is not missed. Driven by the Coordinator, answered to the
// Scanner.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "daemon/node/data/operation.h"
#include "daemon/node/data/quorum_tally.h"

namespace torc::node {

struct PageQuery {
  uint32_t from = 0;  // the position to begin at (key_codec.h)
  uint32_t keys_max = 0;
  Level level;
  // The keys whose records differ between the owners, deleted and expired ones too; for the Healer.
  bool wants_differences = false;
  ValueKind wanted = ValueKind::kAny;
  std::vector<NodeId> left_out{};      // owners that are not asked
  std::optional<std::string> after{};  // as in storage::ReadPage
  std::optional<ValueType> type{};
};

class PageOperation final : public Operation {
 public:
  PageOperation(OperationServices& services, RequestId request_id, uint32_t partition,
                PageQuery query);

  void on_merge_outcome(NodeId /*from*/, const MergeOutcome& /*outcome*/) override {}
  void on_read_outcome(NodeId /*from*/, ReadOutcome /*outcome*/) override {}
  void on_page_outcome(NodeId from, PageOutcome&& outcome) override;

 private:
  enum class Stage {
    kAsking,   // no owner has been asked yet
    kReading,  // waits for the level's number of replies
  };

  void advance() override;
  void restart() override { stage_ = Stage::kAsking; }
  void resend() override;
  void give_up() override;
  // To the Scanner: a ScanReply whose cursor is the position to go on at, or an error.
  void answer(Reply reply) override;

  void ask(uint32_t index);
  // Some of the keys have a lifetime, and this daemon cannot tell whether it is over.
  bool lacks_time() const;
  // It ends where the first of the owners' pages ends: behind that, a key may lack its deletion.
  ScanReply empty_page() const;
  ScanReply join_pages() const;
  ScanReply find_differences() const;

  const PageQuery query_;
  Stage stage_ = Stage::kAsking;
  pb::Envelope ask_;
  QuorumTally replies_;
  uint64_t past_ms_ = 0;  // the highest ExpiryClock::past_by() of the replies
  std::array<storage::ReadPageResult, kReplicasMax> pages_{};  // of the owners that agreed
};

}  // namespace torc::node
