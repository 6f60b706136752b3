// List: a list, small or large. Operations at the left end of a flat list, and pushes on its right,
// do not go through its elements. Pure.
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

  // Returns the elements of a range. The span is valid until the next call.
  std::span<const std::string_view> elements(Range range);
  void for_each(Range range, const std::function<void(std::string_view)>& visitor,
                bool from_right = false);
  // Returns the places of the element, in the order in which the search meets them.
  std::vector<size_t> find(std::string_view element, const Search& search);

  // Pushes the elements one after the other.
  void push(bool at_right, Elements added);
  // REQUIRES: place < size() for set(), and place <= size() for insert().
  void set(size_t place, std::string_view element);
  void insert(size_t place, std::string_view element);
  void keep_only(Range range);
  // REQUIRES: the places are not empty, and in ascending order.
  void remove(std::span<const size_t> places);

 private:
  Elements read_;
};

}  // namespace torc::node::commands
