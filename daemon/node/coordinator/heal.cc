#include "daemon/node/coordinator/heal.h"

#include "daemon/node/coordinator/answers.h"
#include "daemon/node/values/causal_write.h"
#include "storage/keys/placed_keys.h"

namespace torc::node {
namespace {

Reply heal_reply(const HealRequest& request, const Row& row, ReplicaSet failed) {
  const Round& round = row.round;
  if (failed != 0) {
    return ErrorReply{round.full != 0 ? ErrorReply::kDiskFull : ErrorReply::kError,
                      "storage failed: " + round.names(failed)};
  }
  if (const std::optional<uint32_t> member = round.index_of(request.member);
      member && (round.answered >> *member & 1) == 0) {
    return ErrorReply{ErrorReply::kUnavailable, round.names(1u << *member) + " does not answer"};
  }
  return IntegerReply{row.stage == Row::Stage::kStoring ? 1 : 0};
}

}  // namespace

Task<> Heal::go() {
  set_terms(Ballot::kNone, {}, false);
  add_rows(storage::Wanted::kWhole);
  co_await ask();  // The row stays open for the store that judge() begins.
  drop_commands();
}

News Heal::judge(Row& row) {
  failed_ |= row.round.failed;
  if (row.stage != Row::Stage::kStoring) return spread_newest(row);
  finish(row);
  return News::kNone;
}

// Returns kBusy if the heal needs a ballot.
News Heal::spread_newest(Row& row) {
  const bool is_page = storage::is_page_key(request_.key);
  Copy& newest = row.copies.newest(row.round.all());
  // Only a write under a ballot may shorten the log of a causal key.
  if (can_trim(newest.view(), closed_by_all(row))) return News::kBusy;
  if ((row.round.answered & ~newest.stored_by) == 0) {
    finish(row);
    return News::kNone;
  }
  // A minority's record may be that of a failed write, and a round that has not seen it may be
  // under way.
  if (!row.quorum.is_met_by(newest.stored_by) && runtime_.keeps(Rule::kRepairFromMajority) &&
      !is_page) {
    return News::kBusy;
  }
  if (!newest.is_whole()) {
    rounds_.fetch(row, newest);
    return News::kNone;
  }
  // A page cannot go on under a ballot if one owner's purge fence lags, so it goes by the highest
  // fence. At worst a purged page comes back as garbage.
  const uint64_t closed = is_page ? row.heard.purge_fence_highest : row.heard.purge_fence_lowest;
  rounds_.store(row, {.closed = closed, .verb = Verb::kRepair}, std::move(newest.record),
                newest.stored_by | failed_);
  return News::kNone;
}

void Heal::on_setback(Row& row, News news) {
  if (news == News::kFailed) {
    fail(*row.error);
  } else if (storage::is_page_key(request_.key)) {
    // Only a checkpoint may give a page a new version.
    fail({ErrorReply::kUnavailable, "the page has changed meanwhile"});
  } else {
    carry_over(Mode::kWrite);
  }
}

void Heal::finish(Row& row) {
  answer(commands.front(), {heal_reply(request_, row, failed_)});
  rounds_.release(row);
}

void HealingWrite::finish(Row& row) {
  answer(commands.front(), {heal_reply(request_, row, row.round.failed)});
  rounds_.release(row);
}

}  // namespace torc::node
