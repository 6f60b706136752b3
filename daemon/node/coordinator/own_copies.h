// OwnCopies: reads the records that this daemon has as an owner, without a round and from any
// thread. They may be out of date, so a key's record serves only as a guess, and a page is accepted
// only if its checksum matches.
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

// Returns the page's bytes, or null if the record is not exactly that page.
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

  // Returns the key's record as Env::peek() does, or nullopt if this daemon does not own the key.
  std::optional<std::string> record(std::string_view key, bool may_read) const {
    const uint32_t partition = view_->partition_of(key);
    return contains(view_->owners(partition), self_) ? env_->peek(partition, key, may_read)
                                                     : std::nullopt;
  }

  // Returns null unless the page is in this daemon's memory.
  std::shared_ptr<const std::string> page(std::string_view key, const storage::PageId& id) const {
    return page_in(record(key_of_page(*view_, key, id), false).value_or(""), id);
  }

 private:
  decltype(ClusterState::view) view_;
  NodeId self_{};
  Env* env_ = nullptr;
};

}  // namespace torc::node
