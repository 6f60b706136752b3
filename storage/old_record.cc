#include "storage/old_record.h"

#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include "storage/causal.h"
#include "storage/record.pb.h"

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
  google::protobuf::io::CodedInputStream input(reinterpret_cast<const uint8_t*>(encoded.data()),
                                               static_cast<int>(encoded.size()));
  uint32_t length = 0;
  if (!input.ReadVarint32(&length) || length > kOldHeaderBytesMax)
    return malformed_old("bad header length");
  encoded.remove_prefix(static_cast<size_t>(input.CurrentPosition()));
  if (length > encoded.size()) return malformed_old("the header is cut off");
  pb::RecordHeader header;
  if (!header.ParseFromArray(encoded.data(), static_cast<int>(length)))
    return malformed_old("the header is not a RecordHeader");
  encoded.remove_prefix(length);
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
  using Coded = google::protobuf::io::CodedOutputStream;
  const auto header_bytes = static_cast<uint32_t>(header.ByteSizeLong());
  std::string out(Coded::VarintSize32(header_bytes) + header_bytes, '\0');
  static_cast<void>(header.SerializeWithCachedSizesToArray(
      Coded::WriteVarint32ToArray(header_bytes, reinterpret_cast<uint8_t*>(out.data()))));
  out.append(record.causal).append(log).append(record.lock).append(record.value);
  return out;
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

}  // namespace torc::storage
