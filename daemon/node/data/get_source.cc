// How a GetOperation gets a large value from one owner, the source, and summaries from the others.
#include <algorithm>
#include <bit>
#include <optional>
#include <utility>

#include "daemon/node/data/get_operation.h"

namespace torc::node {

using storage::RecordView;

namespace {

// As much of this summary's record as a join with `known` needs, if that is at hand: an older plain
// value is not needed, and the same one, as after an EXPIRE, is in `known`.
std::optional<std::string> completed(const ReadOutcome& summary, const std::string& known) {
  const auto mine = RecordView::parse(known);
  const auto theirs = RecordView::parse(summary.record);
  if (!mine || !theirs || mine->ballot || theirs->ballot) return std::nullopt;
  if (mine->version > theirs->version) return summary.record;
  if (mine->version != theirs->version || mine->value.size() != summary.left_out)
    return std::nullopt;
  return std::string(summary.record).append(mine->value);
}

}  // namespace

bool GetOperation::is_source_late() const {
  if (!source_) return false;
  const Duration silence = silence_of(*source_);
  // This daemon's own reads do not get lost, but wait for others. To read the record elsewhere,
  // too, would make all of them slower.
  if (index_of(context().self) == source_) return silence >= kReadWaitMax;
  // Likewise, a member that keeps sending large records has a queue of them.
  const auto sending = services().sending_until.find(owner(*source_));
  const bool has_queue =
      sending != services().sending_until.end() && context().now.at < sending->second;
  const size_t bytes = summaries_.front().second.left_out;
  const Duration patience = carrying_time(bytes) + (has_queue ? kReadWaitMax : Duration(0));
  // The next needs time, too. But on a link that is slow for all, it would only delay the first.
  return silence >= std::min(patience, carrying_time(kValueBytesMax)) &&
         services().fetches.is_overdue(context().now.at, bytes, silence, time_limit() * 3 / 5);
}

bool GetOperation::is_fetching() const {
  return stage_ == Stage::kReading &&
         (source_ ? awaits_source() && !is_source_guessed_ : replies_.agreed_set() == 0);
}

void GetOperation::choose_source(ReplicaSet asked) {
  const auto self = index_of(context().self);
  if (self && (asked >> *self & 1) != 0) return set_source(*self);  // needs no network
  // A large record comes from the owner whose summary is first. That takes one more round trip, but
  // to tell a silent source from one that is sending takes seconds.
  is_source_guessed_ = context().large_records.bytes_of(ask_.read().key()) == 0;
  source_.reset();
  if (is_source_guessed_) source_ = static_cast<uint32_t>(std::countr_zero(asked));
}

void GetOperation::use_summaries() {
  if (summaries_.empty()) return;
  for (auto& [index, summary] : std::exchange(summaries_, {})) {
    if (replies_.agreed(index) || replies_.failed(index)) continue;
    if (summary.is_summary_of(read_)) {
      note_holder(index);
    } else if (auto record = completed(summary, read_)) {
      note_record(index, *std::move(record));
    } else if (no_room_ || waits_for_room() || awaits_source()) {
      summaries_.emplace_back(index, std::move(summary));
    } else {
      set_source(index);
      ask(index, true);
    }
  }
}

}  // namespace torc::node
