// Dictionary: a hash or a set, small or large. Lists of elements have the layout of a flat value,
// so in a hash each field is followed by its value. Fields whose lifetime has ended are invisible.
// Pure.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/values/types/stored_collection.h"
#include "storage/types/field_lifetimes.h"

namespace torc::node::commands {

class Dictionary : public StoredCollection {
 public:
  using StoredCollection::StoredCollection;

  // Returns the value of a field, or an empty value for a member of a set.
  std::optional<std::string_view> find(std::string_view name);
  Elements elements();
  // Calls the visitor with each name and its value.
  void for_each(const std::function<void(std::string_view, std::string_view)>& visitor);
  // Like for_each(), but it passes each field's expiry too. REQUIRES: the hash has lifetimes.
  void for_each_field(const std::function<void(std::string_view, storage::HashField)>& visitor);
  Elements elements_at(std::span<const size_t> places);
  // Answers one step of HSCAN or SSCAN. A flat collection is answered in one step, as in Redis.
  void scan(const ScanOptions& options);

  // put() returns how many names were new, and remove() how many were there.
  size_t put(Elements elements, bool keeps_lifetimes = false);
  size_t remove(Elements names);
  // Removes members of a set without looking them up. REQUIRES: they are distinct members.
  void remove_members(Elements names);

  // ---- Edits of a hash, field by field. The views must stay valid until store_fields().

  // Returns the field, with the changes that set_field() has made.
  std::optional<storage::HashField> field(std::string_view name) { return edit_of(name).after; }
  // Sets a field, or removes it if `field` is nullopt. REQUIRES: unless the hash has lifetimes, a
  // command either gives expiries or only removes fields.
  void set_field(std::string_view name, const std::optional<storage::HashField>& field);
  // Stores the edits, if any field was set or removed.
  void store_fields();

 private:
  struct Edit {
    std::optional<storage::HashField> stored{};  // The stored field may have ended.
    std::optional<storage::HashField> after{};
    bool is_set = false;
  };

  Edit& edit_of(std::string_view name);
  // Removes as many ended fields as the edits add, so that no writer can outrun their removal.
  void make_room();
  // Returns the expiry of the field that has this key in the tree.
  uint64_t expiry_of(std::string_view key);
  bool has_ended(std::string_view key);
  // Returns the ranks in the tree of the fields at these places. The places count only fields that
  // have not ended.
  std::vector<size_t> ranks_of(std::span<const size_t> places);
  bool is_hash() const { return type_ == ValueType::kHash; }
  size_t stride() const { return is_hash() ? 2 : 1; }
  Elements elements_of(std::span<const Entry> found);
  // Returns the name's index in the flat value.
  std::optional<size_t> place_of(std::string_view name);
  size_t put_into_tree(const Elements& elements);

  NameIndex index_{flat_, 2};
  Elements edited_;
  NameIndex edited_index_{edited_};
  std::vector<Edit> edits_;  // This has an edit for each name in `edited_`.
};

}  // namespace torc::node::commands
