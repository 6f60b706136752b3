// StringValue: the string at a key, flat or in pages (storage/types/paged_string.h). A command pays
// only for the bytes that it names. What cannot be read appears empty or as zeros, and makes the
// call void. After a write, the object and all views must not be used. Pure.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "daemon/node/values/types/stored_collection.h"
#include "storage/types/paged_string.h"

namespace torc::node::commands {

using storage::paged_string::Extent;

class StringValue {
 public:
  using Visitor = std::function<void(Extent)>;

  // Opens the string of the key in this word, which is empty if the key is absent. Fails the call
  // if the key has another type.
  StringValue(Call& call, size_t word);

  bool is_paged() const { return pages_.has_value(); }
  size_t size() { return pages_ ? pages_->length() : flat_.size(); }
  Range all() { return {0, size()}; }

  // Visits the stored bytes of a range, in order. All other bytes are zeros, also those behind the
  // end of the string.
  void visit(Range range, const Visitor& visitor);
  // Returns the bytes of a range, including its zeros.
  std::string read(Range range);
  // Returns a view that is valid until the next one is made. Fails the call if the range is longer
  // than a flat string can be. REQUIRES: the range lies within the string.
  std::string_view view(Range range);
  // Writes the range as the only value of the reply. A large reply may first have to wait for a
  // permit.
  void show(Range range);

  // Overwrites these parts, and makes the string at least `size_min` long. A large string moves
  // into pages, unless all of it is written. REQUIRES: the parts are in order, do not overlap, and
  // lie within that size.
  void write(std::span<const Extent> parts, size_t size_min);

 private:
  class Pages : public StoredCollection {
   public:
    Pages(Call& call, size_t word) : StoredCollection(call, word, ValueType::kPagedString) {}

    size_t length();
    // Visits the stored chunks with these numbers.
    void visit_chunks(Range numbers, const Visitor& visitor);
    void write(std::span<const Extent> parts, size_t new_length);

   private:
    void change_chunk(size_t number, std::string_view before, std::string_view bytes);

    std::optional<size_t> length_;
  };

  bool may_read(Range range);
  void write_flat(std::span<const Extent> parts, size_t size);
  void move_to_pages(std::span<const Extent> parts, size_t size);

  Call& call_;
  const size_t word_;
  std::string_view flat_;
  std::optional<Pages> pages_;
  std::string viewed_;
};

}  // namespace torc::node::commands
