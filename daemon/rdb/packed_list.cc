#include "daemon/rdb/packed_list.h"

#include <algorithm>
#include <array>
#include <bit>

#include "daemon/input/number.h"

namespace torc::rdb {
namespace {

constexpr const char* kMalformedList = "a packed list is malformed";
constexpr char kEndOfList = '\xff';
constexpr uint16_t kManyItems = UINT16_MAX;  // they are not counted
// Of the numbers in a listpack that stand behind the marks from 0xf1 on.
constexpr std::array<size_t, 4> kNumberBytes = {2, 3, 4, 8};

// An item of a listpack ends with its back-length: its size, in at least so many digits of 7 bits.
size_t trailer_bytes(size_t item_bytes) {
  return (std::bit_width(item_bytes) + 6) / 7;
}

int64_t sign_extended(uint64_t number, size_t bits) {
  return static_cast<int64_t>(number << (64 - bits)) >> (64 - bits);
}

}  // namespace

PackedList::PackedList(Input& input, Packing packing, std::string_view bytes)
    : input_(input), packing_(packing), rest_(bytes) {
  if (packing == Packing::kIntset) {
    width_ = rest_.take<uint32_t>();
    declared_items_ = rest_.take<uint32_t>();
    if (width_ != 2 && width_ != 4 && width_ != 8) input_.fail(kMalformedList);
    return;
  }
  const bool has_size = rest_.take<uint32_t>() == bytes.size();
  if (packing == Packing::kZiplist) rest_.take<uint32_t>();  // where its last item is
  declared_items_ = rest_.take<uint16_t>();
  if (!has_size || !rest_.rest().ends_with(kEndOfList)) input_.fail(kMalformedList);
  rest_ = storage::FixedReader(rest_.rest().substr(0, rest_.rest().size() - 1));
}

bool PackedList::has_more() {
  if (rest_.rest().empty() && items_ != declared_items_ && declared_items_ != kManyItems)
    input_.fail(kMalformedList);
  return !input_.failed() && !rest_.rest().empty();
}

std::string PackedList::next() {
  // Its bytes were granted with the list.
  if (!input_.is_allowed(0)) return {};
  ++items_;
  std::string item = packing_ == Packing::kIntset    ? digits_of(width_)
                     : packing_ == Packing::kZiplist ? ziplist_item()
                                                     : listpack_item();
  if (!rest_.is_sound()) input_.fail(kMalformedList);
  return item;
}

uint64_t PackedList::next_number() {
  const auto number = input::to_number<int64_t>(next());
  if (!number) input_.fail(kMalformedList);
  return static_cast<uint64_t>(number.value_or(0));
}

std::string PackedList::digits_of(size_t bytes) {
  uint64_t number = 0;
  rest_.take(bytes).copy(reinterpret_cast<char*>(&number), sizeof number);
  return std::to_string(sign_extended(number, 8 * bytes));
}

std::string PackedList::listpack_item() {
  const size_t before = rest_.rest().size();
  const size_t mark = rest_.take<uint8_t>();
  std::string item;
  if (mark < 0x80) {
    item = std::to_string(mark);
  } else if (mark < 0xc0) {
    item = rest_.take(mark & 0x3f);
  } else if (mark < 0xe0) {
    item = std::to_string(sign_extended(mark << 8 | rest_.take<uint8_t>(), 13));
  } else if (mark < 0xf0) {
    item = rest_.take((mark & 0x0f) << 8 | rest_.take<uint8_t>());
  } else if (mark == 0xf0) {
    item = rest_.take(rest_.take<uint32_t>());
  } else if (mark - 0xf1 < kNumberBytes.size()) {
    item = digits_of(kNumberBytes[mark - 0xf1]);
  } else {
    input_.fail(kMalformedList);
  }
  // Only a padded back-length begins with a zero. Valkey 9.1.0 and Redis 8.8.0 leave that out.
  const size_t size = before - rest_.rest().size();
  rest_.take(trailer_bytes(size) + (rest_.rest().starts_with('\0') ? 1 : 0));
  return item;
}

std::string PackedList::ziplist_item() {
  if (rest_.take<uint8_t>() == 0xfe) rest_.take<uint32_t>();  // the size of the one before
  const size_t mark = rest_.take<uint8_t>();
  if (mark < 0x40) return std::string(rest_.take(mark));
  if (mark < 0x80) return std::string(rest_.take((mark & 0x3f) << 8 | rest_.take<uint8_t>()));
  if (mark == 0x80) return std::string(rest_.take(std::byteswap(rest_.take<uint32_t>())));
  if (mark == 0xc0) return digits_of(2);
  if (mark == 0xd0) return digits_of(4);
  if (mark == 0xe0) return digits_of(8);
  if (mark == 0xf0) return digits_of(3);
  if (mark == 0xfe) return digits_of(1);
  if (mark < 0xf1 || mark == 0xff) input_.fail(kMalformedList);
  return std::to_string(mark - 0xf1);
}

void ListpackWriter::add(std::string_view text) {
  const size_t begin = bytes_.size();
  if (text.size() < 1 << 6) {
    bytes_ += static_cast<char>(0x80 | text.size());
  } else if (text.size() < 1 << 12) {
    storage::append_fixed(bytes_, std::byteswap(static_cast<uint16_t>(0xe000 | text.size())));
  } else {
    bytes_ += '\xf0';
    storage::append_fixed(bytes_, static_cast<uint32_t>(text.size()));
  }
  bytes_ += text;
  end_item(begin);
}

void ListpackWriter::add(uint64_t number) {
  const size_t begin = bytes_.size();
  if (number < 0x80) {
    bytes_ += static_cast<char>(number);
  } else {
    size_t kind = 0;
    while (sign_extended(number, 8 * kNumberBytes[kind]) != static_cast<int64_t>(number)) ++kind;
    bytes_ += static_cast<char>(0xf1 + kind);
    bytes_.append(reinterpret_cast<const char*>(&number), kNumberBytes[kind]);
  }
  end_item(begin);
}

void ListpackWriter::add(const ListpackWriter& other) {
  bytes_ += other.bytes_;
  items_ += other.items_;
  has_padding_ |= other.has_padding_;
}

void ListpackWriter::end_item(size_t begin) {
  const size_t size = bytes_.size() - begin;
  // The format pads the largest size of each width, from 2^14 - 1 on, with a leading zero.
  const size_t digits = size < 1 << 7 ? 1 : trailer_bytes(size + 1);
  has_padding_ |= digits > trailer_bytes(size);
  for (size_t i = 0; i < digits; ++i)
    bytes_ += static_cast<char>((size >> 7 * (digits - 1 - i) & 0x7f) | (i > 0 ? 0x80 : 0));
  ++items_;
}

std::string ListpackWriter::whole() const {
  constexpr size_t kFrameBytes = 7;
  std::string list;
  storage::append_fixed(list, static_cast<uint32_t>(bytes_.size() + kFrameBytes));
  storage::append_fixed(list, static_cast<uint16_t>(std::min<size_t>(items_, kManyItems)));
  list += bytes_;
  list += kEndOfList;
  return list;
}

}  // namespace torc::rdb
