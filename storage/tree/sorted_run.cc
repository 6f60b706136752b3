#include "storage/tree/sorted_run.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>

#include "storage/common/fixed_bytes.h"
#include "storage/common/varint.h"

namespace torc::storage::tree {
namespace {

template <typename Signed>
void load_slots(const char* from, std::span<uint64_t> to, uint64_t offset_shift,
                uint64_t sum_shift) {
  for (size_t i = 0; i < to.size(); i += 2) {
    to[i] = load_number<Signed>(from, i) + offset_shift;
    to[i + 1] = load_number<Signed>(from, i + 1) + sum_shift;
  }
}

template <typename Signed>
void store_slots(std::span<const uint64_t> from, char* to) {
  for (const uint64_t wide : from) {
    const auto number = static_cast<Signed>(wide);
    std::memcpy(to, &number, sizeof number);
    to += sizeof number;
  }
}

// The first eight bytes nearly always decide the comparison, which then needs no function call.
bool is_below(std::string_view a, std::string_view b) {
  if (a.size() >= 8 && b.size() >= 8) {
    const uint64_t first = std::byteswap(load_number<int64_t>(&a.front(), 0));
    const uint64_t second = std::byteswap(load_number<int64_t>(&b.front(), 0));
    if (first != second) return first < second;
  }
  return a < b;
}

}  // namespace

std::optional<Entry> compose(const Entry& older, Entry newer) {
  if (older.count == kInserts && newer.count == kErases) return std::nullopt;
  newer.count += older.count;
  newer.displaced = older.displaced;
  return newer;
}

SortedRun::SortedRun(std::string_view bytes, bool& is_damaged) : is_damaged_(&is_damaged) {
  FixedReader reader(bytes);
  width_ = reader.take<uint8_t>();
  const size_t size = reader.take<uint32_t>();
  slots_ = reader.take(2 * width_ * size).data();
  entries_ = reader.rest();
  if (reader.is_sound() && (width_ == 2 || width_ == 4 || width_ == 8) &&
      offset(size) == entries_.size()) {
    size_ = size;
  } else {
    is_damaged = true;
  }
}

std::string_view SortedRun::encoded(size_t begin, size_t end) const {
  const uint64_t from = offset(begin);
  const uint64_t to = offset(end);
  if (from <= to && to <= entries_.size()) return {entries_.data() + from, to - from};
  *is_damaged_ = true;
  return {};
}

Entry SortedRun::operator[](size_t i) const {
  std::string_view rest = encoded(i, i + 1);
  const std::optional<uint64_t> head = take_varint(rest);
  const std::optional<uint64_t> displaced = head && *head % 2 != 0 ? take_varint(rest) : 0;
  if (!head || !displaced || *head / 2 > rest.size() || *displaced > UINT32_MAX) {
    *is_damaged_ = true;
    return {};
  }
  return {rest.substr(0, *head / 2), rest.substr(*head / 2), sum(i + 1) - sum(i), *displaced};
}

std::vector<Entry> SortedRun::entries(size_t begin, size_t end) const {
  std::vector<Entry> all;
  all.reserve(end - begin);
  for (size_t i = begin; i < end; ++i) all.push_back((*this)[i]);
  return all;
}

size_t SortedRun::lower_bound(std::string_view wanted, size_t begin, size_t end) const {
  while (begin < end) {
    const size_t middle = begin + (end - begin) / 2;
    if (is_below(key(middle), wanted)) {
      begin = middle + 1;
    } else {
      end = middle;
    }
  }
  return begin;
}

RunWriter::RunWriter(size_t entries, size_t bytes) {
  slots_.reserve(2 * entries);
  entries_.reserve(bytes);
}

void RunWriter::add(const Entry& entry) {
  append_varint(entries_, 2 * entry.key.size() + (entry.displaced != 0 ? 1 : 0));
  if (entry.displaced != 0) append_varint(entries_, entry.displaced);
  entries_.append(entry.key).append(entry.value);
  const uint64_t total = sum() + entry.count;
  slots_.push_back(entries_.size());
  slots_.push_back(total);
  if (entry.count != kErases) largest_count_ = std::max(largest_count_, entry.count);
}

void RunWriter::add(const SortedRun& run, size_t begin, size_t end) {
  if (begin == end) return;
  const uint64_t offset_shift = entries_.size() - run.offset(begin);
  const uint64_t sum_shift = sum() - run.sum(begin);
  entries_.append(run.encoded(begin, end));
  slots_.resize(slots_.size() + 2 * (end - begin));
  const auto load = run.width_ == 2   ? load_slots<int16_t>
                    : run.width_ == 4 ? load_slots<int32_t>
                                      : load_slots<int64_t>;
  load(run.slots_ + 2 * run.width_ * begin, std::span(slots_).last(2 * (end - begin)), offset_shift,
       sum_shift);
}

void RunWriter::append_to(std::string& out) const {
  append_slots(out, entries_.size());
  out.append(entries_);
}

std::string RunWriter::take_behind(std::string head) {
  append_slots(head, 0);
  return std::move(entries_.insert(0, head));
}

void RunWriter::append_slots(std::string& out, size_t more) const {
  const size_t size = slots_.size() / 2;
  const uint64_t bound = std::max<uint64_t>(entries_.size(), size * largest_count_);
  const uint8_t width = bound <= INT16_MAX ? 2 : bound <= INT32_MAX ? 4 : 8;
  const size_t slots_at = out.size() + sizeof width + sizeof(uint32_t);
  out.reserve(slots_at + width * slots_.size() + more);
  append_fixed(out, width);
  append_fixed(out, static_cast<uint32_t>(size));
  out.resize(slots_at + width * slots_.size());
  const auto store = width == 2   ? store_slots<int16_t>
                     : width == 4 ? store_slots<int32_t>
                                  : store_slots<int64_t>;
  store(slots_, out.data() + slots_at);
}

void append_run(std::string& out, std::span<const Entry> entries) {
  size_t bytes = 0;
  for (const Entry& entry : entries) bytes += entry.key.size() + entry.value.size() + 2;
  RunWriter writer(entries.size(), bytes);
  for (const Entry& entry : entries) writer.add(entry);
  writer.append_to(out);
}

}  // namespace torc::storage::tree
