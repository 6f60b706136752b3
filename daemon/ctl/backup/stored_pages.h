// StoredPages: the pages of one large collection, from stores that nobody writes. The checksum
// tells which copy of a page belongs to the root, so any store may serve it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "storage/transactions/open_transactions.h"
#include "storage/tree/pages.h"

namespace torc::ctl {

// The record under a key of the engine; empty if the store lacks it, or cannot read it.
using storage::RecordLookup;

class StoredPages final : public storage::PageSource {
 public:
  StoredPages(std::span<const RecordLookup> stores, uint32_t partition)
      : stores_(stores), partition_(partition) {}

  std::optional<std::string_view> find(std::string_view key, const storage::PageId& id) override;
  // Ends the views that find() has returned.
  void forget() { found_.clear(); }

 private:
  const std::span<const RecordLookup> stores_;
  const uint32_t partition_;
  std::map<storage::PageId, std::string> found_;
};

}  // namespace torc::ctl
