#include "daemon/node/values/causal_context.h"

#include <absl/strings/str_cat.h>

#include <utility>

#include "daemon/input/number.h"
#include "placement/hash.h"

#include "daemon/node/base/shared/key_log.h"

namespace torc::node {
namespace {

constexpr size_t kDigits = 16;

void append_hex(std::string& text, uint64_t value) {
  absl::StrAppend(&text, absl::Hex(value, absl::kZeroPad16));
}

// REQUIRES: `at` is at least kDigits before the end.
std::optional<uint64_t> hex_at(std::string_view text, size_t at) {
  return input::to_number<uint64_t>(text.substr(at, kDigits), 16);
}

}  // namespace

std::string encode_context(const storage::VersionVector& seen, std::string_view key) {
  std::string text;
  for (const storage::Version& version : seen) {
    append_hex(text, version.hlc);
    append_hex(text, version.node.value);
  }
  if (!text.empty()) append_hex(text, placement::hash_pair(key, text));
  return text;
}

std::optional<storage::VersionVector> decode_context(std::string_view text, std::string_view key) {
  storage::VersionVector seen;
  if (text.empty()) return seen;
  if (text.size() % (2 * kDigits) != kDigits) return std::nullopt;
  const size_t check_at = text.size() - kDigits;
  if (hex_at(text, check_at) != placement::hash_pair(key, text.substr(0, check_at))) {
    return std::nullopt;
  }
  for (size_t at = 0; at < check_at; at += 2 * kDigits) {
    const auto hlc = hex_at(text, at);
    const auto node = hex_at(text, at + kDigits);
    if (!hlc || !node) return std::nullopt;
    storage::cover(seen, {*hlc, NodeId{*node}});
  }
  return seen;
}

CausalReply causal_reply(std::string_view key, const storage::RecordView& record,
                         uint64_t past_ms) {
  CausalReply reply;
  if (record.causal.empty()) return reply;
  const storage::CausalValue causal = *storage::CausalValue::parse(record.causal);
  const bool has_expired = record.tombstone && record.expiry_ms != 0 &&
                           record.expiry_ms <= past_ms &&
                           !causal.lifts_lifetime(KeyLog::of(record).made, record.expiry_ms);
  storage::VersionVector seen;
  for (auto& sibling : causal.current(has_expired)) {
    storage::cover(seen, sibling.version);
    reply.values.push_back(std::move(sibling.value));
  }
  reply.context = encode_context(seen, key);
  return reply;
}

std::string wrong_type_text(bool is_causal) {
  return is_causal ? "the key is causal: use TORC.GETV, TORC.SETV and TORC.DELV"
                   : "the key holds a plain value, not causal ones";
}

}  // namespace torc::node
