// Dictionary: a hash or a set, small or large. Elements stand as in a flat value: in a hash each
// field is followed by its value. Pure.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string_view>

#include "daemon/node/values/types/stored_collection.h"

namespace torc::node::commands {

class Dictionary : public StoredCollection {
 public:
  using StoredCollection::StoredCollection;

  // The value of a field; an empty one for a member.
  std::optional<std::string_view> find(std::string_view name);
  Elements elements();
  // With each name and its value.
  void for_each(const std::function<void(std::string_view, std::string_view)>& visitor);
  Elements elements_at(std::span<const size_t> places);
  // Answers a step of HSCAN or SSCAN. A flat one is answered at once, as Redis does.
  void scan(const ScanOptions& options);

  // They return how many names were new, or were there.
  size_t put(Elements elements);
  size_t remove(Elements names);

 private:
  bool is_hash() const { return type_ == ValueType::kHash; }
  size_t stride() const { return is_hash() ? 2 : 1; }
  Elements elements_of(std::span<const Entry> found) const;
  // In the flat value.
  std::optional<size_t> place_of(std::string_view name);
  size_t put_into_tree(const Elements& elements);

  NameIndex index_{flat_, 2};
};

}  // namespace torc::node::commands
