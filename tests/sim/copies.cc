#include "tests/sim/copies.h"

#include <map>
#include <optional>

#include "daemon/node/base/util/text.h"
#include "storage/keys/key_codec.h"
#include "storage/keys/placed_keys.h"
#include "storage/records/garbage.h"
#include "storage/records/record.h"
#include "storage/tree/pages.h"

namespace torc::sim {
namespace {

std::string describe(const std::optional<std::string>& encoded) {
  if (!encoded) return "nothing";
  const auto record = storage::RecordView::parse(*encoded);
  if (!record) return "a broken record";
  return (record->tombstone ? "a tombstone"
                            : "'" + std::string(record->value.substr(0, 20)) + "'") +
         " of " + std::to_string(record->version.hlc) +
         (record->expires_at() != 0 ? " that expires" : "");
}

// What is left of it when it has expired; all of it if it never does.
std::optional<std::string> marker_of(const std::optional<std::string>& encoded) {
  const auto record = storage::RecordView::parse(encoded ? *encoded : std::string_view());
  if (!record || !storage::can_shed(*record, UINT64_MAX)) return encoded;
  return storage::encode(storage::shed(*record));
}

bool has_root(Disk& disk, const storage::Generation& generation) {
  const auto held = disk.read(storage::data_key(generation.partition, generation.key));
  const auto root = storage::RecordView::parse(held ? *held : std::string_view());
  return root && root->type != storage::ValueType::kString &&
         storage::generation_of(root->value) == generation.id;
}

}  // namespace

std::string find_leftover(Cluster& cluster) {
  for (size_t i = 0; i < cluster.size(); ++i) {
    if (cluster.is_gone(i) || !cluster.node(i).running()) continue;
    Disk& disk = cluster.node(i).disk();
    const std::string holder = "n" + std::to_string(i + 1) + " holds ";
    for (const storage::Mutation& stored : disk.copy()) {
      const auto name = storage::decode_data_key(stored.key);
      if (!name || !disk.read(stored.key)) continue;
      const auto record = storage::RecordView::parse(*stored.value);
      if (!record) continue;
      if (!record->lock.empty()) return holder + "an intent on " + node::printable(name->key, 24);
      if (record->tombstone) continue;
      if (storage::is_decision_key(name->key)) return holder + "a decision";
      if (!storage::is_page_key(name->key)) continue;
      if (const auto pages = storage::generation_of_page(name->key); !has_root(disk, pages))
        return holder + "a page of a former " + pages.key;
    }
  }
  return {};
}

std::string compare_copies(Cluster& cluster, const std::vector<std::string>& keys, bool purged) {
  std::map<std::string, size_t> machines;
  size_t asked = cluster.size();
  for (size_t i = 0; i < cluster.size(); ++i) {
    if (cluster.is_gone(i) || !cluster.node(i).running()) continue;
    machines["n" + std::to_string(i + 1)] = i;
    asked = i;
  }
  for (const std::string& key : keys) {
    const auto reply = cluster.call(asked, node::OwnersRequest{key});
    const auto* owners = reply ? std::get_if<node::OwnersReply>(&*reply) : nullptr;
    if (owners == nullptr) return "the owners of '" + key + "' are not known";
    const std::string engine_key = storage::data_key(owners->partition, key);
    std::optional<std::optional<std::string>> first;
    for (const node::OwnersReply::Owner& owner : owners->owners) {
      // After an abort a member can have a name like "n1-a437cebd".
      const auto machine = machines.find(owner.name.substr(0, owner.name.find('-')));
      if (machine == machines.end()) return owner.name + " does not run";
      std::optional<std::string> held = cluster.node(machine->second).disk().read(engine_key);
      if (!first) first = held;
      if (held != *first && marker_of(held) != marker_of(*first)) {
        return "of '" + key + "' " + owners->owners.front().name + " holds " + describe(*first) +
               ", and " + owner.name + " " + describe(held);
      }
      const auto record = storage::RecordView::parse(held ? *held : std::string_view());
      const bool is_over = record && held && !record->is_live(UINT64_MAX - 1);
      if (purged && is_over) {
        return "of '" + key + "' " + owner.name + " still holds " + describe(held);
      }
    }
  }
  return {};
}

}  // namespace torc::sim
