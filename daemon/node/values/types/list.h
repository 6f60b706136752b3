// List: a list, small or large. At the left end of a flat one, and to push on its right, it does
// not go through the elements. Pure.
#pragma once

#include <functional>
#include <span>
#include <string_view>
#include <vector>

#include "daemon/node/values/types/stored_collection.h"

namespace torc::node::commands {

class List : public StoredCollection {
 public:
  List(Call& call, size_t word) : StoredCollection(call, word, ValueType::kList) {}

  struct Search {
    bool from_right = false;
    size_t matches_max = SIZE_MAX;
    size_t looked_at_max = SIZE_MAX;
  };

  // They last until the next call.
  std::span<const std::string_view> elements(Range range);
  void for_each(Range range, const std::function<void(std::string_view)>& visitor,
                bool from_right = false);
  // Its places, in the order in which they are met.
  std::vector<size_t> find(std::string_view element, const Search& search);

  // One after the other.
  void push(bool at_right, Elements added);
  // REQUIRES: place < size(), or place <= size() to insert
  void set(size_t place, std::string_view element);
  void insert(size_t place, std::string_view element);
  void keep_only(Range range);
  // REQUIRES: there are some, in ascending order.
  void remove(std::span<const size_t> places);

 private:
  Elements read_;
};

}  // namespace torc::node::commands
