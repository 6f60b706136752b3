// StringValue: the string at a key, flat or in pages (storage/types/paged_string.h). A command pays
// for the bytes that it names. What cannot be read is empty or zeros, and makes the call void. A
// write ends the object's use, and all views. Pure.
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

  // Of the key in this word; empty if there is none. Fails if it has another type.
  StringValue(Call& call, size_t word);

  bool is_paged() const { return pages_.has_value(); }
  size_t size() { return pages_ ? pages_->length() : flat_.size(); }
  Range all() { return {0, size()}; }

  // The stored bytes of a range, in order. All others are zeros, also behind the string.
  void visit(Range range, const Visitor& visitor);
  // With the zeros.
  std::string read(Range range);
  // Valid until the next one. Refuses more than a flat string can have. REQUIRES: it is within.
  std::string_view view(Range range);
  // The same as the only value of the reply, which may first have to wait for room.
  void show(Range range);

  // Overwrites these parts, and makes the string at least so long. A large one goes into pages,
  // unless all of it is written. REQUIRES: they are in order, apart, and within that size.
  void write(std::span<const Extent> parts, size_t size_min);

 private:
  class Pages : public StoredCollection {
   public:
    Pages(Call& call, size_t word) : StoredCollection(call, word, ValueType::kPagedString) {}

    size_t length();
    // By the numbers of the chunks.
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
