#include "daemon/node/data/page_operation.h"

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

#include "storage/key_codec.h"
#include "storage/reconcile.h"
#include "storage/record.h"

namespace torc::node {

using storage::RecordView;

namespace {

// Whether the key belongs to a later page.
bool is_behind(const std::string& key, const ScanReply& page) {
  const uint64_t position = storage::position_of(key);
  return position == page.cursor ? !page.after || key > *page.after : position > page.cursor;
}

}  // namespace

PageOperation::PageOperation(OperationServices& services, RequestId request_id, uint32_t partition,
                             PageQuery query)
    : Operation(services, request_id, partition), query_(std::move(query)) {
  leave_out(query_.left_out);
}

void PageOperation::advance() {
  while (!finished()) {
    switch (stage_) {
      case Stage::kAsking: {
        address_owners(Rule::kJointReads);
        const auto quorum = quorum_of(query_.level);
        if (!quorum) return fail(ErrorReply::kError, quorum.error());
        if (!check_reachable(*quorum)) return;
        replies_ = QuorumTally(*quorum);
        stage_ = Stage::kReading;
        for (uint32_t i = 0; i < owner_count(); ++i) {
          if (reachable(i)) ask(i);
        }
        break;
      }

      case Stage::kReading:
        if (replies_.state() == QuorumTally::State::kPending) return;
        if (replies_.state() == QuorumTally::State::kLost) return give_up();
        if (lacks_time()) {
          if (time().has_no_time) give_up();  // it has waited long enough before
          return;
        }
        answer(query_.wants_differences ? find_differences() : join_pages());
        finish();
        break;
    }
  }
}

void PageOperation::on_page_outcome(NodeId from, PageOutcome&& outcome) {
  const auto index = index_of(from);
  if (stage_ != Stage::kReading || !index || replies_.agreed(*index)) return;
  heard_from(*index);
  if (outcome.status == pb::OK) {
    pages_[*index] = std::move(outcome.page);
    past_ms_ = std::max(past_ms_, services().expiry.past_by(outcome.expiry_floor));
    replies_.agree(*index);
  } else if (!note_refusal(*index, outcome.status, outcome.epoch)) {
    replies_.fail(*index);
  }
  advance();
}

void PageOperation::resend() {
  if (stage_ != Stage::kReading) return;
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if (!replies_.agreed(i) && !replies_.failed(i) && reachable(i)) ask(i);
  }
}

void PageOperation::give_up() {
  if (replies_.state() == QuorumTally::State::kMet && lacks_time()) {
    return fail(no_time_error());
  }
  const bool lost = replies_.state() == QuorumTally::State::kLost;
  std::string who = who_answered(replies_.agreed_set(), replies_.failed_set());
  if (lost) {
    fail(ErrorReply::kError, "storage failed: " + who);
  } else {
    fail(ErrorReply::kTimeout, std::move(who));
  }
}

void PageOperation::answer(Reply reply) {
  auto& receiver = query_.wants_differences ? services().healed : services().pages;
  receiver.emplace_back(request(), std::move(reply));
}

void PageOperation::ask(uint32_t index) {
  pb::PageRequest& page = *ask_.mutable_page();
  page.set_operation(id());
  page.set_epoch(epoch());
  page.set_partition(partition());
  page.set_from(query_.from);
  page.set_count(query_.keys_max);
  if (query_.after) page.set_after(*query_.after);
  // Else a few live keys among many expired ones would take a round trip for each `count` of those.
  if (!query_.wants_differences) page.set_now_ms(services().expiry.past_ms());
  tell_times(index, page);
  if (!is_self(index)) {
    send(index, ask_);
    return;
  }
  if (is_awaited(index)) return;  // storage always answers
  const pb::ReplicaStatus status = services().replica.read_page_local(page);
  if (!note_refusal(index, status, view().epoch())) await(index);
}

bool PageOperation::lacks_time() const {
  const ExpiryClock& expiry = services().expiry;
  // Below a majority a read promises nothing.
  if (query_.wants_differences || query_.wanted == ValueKind::kCausal || expiry.now_ms() ||
      !majority().is_met_by(replies_.agreed_set())) {
    return false;
  }
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if (!replies_.agreed(i)) continue;
    for (const auto& [key, encoded] : pages_[i].keys) {
      const auto record = RecordView::parse(encoded);
      if (record && expiry.cannot_tell(record->expires_at())) return true;
    }
  }
  return false;
}

ScanReply PageOperation::empty_page() const {
  ScanReply reply{.cursor = storage::kPositionsEnd, .keys = {}};
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if (!replies_.agreed(i)) continue;
    const storage::ReadPageResult& page = pages_[i];
    if (page.is_cut && !is_behind(page.keys.back().key, reply)) {
      reply.after = page.keys.back().key;
      reply.cursor = storage::position_of(*reply.after);
    } else if (!page.is_cut && page.next <= reply.cursor) {
      reply.after.reset();
      reply.cursor = page.next;
    }
  }
  return reply;
}

ScanReply PageOperation::find_differences() const {
  ScanReply reply = empty_page();
  struct Copies {
    std::string_view record;
    uint32_t count = 0;
    bool differ = false;
  };
  std::map<std::string_view, Copies> keys;
  uint32_t owners = 0;
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if (!replies_.agreed(i)) continue;
    ++owners;
    for (const auto& [key, record] : pages_[i].keys) {
      if (is_behind(key, reply)) continue;
      Copies& copies = keys[key];
      if (copies.count++ == 0) copies.record = record;
      copies.differ = copies.differ || copies.record != record;
    }
  }
  for (const auto& [key, copies] : keys) {
    if (copies.differ || copies.count < owners) reply.keys.emplace_back(key);
  }
  return reply;
}

ScanReply PageOperation::join_pages() const {
  ScanReply reply = empty_page();
  struct Joined {
    RecordView record;
    std::string siblings;
  };
  std::map<std::string_view, Joined> records;
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if (!replies_.agreed(i)) continue;
    for (const auto& [key, encoded] : pages_[i].keys) {
      const auto record = RecordView::parse(encoded);
      if (!record || is_behind(key, reply)) continue;
      Joined& known = records[key];
      known.record = storage::join(known.record, *record, known.siblings);
    }
  }
  const uint64_t now = services().expiry.past_ms();
  for (const auto& [key, known] : records) {
    if (!takes(query_.wanted, known.record.has_siblings())) continue;
    if (storage::is_reserved(key)) continue;
    if (!known.record.lock.empty()) {
      reply.locked.emplace_back(key);
      continue;
    }
    if (query_.type && known.record.type != query_.type) continue;
    if (known.record.is_live(std::max(now, past_ms_))) reply.keys.emplace_back(key);
  }
  return reply;
}

}  // namespace torc::node
