#include "storage/upgrade/old_record.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "storage/common/varint.h"
#include "storage/upgrade/old_record.pb.h"

namespace torc::storage {
namespace {

constexpr uint32_t kOldHeaderBytesMax = 1024;
constexpr uint64_t kClaimUndated = 1;  // format 2 stored no time with a claim

std::unexpected<Status> malformed_old(const char* what) {
  return std::unexpected(Status(StatusCode::kCorruption, std::string("malformed record: ") + what));
}

// What no writer can have meant; nullptr when the record makes sense.
const char* nonsense_in_old(const RecordView& record) {
  const auto& [expiry, ballot, log, claimed_at] = *record.old;
  if (!record.version) {
    if (record.version.node) return "a value version without a time";
    if (record.tombstone) return "a tombstone without a version";
    if (!record.value.empty()) return "a value without a version";
    if (!record.causal.empty()) return "siblings without a version";
    if (!expiry.version) return "neither a value nor an expiry";
  }
  if (ballot && ballot.hlc >= record.version.hlc) return "a ballot after its version";
  if (!ballot && (ballot != Version{} || !log.empty())) return "a log without a ballot";
  if (claimed_at != 0 && (ballot || !record.version)) return "a claim to no plain record";
  if (!ballot && !record.lock.empty()) return "a lock without a ballot";
  if (record.type != ValueType::kString && (!ballot || record.tombstone))
    return "a type of no atomic value";
  if (record.tombstone && !record.value.empty()) return "a tombstone with a value";
  if (record.is_shed && (!record.version || record.tombstone || !record.value.empty()))
    return "shed, but no value without its bytes";
  if (!expiry.version && expiry != Expiry{}) return "an expiry without a version";
  if (expiry.version && !expiry.of) return "an expiry of no value";
  if (!record.causal.empty()) {
    const auto causal = CausalValue::parse(record.causal);
    if (!causal || causal->newest() > record.version) return "malformed siblings";
  }
  return nullptr;
}

void apply_register(RecordView& record) {
  const Expiry& expiry = record.old->expiry;
  record.expiry_ms = expiry.of == record.version && !record.tombstone ? expiry.expires_at : 0;
}

std::string_view join_siblings(std::string_view a, std::string_view b, std::string& joined) {
  if (a.empty() || b.empty() || a == b) return std::max(a, b);
  std::string bytes = join(*CausalValue::parse(a), *CausalValue::parse(b)).encode();
  if (bytes == a) return a;
  if (bytes == b) return b;
  joined = std::move(bytes);
  return joined;
}

}  // namespace

Result<RecordView> parse_old(std::string_view encoded) {
  const auto piece = take_piece(encoded);
  if (!piece || piece->size() > kOldHeaderBytesMax) return malformed_old("bad header length");
  pb::RecordHeader header;
  if (!header.ParseFromArray(piece->data(), static_cast<int>(piece->size())))
    return malformed_old("the header is not a RecordHeader");
  if (header.type() > std::to_underlying(ValueType::kSortedSet))
    return malformed_old("no known type");
  const size_t before_lock = size_t{header.causal_bytes()} + header.log_bytes();
  const size_t before_value = before_lock + header.lock_bytes();
  if (before_value > encoded.size()) return malformed_old("the siblings or the log are cut off");
  RecordView record{
      .version = {header.hlc(), NodeId{header.node()}},
      .tombstone = header.tombstone(),
      .value = encoded.substr(before_value),
      .causal = encoded.substr(0, header.causal_bytes()),
      .is_shed = header.is_shed(),
      .type = static_cast<ValueType>(header.type()),
      .lock = encoded.substr(before_lock, header.lock_bytes()),
      .old = OldForm{
          .expiry = {.version = {header.expiry_hlc(), NodeId{header.expiry_node()}},
                     .of = {header.of_hlc(), NodeId{header.of_node()}},
                     .expires_at = header.expires_at()},
          .ballot = {header.ballot_hlc(), NodeId{header.ballot_node()}},
          .log = encoded.substr(header.causal_bytes(), header.log_bytes()),
          .claimed_at = header.is_claimed() ? std::max(header.claimed_at(), kClaimUndated) : 0}};
  if (const char* what = nonsense_in_old(record)) return malformed_old(what);
  apply_register(record);
  return record;
}

// Its header has 18 bytes: only `hlc` and `node`, each behind its tag.
bool is_old_bare_value(std::string_view encoded) {
  return encoded.size() > 18 && encoded[0] == 18 && encoded[1] == 0x09 && encoded[10] == 0x11;
}

std::string encode_old(const RecordView& record) {
  const auto& [expiry, ballot, log, claimed_at] = *record.old;
  pb::RecordHeader header;
  header.set_hlc(record.version.hlc);
  header.set_node(record.version.node.value);
  header.set_tombstone(record.tombstone);
  header.set_expiry_hlc(expiry.version.hlc);
  header.set_expiry_node(expiry.version.node.value);
  header.set_of_hlc(expiry.of.hlc);
  header.set_of_node(expiry.of.node.value);
  header.set_expires_at(expiry.expires_at);
  header.set_causal_bytes(static_cast<uint32_t>(record.causal.size()));
  header.set_ballot_hlc(ballot.hlc);
  header.set_ballot_node(ballot.node.value);
  header.set_log_bytes(static_cast<uint32_t>(log.size()));
  header.set_is_claimed(claimed_at != 0);
  if (claimed_at != kClaimUndated) header.set_claimed_at(claimed_at);
  header.set_is_shed(record.is_shed);
  header.set_type(std::to_underlying(record.type));
  header.set_lock_bytes(static_cast<uint32_t>(record.lock.size()));
  std::string out;
  append_piece(out, header.SerializeAsString());
  out.append(record.causal).append(log).append(record.lock).append(record.value);
  return out;
}

std::strong_ordering compare_old(const RecordView& a, const RecordView& b) {
  const auto order = [](const RecordView& record) {
    // A mere log replaces nothing, but needs a record with a version to stand in.
    const int format = !record.version        ? int{record.old.has_value()}
                       : record.is_only_log() ? 2
                       : record.old           ? 3
                                              : 4;
    return std::tuple(record.flush, format, record.old ? record.old->ballot : Version());
  };
  return order(a) <=> order(b);
}

RecordView join_old(RecordView winner, const RecordView& loser, std::string& siblings) {
  OldForm& joined = *winner.old;
  if (joined.ballot) return winner;
  const OldForm other = loser.old.value_or(OldForm());
  const auto order = [](const Expiry& expiry) {
    return std::tie(expiry.of, expiry.version, expiry.expires_at);
  };
  joined.claimed_at = std::max(joined.claimed_at, other.claimed_at);
  if (order(joined.expiry) < order(other.expiry)) joined.expiry = other.expiry;
  if (joined.expiry.of < winner.version || (joined.expiry.of == winner.version && winner.tombstone))
    joined.expiry = {};
  apply_register(winner);
  winner.causal = join_siblings(winner.causal, loser.causal, siblings);
  return winner;
}

CausalValue join(const CausalValue& a, const CausalValue& b) {
  constexpr auto kVersion = &CausalValue::Sibling::version;
  CausalValue joined{.seen = a.seen};
  for (const Version& version : b.seen) cover(joined.seen, version);
  for (const CausalValue::Sibling& sibling : a.siblings) {
    if (!covers(b.seen, sibling.version) ||
        std::ranges::binary_search(b.siblings, sibling.version, {}, kVersion)) {
      joined.siblings.push_back(sibling);
    }
  }
  for (const CausalValue::Sibling& sibling : b.siblings) {
    if (!covers(a.seen, sibling.version)) joined.siblings.push_back(sibling);
  }
  std::ranges::sort(joined.siblings, {}, kVersion);
  return joined;
}

}  // namespace torc::storage
