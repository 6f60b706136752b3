// Dictionary: a hash or a set, small or large. Elements stand as in a flat value: in a hash each
// field is followed by its value. Fields whose lifetime has ended are not there. Pure.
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

  // The value of a field; an empty one for a member.
  std::optional<std::string_view> find(std::string_view name);
  Elements elements();
  // With each name and its value.
  void for_each(const std::function<void(std::string_view, std::string_view)>& visitor);
  // The same with its expiry. REQUIRES: the hash has lifetimes.
  void for_each_field(const std::function<void(std::string_view, storage::HashField)>& visitor);
  Elements elements_at(std::span<const size_t> places);
  // Answers a step of HSCAN or SSCAN. A flat one is answered at once, as Redis does.
  void scan(const ScanOptions& options);

  // They return how many names were new, or were there.
  size_t put(Elements elements, bool keeps_lifetimes = false);
  size_t remove(Elements names);
  // Of a set, without a look at each. REQUIRES: they differ, and are members.
  void remove_members(Elements names);

  // ---- A hash, field by field. The views must last until store_fields().

  // As set_field() has left it.
  std::optional<storage::HashField> field(std::string_view name) { return edit_of(name).after; }
  // Nullopt removes it. REQUIRES: a command either gives expiries, or only removes, unless the
  // hash has lifetimes.
  void set_field(std::string_view name, const std::optional<storage::HashField>& field);
  // Unless nothing was set, and nothing removed.
  void store_fields();

 private:
  struct Edit {
    std::optional<storage::HashField> stored{};  // it may have ended
    std::optional<storage::HashField> after{};
    bool is_set = false;
  };

  Edit& edit_of(std::string_view name);
  // Removes as many ended fields as the edits add, so that no writer can outrun their removal.
  void make_room();
  // Of the field with this key in the tree.
  uint64_t expiry_of(std::string_view key);
  bool has_ended(std::string_view key);
  // In the tree, of the fields at these places among those that have not ended.
  std::vector<size_t> ranks_of(std::span<const size_t> places);
  bool is_hash() const { return type_ == ValueType::kHash; }
  size_t stride() const { return is_hash() ? 2 : 1; }
  Elements elements_of(std::span<const Entry> found);
  // In the flat value.
  std::optional<size_t> place_of(std::string_view name);
  size_t put_into_tree(const Elements& elements);

  NameIndex index_{flat_, 2};
  Elements edited_;
  NameIndex edited_index_{edited_};
  std::vector<Edit> edits_;  // of these
};

}  // namespace torc::node::commands
