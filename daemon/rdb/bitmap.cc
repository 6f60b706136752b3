#include "daemon/rdb/bitmap.h"

#include <algorithm>

#include "storage/common/fixed_bytes.h"
#include "storage/types/paged_string.h"

namespace torc::rdb {
namespace {

// A container has the bits whose numbers differ only in their lowest 16 bits, and a bucket has the
// containers of the bits that differ only in their lowest 32.
class RoaringReader {
 public:
  RoaringReader(Input& input, std::string_view packed, uint64_t size,
                const Bitmap::PartVisitor& visitor)
      : input_(input), rest_(packed), size_(size), visitor_(visitor) {}

  void read() {
    for (auto buckets = rest_.take<uint64_t>(); input_.counts_down(buckets);) read_bucket();
    require(rest_.rest().empty());
  }

 private:
  static constexpr size_t kContainerBits = 1 << 16;
  static constexpr size_t kContainerBytes = kContainerBits / 8;

  // Fails the input unless the condition holds and no byte was missing so far.
  bool require(bool condition) {
    if (!condition || !rest_.is_sound()) input_.fail("a bitmap is malformed");
    return !input_.failed();
  }

  void read_bucket() {
    constexpr uint32_t kCookieWithoutRuns = 12346;
    constexpr uint32_t kCookieWithRuns = 12347;
    constexpr size_t kContainersWithOffsetsMin = 4;
    constexpr size_t kArrayBitsMax = 4096;

    const uint64_t bucket = rest_.take<uint32_t>();
    const auto cookie = rest_.take<uint32_t>();
    const bool has_runs = (cookie & 0xffff) == kCookieWithRuns;
    const size_t containers = has_runs ? (cookie >> 16) + 1 : rest_.take<uint32_t>();
    const std::string_view run_flags = rest_.take(has_runs ? (containers + 7) / 8 : 0);
    storage::FixedReader heads(rest_.take(2 * sizeof(uint16_t) * containers));
    if (!has_runs || containers >= kContainersWithOffsetsMin)
      rest_.take(sizeof(uint32_t) * containers);  // The offsets serve only random access.
    require(has_runs || cookie == kCookieWithoutRuns);

    for (size_t i = 0; i < containers && input_.is_allowed(0); ++i) {
      const uint64_t number = bucket << 16 | heads.take<uint16_t>();
      const size_t bits = heads.take<uint16_t>() + size_t{1};
      part_.assign(kContainerBytes, '\0');
      if (has_runs && (run_flags[i / 8] >> i % 8 & 1) != 0) {
        read_runs();
      } else if (bits > kArrayBitsMax) {
        read_bitset();
      } else {
        read_array(bits);
      }
      visit_part(number * kContainerBytes);
    }
  }

  // A string counts the bits of a byte from the highest one.
  void set_bit(size_t bit) { part_[bit / 8] = static_cast<char>(part_[bit / 8] | 0x80 >> bit % 8); }

  void read_array(size_t bits) {
    for (size_t i = 0; i < bits; ++i) set_bit(rest_.take<uint16_t>());
  }

  // Roaring counts the bits of a byte from the lowest one.
  void read_bitset() {
    const std::string_view bytes = rest_.take(kContainerBytes);
    for (size_t bit = 0; bit < 8 * bytes.size(); ++bit) {
      if ((bytes[bit / 8] >> bit % 8 & 1) != 0) set_bit(bit);
    }
  }

  void read_runs() {
    size_t end = 0;
    for (uint64_t runs = rest_.take<uint16_t>(); input_.counts_down(runs);) {
      size_t bit = rest_.take<uint16_t>();
      const bool rises = bit >= end;
      end = bit + rest_.take<uint16_t>() + 1;
      if (!require(rises && end <= kContainerBits)) return;
      for (; bit < end && bit % 8 != 0; ++bit) set_bit(bit);
      const size_t whole_bytes = (end - bit) / 8;
      std::fill_n(part_.data() + bit / 8, whole_bytes, '\xff');
      for (bit += 8 * whole_bytes; bit < end; ++bit) set_bit(bit);
    }
  }

  void visit_part(uint64_t offset) {
    if (!require(offset >= next_offset_ && offset < size_)) return;
    next_offset_ = offset + kContainerBytes;
    const size_t bytes = std::min<uint64_t>(kContainerBytes, size_ - offset);
    if (require(part_.find_first_not_of('\0', bytes) == std::string::npos))
      visitor_(offset, std::string_view(part_).substr(0, bytes));
  }

  Input& input_;
  storage::FixedReader rest_;
  const uint64_t size_;
  const Bitmap::PartVisitor& visitor_;
  std::string part_;  // It has the bits of the current container, as a string has them.
  uint64_t next_offset_ = 0;
};

}  // namespace

Bitmap::Bitmap(Input& input) : input_(input), size_(input.length()), packed_(input.string()) {}

std::string Bitmap::flaw() const {
  if (size_ <= storage::paged_string::kBytesMax) return {};
  return "torc cannot store a bitmap of more than 512 MiB";
}

void Bitmap::visit_parts(const PartVisitor& visitor) const {
  RoaringReader(input_, packed_, size_, visitor).read();
}

std::string Bitmap::to_string() const {
  if (!input_.is_allowed(size_)) return {};
  std::string whole(size_, '\0');
  visit_parts([&whole](size_t offset, std::string_view bytes) {
    whole.replace(offset, bytes.size(), bytes);
  });
  return whole;
}

}  // namespace torc::rdb
