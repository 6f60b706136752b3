#include "storage/records/causal.h"

#include <xxhash.h>

#include <algorithm>
#include <cassert>
#include <iterator>
#include <utility>

#include "storage/common/hlc.h"
#include "storage/records/record.pb.h"

namespace torc::storage {
namespace {

// The low bits of a dot's node: its number, and above that whether it is logged.
constexpr uint64_t kLoggedBit = 1 << 20;

// Also true for some nodes of earlier formats, which are then kept longer than needed.
bool is_logged(const Version& dot) {
  return (dot.node.value & kLoggedBit) != 0;
}

Version version_of(const pb::CausalWrite& write) {
  return {write.hlc(), NodeId{write.node()}};
}

pb::CausalWrite& set_version(pb::CausalWrite& write, const Version& version) {
  write.set_hlc(version.hlc);
  write.set_node(version.node.value);
  return write;
}

void drop_updates(UpdateLog& log, uint64_t hlc) {
  log.dropped = std::max(log.dropped, hlc);
  std::erase_if(log.updates, [&](const Update& update) { return update.dot.hlc <= log.dropped; });
}

bool has(const CausalValue& value, const Version& version) {
  return std::ranges::binary_search(value.siblings, version, {}, &CausalValue::Sibling::version);
}

// What a writer cannot have meant.
bool is_sound(const CausalValue& value) {
  const auto not_rising = [](const auto& a, const auto& b) { return !(a < b); };
  const auto is_covered = [&](const auto& sibling) { return covers(value.seen, sibling.version); };
  return std::ranges::all_of(value.seen, [](const Version& version) { return bool(version); }) &&
         std::ranges::adjacent_find(value.seen, not_rising, &Version::node) == value.seen.end() &&
         std::ranges::adjacent_find(value.siblings, not_rising, &CausalValue::Sibling::version) ==
             value.siblings.end() &&
         std::ranges::all_of(value.siblings, is_covered) &&
         std::ranges::all_of(
             value.log.updates,
             [&](const Update& update) { return update.dot.hlc > value.log.dropped; }) &&
         std::ranges::adjacent_find(value.log.updates, not_rising, &Update::dot) ==
             value.log.updates.end();
}

}  // namespace

bool covers(const VersionVector& vector, const Version& write) {
  const auto at = std::ranges::lower_bound(vector, write.node, {}, &Version::node);
  return at != vector.end() && at->node == write.node && at->hlc >= write.hlc;
}

void cover(VersionVector& vector, const Version& write) {
  const auto at = std::ranges::lower_bound(vector, write.node, {}, &Version::node);
  if (at == vector.end() || at->node != write.node) {
    vector.insert(at, write);
  } else {
    *at = std::max(*at, write);
  }
}

Version dot_of(const Version& ballot, uint32_t number, bool is_logged) {
  assert(number < kLoggedBit);
  const uint64_t hash = XXH3_64bits(&ballot, sizeof ballot);
  return {ballot.hlc,
          NodeId{(hash & ~(2 * kLoggedBit - 1)) | (is_logged ? kLoggedBit : 0) | number}};
}

UpdateLog join(UpdateLog a, UpdateLog b) {
  UpdateLog joined{.dropped = a.dropped};
  std::vector<Update>& updates = joined.updates;
  updates.reserve(a.updates.size() + b.updates.size());
  // Of two copies of an update the one without the value comes first, and stays.
  std::merge(std::move_iterator(a.updates.begin()), std::move_iterator(a.updates.end()),
             std::move_iterator(b.updates.begin()), std::move_iterator(b.updates.end()),
             std::back_inserter(updates), [](const Update& left, const Update& right) {
               return left.dot != right.dot ? left.dot < right.dot : left.value < right.value;
             });
  updates.erase(std::ranges::unique(updates, {}, &Update::dot).begin(), updates.end());
  drop_updates(joined, b.dropped);
  // Only later ones take a value away, so it does not matter whether earlier ones are dropped
  // first.
  for (const Update& update : updates) {
    for (const Version& replaced : update.context) {
      const auto at = std::ranges::lower_bound(updates, replaced, {}, &Update::dot);
      if (at != updates.end() && at->dot == replaced && replaced < update.dot) at->value.reset();
    }
  }
  return joined;
}

void CausalValue::write(const VersionVector& context, const Version& version,
                        std::optional<std::string> value) {
  std::erase_if(siblings, [&](const Sibling& sibling) { return covers(context, sibling.version); });
  if (value && !covers(seen, version)) {
    siblings.insert(std::ranges::lower_bound(siblings, version, {}, &Sibling::version),
                    {version, *std::move(value)});
  }
  cover(seen, version);
  // Its writer may have read an update that has yet to arrive.
  for (const Version& replaced : context) {
    if (replaced && is_logged(replaced)) cover(seen, replaced);
  }
}

void CausalValue::apply_log() {
  for (const Update& update : log.updates) {
    if (update.dot.hlc > horizon) write(update.context, update.dot, update.value);
  }
}

std::vector<CausalValue::Sibling> CausalValue::current(bool has_expired) const {
  CausalValue applied = *this;
  if (has_expired) applied.siblings.clear();
  applied.apply_log();
  return std::move(applied.siblings);
}

bool CausalValue::lifts_lifetime(uint64_t since_hlc, uint64_t expiry_ms) const {
  return std::ranges::any_of(current(true), [=](const Sibling& logged) {
    return logged.version.hlc > since_hlc && logged.version.hlc < Hlc::from_ms(expiry_ms);
  });
}

void CausalValue::prune() {
  std::erase_if(seen, [this](const Version& version) {
    return (!is_logged(version) || version.hlc <= horizon) &&
           std::ranges::none_of(siblings, [&](const Sibling& sibling) {
             return sibling.version.node == version.node;
           });
  });
}

void CausalValue::trim_log() {
  drop_updates(log, horizon);
  for (Update& update : log.updates) {
    if (covers(seen, update.dot) && !has(*this, update.dot)) update.value.reset();
  }
}

void CausalValue::drop_bytes() {
  for (Sibling& sibling : siblings) sibling.value.clear();
  for (Update& update : log.updates) {
    if (update.value) update.value->clear();
  }
}

Version CausalValue::newest() const {
  return seen.empty() ? Version{} : std::ranges::max(seen);
}

Result<CausalValue> CausalValue::parse(std::string_view encoded) {
  pb::CausalValue message;
  const bool is_message = message.ParseFromArray(encoded.data(), static_cast<int>(encoded.size()));
  CausalValue value{.horizon = message.horizon(), .log = {.dropped = message.dropped()}};
  for (const pb::CausalWrite& write : message.seen()) value.seen.push_back(version_of(write));
  for (pb::CausalWrite& write : *message.mutable_siblings())
    value.siblings.push_back({version_of(write), std::move(*write.mutable_value())});
  for (pb::CausalUpdate& logged : *message.mutable_updates()) {
    Update& update = value.log.updates.emplace_back(version_of(logged.write()));
    for (const pb::CausalWrite& write : logged.context()) cover(update.context, version_of(write));
    if (logged.adds()) update.value = std::move(*logged.mutable_write()->mutable_value());
  }
  if (is_message && is_sound(value)) return value;
  return std::unexpected(Status(StatusCode::kCorruption, "a malformed causal value"));
}

std::string CausalValue::encode() const {
  pb::CausalValue message;
  for (const Version& version : seen) set_version(*message.add_seen(), version);
  for (const Sibling& sibling : siblings)
    set_version(*message.add_siblings(), sibling.version).set_value(sibling.value);
  message.set_horizon(horizon);
  message.set_dropped(log.dropped);
  for (const Update& update : log.updates) {
    pb::CausalUpdate& logged = *message.add_updates();
    set_version(*logged.mutable_write(), update.dot).set_value(update.value.value_or(""));
    for (const Version& version : update.context) set_version(*logged.add_context(), version);
    logged.set_adds(update.value.has_value());
  }
  return message.SerializeAsString();
}

UpdateLog log_of(std::string_view causal) {
  return causal.empty() ? UpdateLog() : CausalValue::parse(causal)->log;
}

std::string with_log(std::string_view causal, UpdateLog log) {
  CausalValue value = *CausalValue::parse(causal);
  value.log = std::move(log);
  return value.encode();
}

}  // namespace torc::storage
