#include "storage/causal.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "storage/record.pb.h"

namespace torc::storage {
namespace {

// Makes the vector cover `write`.
void cover(VersionVector& vector, const Version& write) {
  const auto at = std::ranges::lower_bound(vector, write.node, {}, &Version::node);
  if (at == vector.end() || at->node != write.node) {
    vector.insert(at, write);
  } else {
    *at = std::max(*at, write);
  }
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
         std::ranges::all_of(value.siblings, is_covered);
}

}  // namespace

bool covers(const VersionVector& vector, const Version& write) {
  const auto at = std::ranges::lower_bound(vector, write.node, {}, &Version::node);
  return at != vector.end() && at->node == write.node && at->hlc >= write.hlc;
}

void CausalValue::write(const VersionVector& context, const Version& version,
                        std::optional<std::string> value) {
  assert(version > newest());
  std::erase_if(siblings, [&](const Sibling& sibling) { return covers(context, sibling.version); });
  cover(seen, version);
  if (value) siblings.push_back({version, *std::move(value)});
}

Version CausalValue::newest() const {
  return seen.empty() ? Version{} : std::ranges::max(seen);
}

Result<CausalValue> CausalValue::parse(std::string_view encoded) {
  pb::CausalValue message;
  const bool is_message = message.ParseFromArray(encoded.data(), static_cast<int>(encoded.size()));
  CausalValue value;
  for (const pb::CausalWrite& write : message.seen()) {
    value.seen.push_back({write.hlc(), NodeId{write.node()}});
  }
  for (pb::CausalWrite& write : *message.mutable_siblings()) {
    value.siblings.push_back(
        {{write.hlc(), NodeId{write.node()}}, std::move(*write.mutable_value())});
  }
  if (is_message && is_sound(value)) return value;
  return std::unexpected(Status(StatusCode::kCorruption, "a malformed causal value"));
}

std::string CausalValue::encode() const {
  pb::CausalValue message;
  for (const Version& version : seen) {
    pb::CausalWrite& write = *message.add_seen();
    write.set_hlc(version.hlc);
    write.set_node(version.node.value);
  }
  for (const Sibling& sibling : siblings) {
    pb::CausalWrite& write = *message.add_siblings();
    write.set_hlc(sibling.version.hlc);
    write.set_node(sibling.version.node.value);
    write.set_value(sibling.value);
  }
  return message.SerializeAsString();
}

CausalValue join(const CausalValue& a, const CausalValue& b) {
  CausalValue joined{.seen = a.seen};
  for (const Version& version : b.seen) cover(joined.seen, version);
  for (const CausalValue::Sibling& sibling : a.siblings) {
    if (has(b, sibling.version) || !covers(b.seen, sibling.version)) {
      joined.siblings.push_back(sibling);
    }
  }
  for (const CausalValue::Sibling& sibling : b.siblings) {
    if (!covers(a.seen, sibling.version)) joined.siblings.push_back(sibling);
  }
  std::ranges::sort(joined.siblings, {}, &CausalValue::Sibling::version);
  return joined;
}

}  // namespace torc::storage
