#include "storage/record.h"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/unknown_field_set.h>

#include <algorithm>
#include <array>
#include <cassert>
#include <optional>
#include <tuple>
#include <utility>

#include "storage/causal.h"
#include "storage/record.pb.h"

namespace torc::storage {
namespace {

// A header is at most 118 bytes today. Fields of later versions may make it longer; the limit keeps
// a damaged length from being believed.
constexpr size_t kHeaderBytesMax = 1024;
// RecordView::claimed_at of a claim that an older version has written.
constexpr uint64_t kClaimUndated = 1;

// The header of a bare value: its length, and then only `hlc` and `node`, each behind its tag.
constexpr size_t kBareHlcAt = 2;
constexpr size_t kBareNodeAt = 11;
constexpr char kHlcTag = 0x09;
constexpr char kNodeTag = 0x11;

uint64_t load_fixed(const char* bytes) {
  uint64_t number = 0;
  std::ignore = google::protobuf::io::CodedInputStream::ReadLittleEndian64FromArray(
      reinterpret_cast<const uint8_t*>(bytes), &number);
  return number;
}

std::unexpected<Status> malformed(const char* what) {
  return std::unexpected(Status(StatusCode::kCorruption, std::string("malformed record: ") + what));
}

// Takes the header's length off the front; nullopt when there is no canonical varint in range.
std::optional<size_t> take_header_length(std::string_view& bytes) {
  size_t length = 0;
  for (size_t i = 0; i < 2 && i < bytes.size(); ++i) {
    const auto byte = static_cast<uint8_t>(bytes[i]);
    length |= size_t{byte & 0x7fu} << (7 * i);
    if ((byte & 0x80u) != 0) continue;
    if (i > 0 && byte == 0) return std::nullopt;
    bytes.remove_prefix(i + 1);
    return length;
  }
  return std::nullopt;
}

// Fields are written in the order of their numbers, so those of later versions end the header.
// Nullopt if they do not.
std::optional<std::string_view> unknown_fields_of(const pb::RecordHeader& header,
                                                  std::string_view bytes) {
  static const auto* const reflection = pb::RecordHeader::GetReflection();
  const auto& fields = reflection->GetUnknownFields(header);
  if (fields.empty()) return std::string_view();
  std::string unknown;
  if (!fields.SerializeToString(&unknown) || !bytes.ends_with(unknown)) return std::nullopt;
  return bytes.substr(bytes.size() - unknown.size());
}

// What no writer can have meant; nullptr when the record makes sense.
const char* nonsense_in(const RecordView& record) {
  if (!record.version) {
    if (record.version.node) return "a value version without a time";
    if (record.tombstone) return "a tombstone without a version";
    if (!record.value.empty()) return "a value without a version";
    if (!record.causal.empty()) return "siblings without a version";
    if (!record.expiry.version) return "neither a value nor an expiry";
  }
  if (record.ballot && record.ballot.hlc >= record.version.hlc) return "a ballot after its version";
  if (!record.ballot && (record.ballot != Version{} || !record.log.empty()))
    return "a log without a ballot";
  if (record.claimed_at != 0 && (record.ballot || !record.version))
    return "a claim to no plain record";
  if (!record.ballot && !record.lock.empty()) return "a lock without a ballot";
  if (record.type != ValueType::kString && (!record.ballot || record.tombstone))
    return "a type of no atomic value";
  if (record.tombstone && !record.value.empty()) return "a tombstone with a value";
  if (record.is_shed && (!record.version || record.tombstone || !record.value.empty()))
    return "shed, but no value without its bytes";
  const Expiry& expiry = record.expiry;
  if (!expiry.version && expiry != Expiry{}) return "an expiry without a version";
  if (expiry.version && !expiry.of) return "an expiry of no value";
  if (!record.causal.empty()) {
    const auto causal = CausalValue::parse(record.causal);
    if (!causal || causal->newest() > record.version) return "malformed siblings";
  }
  return nullptr;
}

}  // namespace

bool RecordView::operator==(const RecordView& other) const {
  const auto without_value = [](const RecordView& record) {
    // Does not compile when a field is added.
    const auto& [written, deleted, bytes, lifetime, siblings, round, steps, claim, shed, kind,
                 holder, rest] = record;
    return std::tuple(written, deleted, bytes.size(), lifetime, siblings, round, steps, claim, shed,
                      kind, holder, rest);
  };
  return version == other.version && without_value(*this) == without_value(other) &&
         (value.data() == other.value.data() || value == other.value);
}

bool RecordView::has_siblings() const {
  return !causal.empty() && !CausalValue::parse(causal)->siblings.empty();
}

uint64_t RecordView::expires_at() const {
  const bool applies =
      version && !tombstone && expiry.of == version && lock.empty() && !has_siblings();
  return applies ? expiry.expires_at : 0;
}

bool RecordView::is_live(uint64_t now_ms) const {
  if (!is_key(*this) || (is_shed && !has_siblings())) return false;
  return expires_at() == 0 || expires_at() > now_ms;
}

// Built in place: to copy a view that was just written stalls the processor.
static Result<RecordView> bare_view(Version version, std::string_view value) {
  Result<RecordView> record;
  record->version = version;
  record->value = value;
  return record;
}

Result<RecordView> RecordView::parse(std::string_view encoded) {
  if (encoded.empty()) return RecordView{};
  if (is_bare_value(encoded)) {
    const Version version{load_fixed(&encoded[kBareHlcAt]), {load_fixed(&encoded[kBareNodeAt])}};
    if (version) return bare_view(version, encoded.substr(kBareHeadBytes));
  }
  const auto length = take_header_length(encoded);
  if (!length || *length > kHeaderBytesMax) return malformed("bad header length");
  if (*length > encoded.size()) return malformed("the header is cut off");
  pb::RecordHeader header;
  if (!header.ParseFromArray(encoded.data(), static_cast<int>(*length))) {
    return malformed("the header is not a RecordHeader");
  }
  const auto unknown = unknown_fields_of(header, encoded.substr(0, *length));
  if (!unknown) return malformed("the header is not a RecordHeader");
  encoded.remove_prefix(*length);
  if (header.type() > std::to_underlying(ValueType::kSortedSet)) return malformed("no known type");
  const size_t before_lock = size_t{header.causal_bytes()} + header.log_bytes();
  const size_t before_value = before_lock + header.lock_bytes();
  if (before_value > encoded.size()) return malformed("the siblings or the log are cut off");
  const RecordView record{
      .version = {header.hlc(), NodeId{header.node()}},
      .tombstone = header.tombstone(),
      .value = encoded.substr(before_value),
      .expiry = {.version = {header.expiry_hlc(), NodeId{header.expiry_node()}},
                 .of = {header.of_hlc(), NodeId{header.of_node()}},
                 .expires_at = header.expires_at()},
      .causal = encoded.substr(0, header.causal_bytes()),
      .ballot = {header.ballot_hlc(), NodeId{header.ballot_node()}},
      .log = encoded.substr(header.causal_bytes(), header.log_bytes()),
      .claimed_at = header.is_claimed() ? std::max(header.claimed_at(), kClaimUndated) : 0,
      .is_shed = header.is_shed(),
      .type = static_cast<ValueType>(header.type()),
      .lock = encoded.substr(before_lock, header.lock_bytes()),
      .unknown_fields = *unknown};
  if (const char* what = nonsense_in(record)) return malformed(what);
  return record;
}

bool is_bare_value(std::string_view encoded) {
  return encoded.size() >= kBareHeadBytes && encoded[0] == kBareHeadBytes - 1 &&
         encoded[kBareHlcAt - 1] == kHlcTag && encoded[kBareNodeAt - 1] == kNodeTag;
}

void append_bare_value(std::string& out, const Version& version, std::string_view value) {
  assert(version && version.node);
  std::array<char, kBareHeadBytes> head{kBareHeadBytes - 1, kHlcTag};
  head[kBareNodeAt - 1] = kNodeTag;
  using Coded = google::protobuf::io::CodedOutputStream;
  std::ignore =
      Coded::WriteLittleEndian64ToArray(version.hlc, reinterpret_cast<uint8_t*>(&head[kBareHlcAt]));
  std::ignore = Coded::WriteLittleEndian64ToArray(version.node.value,
                                                  reinterpret_cast<uint8_t*>(&head[kBareNodeAt]));
  out.append(head.data(), head.size());
  out.append(value);
}

std::string encode(const RecordView& record) {
  if (record == RecordView{}) return {};
  assert(nonsense_in(record) == nullptr);
  pb::RecordHeader header;
  header.set_hlc(record.version.hlc);
  header.set_node(record.version.node.value);
  header.set_tombstone(record.tombstone);
  header.set_expiry_hlc(record.expiry.version.hlc);
  header.set_expiry_node(record.expiry.version.node.value);
  header.set_of_hlc(record.expiry.of.hlc);
  header.set_of_node(record.expiry.of.node.value);
  header.set_expires_at(record.expiry.expires_at);
  header.set_causal_bytes(static_cast<uint32_t>(record.causal.size()));
  header.set_ballot_hlc(record.ballot.hlc);
  header.set_ballot_node(record.ballot.node.value);
  header.set_log_bytes(static_cast<uint32_t>(record.log.size()));
  header.set_is_claimed(record.claimed_at != 0);
  if (record.claimed_at != kClaimUndated) header.set_claimed_at(record.claimed_at);
  header.set_is_shed(record.is_shed);
  header.set_type(std::to_underlying(record.type));
  header.set_lock_bytes(static_cast<uint32_t>(record.lock.size()));
  using Coded = google::protobuf::io::CodedOutputStream;
  const size_t known_bytes = header.ByteSizeLong();
  const auto header_bytes = static_cast<uint32_t>(known_bytes + record.unknown_fields.size());
  const size_t length_bytes = Coded::VarintSize32(header_bytes);

  std::string out;
  out.reserve(length_bytes + header_bytes + record.causal.size() + record.log.size() +
              record.lock.size() + record.value.size());
  out.resize(length_bytes + known_bytes);
  static_cast<void>(header.SerializeWithCachedSizesToArray(
      Coded::WriteVarint32ToArray(header_bytes, reinterpret_cast<uint8_t*>(out.data()))));
  out.append(record.unknown_fields);
  out.append(record.causal);
  out.append(record.log);
  out.append(record.lock);
  out.append(record.value);
  return out;
}

}  // namespace torc::storage
