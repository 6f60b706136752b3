// The records that this daemon has as an owner, without a round, and on any thread. They may be out
// of date: a key's is only a guess, and a page counts by its checksum.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "daemon/node/base/interface/env.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/owners.h"
#include "storage/keys/placed_keys.h"
#include "storage/tree/pages.h"

namespace torc::node {

inline std::string key_of_page(const ClusterView& view, std::string_view key,
                               const storage::PageId& id) {
  return storage::page_key({view.partition_of(key), id.generation, std::string(key)}, id.number);
}

// Null unless the record holds that very page.
inline std::shared_ptr<const std::string> page_in(std::string_view record,
                                                  const storage::PageId& id) {
  const auto found = storage::RecordView::parse(record);
  if (!found || !is_key(*found) || storage::page_checksum(found->value) != id.checksum)
    return nullptr;
  return std::make_shared<const std::string>(found->value);
}

class OwnCopies {
 public:
  OwnCopies() = default;
  OwnCopies(const ClusterState& cluster, Env& env)
      : view_(cluster.view), self_(cluster.self), env_(&env) {}

  explicit operator bool() const { return env_ != nullptr; }

  // As Env::peek().
  std::optional<std::string> record(std::string_view key, bool may_read) const {
    const uint32_t partition = view_->partition_of(key);
    return contains(view_->owners(partition), self_) ? env_->peek(partition, key, may_read)
                                                     : std::nullopt;
  }

  // Null unless it is in memory.
  std::shared_ptr<const std::string> page(std::string_view key, const storage::PageId& id) const {
    return page_in(record(key_of_page(*view_, key, id), false).value_or(""), id);
  }

 private:
  decltype(ClusterState::view) view_;
  NodeId self_{};
  Env* env_ = nullptr;
};

}  // namespace torc::node
