// SlotTable: values under 64-bit ids that are cheap to find and safe to keep. An id is a slot,
// which is reused, and a generation, which changes with every use, so an id that was erased finds
// nothing. Values can be visited by slot, in the same order in every run. Used from one thread.
#pragma once

#include <cassert>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

namespace torc::node {

// kSlotBits: at most 2^kSlotBits values at once. kIdBits: ids stay below 2^kIdBits; a generation
// comes back after 2^(kIdBits - kSlotBits) uses of one slot.
template <typename T, int kSlotBits, int kIdBits = 64>
class SlotTable {
 public:
  using Id = uint64_t;  // never 0

  // Generations start here, in any bits; a random start keeps ids of an earlier process apart.
  explicit SlotTable(uint64_t first_generation = 0) : first_generation_(first_generation) {}

  // REQUIRES: fewer than 2^kSlotBits values.
  Id insert(T value) {
    if (free_.empty()) {
      assert(slots_.size() < (uint64_t{1} << kSlotBits));
      free_.push_back(static_cast<uint32_t>(slots_.size()));
      slots_.push_back(
          {.id = next_id(first_generation_ << kSlotBits | slots_.size()), .value = {}});
    }
    Slot& slot = slots_[free_.back()];
    free_.pop_back();
    slot.value.emplace(std::move(value));
    ++size_;
    return slot.id;
  }
  // Null when the id was erased or renewed.
  T* find(Id id) {
    const size_t index = slot_of(id);
    if (index >= slots_.size() || slots_[index].id != id || !slots_[index].value) return nullptr;
    return &*slots_[index].value;
  }
  // REQUIRES: find(id).
  T erase(Id id) {
    Slot& slot = slots_[slot_of(id)];
    assert(slot.id == id && slot.value);
    T value = std::move(*slot.value);
    slot.value.reset();
    slot.id = next_id(id);
    free_.push_back(static_cast<uint32_t>(slot_of(id)));
    --size_;
    return value;
  }
  size_t size() const { return size_; }

  // Slots, below which all values stand. A value keeps its slot when it is renewed.
  size_t slots() const { return slots_.size(); }
  static constexpr size_t slot_of(Id id) { return id & ((Id{1} << kSlotBits) - 1); }
  // Null when the slot is free. REQUIRES: slot < slots(), here and below.
  T* at(size_t slot) { return slots_[slot].value ? &*slots_[slot].value : nullptr; }
  Id id_at(size_t slot) const { return slots_[slot].id; }

 private:
  struct Slot {
    Id id = 0;  // of the value, or of the next one
    std::optional<T> value;
  };

  static constexpr Id next_id(Id id) {
    constexpr Id kMask = kIdBits == 64 ? ~Id{0} : (Id{1} << (kIdBits % 64)) - 1;
    const Id next = (id + (Id{1} << kSlotBits)) & kMask;
    return next != 0 ? next : Id{1} << kSlotBits;
  }

  const uint64_t first_generation_;
  std::vector<Slot> slots_;
  std::vector<uint32_t> free_;
  size_t size_ = 0;
};

}  // namespace torc::node
