#include "daemon/node/data/causal_put_operation.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "daemon/node/base/text.h"
#include "daemon/node/data/causal_context.h"
#include "daemon/node/data/replica.h"
#include "storage/reconcile.h"

namespace torc::node {

using storage::CausalValue;
using storage::RecordView;
using storage::Version;

namespace {

static_assert(5 * kOversizeFactor * kSiblingBytesMax < kRecordBytesMax);

PutRequest put_of(const std::string& key) {
  PutRequest request;
  request.key = key;
  return request;
}

}  // namespace

ErrorReply large_siblings_error(size_t limit_factor) {
  return {ErrorReply::kTooBig, "the values of a causal key have at most " +
                                   std::to_string(kSiblingBytesMax * limit_factor) +
                                   " bytes together"};
}

CausalPutOperation::CausalPutOperation(OperationServices& services, RequestId request_id,
                                       uint32_t partition, CausalPutRequest request)
    : PutOperation(services, request_id, partition, put_of(request.key)),
      seen_before_(decode_context(request.context, request.key)),
      values_(std::move(request.values)),
      is_deletion_(values_.empty()),
      limit_factor_(request.is_oversize ? kOversizeFactor : 1),
      running_(services.causal_writes.try_emplace(request.key).first) {
  ++running_->second.count;
  is_causal_ = true;
  ask_.mutable_read()->set_key(std::move(request.key));
  ask_.mutable_read()->set_summary(true);  // it leaves out plain values only
}

CausalPutOperation::~CausalPutOperation() {
  CausalWrites& writes = running_->second;
  std::erase_if(writes.running, [this](const Version& version) {
    return std::ranges::count(written_, version) > 0;
  });
  if (--writes.count == 0) services().causal_writes.erase(running_);
}

bool CausalPutOperation::prepare() {
  switch (reading_) {
    case Reading::kToBegin:
      if (!seen_before_) {
        fail(ErrorReply::kError, "the context is not one that TORC.GETV gave for this key");
        return false;
      }
      reading_ = Reading::kRunning;
      read_.clear();
      met_atomic_ = false;
      closed_lowest_ = UINT64_MAX;
      closed_highest_ = 0;
      replies_ = QuorumTally(majority());
      for (uint32_t i = 0; i < owner_count(); ++i) {
        if (reachable(i)) ask(i);
      }
      return false;

    case Reading::kRunning:
      if (replies_.state() == QuorumTally::State::kPending) return false;
      if (replies_.state() == QuorumTally::State::kLost) {
        give_up();
        return false;
      }
      if (const uint64_t closed = closed_since(); closed_lowest_ < closed) {
        ask_.mutable_read()->set_closed(closed);
        reading_ = Reading::kToBegin;
        return choose_owners() && prepare();
      }
      reading_ = Reading::kDone;
      if (!use_read()) return false;
      break;

    case Reading::kDone:
      // While it waited for a version or a permit, another write may have put an earlier read in
      // place of this one (build_on), without what the context has seen.
      if (running_->second.closed == closed_lowest_) break;
      reading_ = Reading::kToBegin;
      return prepare();
  }
  const Version newest = running_->second.newest.newest();
  if (is_deletion_ && !newest) {
    succeed();  // no causal value was ever written, or all are purged
    return false;
  }
  if (!has_room_for(shared_bytes())) return false;
  keep_version(changes_nothing() ? newest : Version());
  // Late replies to the read must not be taken for replies to the write.
  return check_room() && choose_owners() && mint_versions();
}

void CausalPutOperation::on_merge_outcome(NodeId from, const MergeOutcome& outcome) {
  if (outcome.status != pb::OUTDATED) return PutOperation::on_merge_outcome(from, outcome);
  if (reading_ != Reading::kDone) return;
  ask_.mutable_read()->set_closed(std::max(ask_.read().closed(), outcome.stale.hlc));
  reading_ = Reading::kToBegin;
  make_anew();
  advance();
}

void CausalPutOperation::on_read_outcome(NodeId from, ReadOutcome outcome) {
  const auto index = index_of(from);
  if (reading_ != Reading::kRunning || !index) return;
  heard_from(*index);
  if (outcome.status == pb::OK && join_in(outcome.record)) {
    closed_lowest_ = std::min(closed_lowest_, outcome.closed);
    closed_highest_ = std::max(closed_highest_, outcome.closed);
    met_atomic_ |= outcome.is_atomic;
    replies_.agree(*index);
  } else if (outcome.status == pb::OK || !note_refusal(*index, outcome.status, outcome.epoch)) {
    replies_.fail(*index);
  }
  advance();
}

size_t CausalPutOperation::shared_bytes() const {
  size_t bytes = 0;
  for (const auto& sibling : running_->second.newest.siblings) bytes += sibling.value.size();
  return bytes;
}

uint64_t CausalPutOperation::closed_since() const {
  const bool may_be_purged = RecordView::parse(read_)->version.hlc <= closed_highest_;
  return std::max(running_->second.closed, may_be_purged ? closed_highest_ : 0);
}

bool CausalPutOperation::join_in(const std::string& record) {
  const auto mine = RecordView::parse(read_);
  auto theirs = RecordView::parse(record);
  if (!theirs) return false;
  theirs->value = {};
  std::string siblings;
  read_ = storage::encode(storage::join(*mine, *theirs, siblings));
  return true;
}

void CausalPutOperation::restart() {
  if (reading_ == Reading::kRunning) reading_ = Reading::kToBegin;
  PutOperation::restart();
}

void CausalPutOperation::resend() {
  if (reading_ != Reading::kRunning) return PutOperation::resend();
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if (!replies_.agreed(i) && !replies_.failed(i) && reachable(i)) ask(i);
  }
}

void CausalPutOperation::give_up() {
  if (reading_ != Reading::kRunning || may_be_stored()) return PutOperation::give_up();
  fail(ErrorReply::kUnavailable, "nothing was written, since the key could not be read first: " +
                                     who_answered(replies_.agreed_set(), replies_.failed_set()));
}

void CausalPutOperation::ask_leader() {
  // Some owners may have stored it, and either command may win.
  fail(ErrorReply::kTimeout, "an atomic command has claimed the key at the same time");
}

void CausalPutOperation::ask(uint32_t index) {
  if (waits_for_room()) return;  // a summary has all siblings
  send_read(index, ask_);
}

bool CausalPutOperation::use_read() {
  const auto record = RecordView::parse(read_);
  assert(record.has_value());
  const ExpiryClock& expiry = services().expiry;
  const uint64_t now = expiry.past_ms();
  const bool is_plain = !record->has_siblings() && (record->is_live(now) || met_atomic_);
  // The new version must be above it.
  if (is_plain || !runtime().observe(record->version.hlc)) {
    if (may_be_stored()) {
      give_up();
    } else if (is_plain && expiry.cannot_tell(record->expires_at())) {
      fail(no_time_error());
    } else if (is_plain) {
      fail(ErrorReply::kWrongType, wrong_type_text(false));
    } else {
      fail(ErrorReply::kUnavailable,
           "the key was written by a clock that is far ahead of this one");
    }
    return false;
  }
  build_on(*CausalValue::parse(record->causal));
  std::string().swap(read_);
  return true;
}

void CausalPutOperation::build_on(CausalValue read) {
  CausalWrites& writes = running_->second;
  if (closed_lowest_ == writes.closed) {
    writes.newest = storage::join(writes.newest, read);
    return;
  }
  // What was read before may have been deleted and purged since. This daemon's own writes are
  // needed: those that still run, and those that have ended during this read, which are above the
  // fence.
  for (const CausalValue::Sibling& sibling : writes.newest.siblings) {
    const Version& version = sibling.version;
    const bool is_recent = version.node == cluster().self && version.hlc > closed_lowest_;
    if (is_recent || std::ranges::count(writes.running, version) > 0) read.add(sibling);
  }
  writes.newest = std::move(read);
  writes.closed = closed_lowest_;
}

bool CausalPutOperation::check_room() {
  if (values_.empty()) return true;
  size_t count = values_.size();
  size_t bytes = 0;
  for (const std::string& value : values_) bytes += value.size();
  for (const CausalValue::Sibling& sibling : running_->second.newest.siblings) {
    if (storage::covers(*seen_before_, sibling.version)) continue;
    ++count;
    bytes += sibling.value.size();
  }
  const size_t unseen = count - values_.size();
  if (count > kSiblingsMax * limit_factor_) {
    fail(ErrorReply::kError, "the key already has " + std::to_string(unseen) +
                                 (unseen == 1 ? " value" : " values") +
                                 " that this write has not seen, and may have " +
                                 std::to_string(kSiblingsMax * limit_factor_) +
                                 ": read them with TORC.GETV and write with its context");
    return false;
  }
  if (bytes > kSiblingBytesMax * limit_factor_) {
    fail(large_siblings_error(limit_factor_));
    return false;
  }
  if (unseen > 0 && unseen < kSiblingsWarned && count >= kSiblingsWarned) {
    constexpr size_t kQuotedBytesMax = 64;
    runtime().warn_of_client("the causal key '" + printable(running_->first, kQuotedBytesMax) +
                             "' gets " + std::to_string(count) +
                             " values: its writers do not pass on the context of a read");
  }
  return true;
}

bool CausalPutOperation::mint_versions() {
  versions_.clear();
  while (versions_.size() + 1 < values_.size()) {
    const auto hlc = services().clock.mint();
    if (!hlc) return false;
    versions_.push_back({*hlc, cluster().self});
  }
  return true;
}

bool CausalPutOperation::replaces() const {
  return std::ranges::any_of(running_->second.newest.siblings, [this](const auto& sibling) {
    return storage::covers(*seen_before_, sibling.version);
  });
}

std::string CausalPutOperation::make_record(const Version& version) {
  CausalValue& newest = running_->second.newest;
  note_causal(replaces());
  if (values_.empty() && !changes_nothing()) newest.write(*seen_before_, version, std::nullopt);
  versions_.push_back(version);
  for (size_t i = 0; i < values_.size(); ++i) {
    newest.write(*seen_before_, versions_[i], std::move(values_[i]));
    written_.push_back(versions_[i]);
    running_->second.running.push_back(versions_[i]);
  }
  values_.clear();
  closed_ = std::max<uint64_t>(running_->second.closed, 1);
  const std::string causal = newest.encode();
  return storage::encode({.version = version, .tombstone = true, .causal = causal});
}

}  // namespace torc::node
