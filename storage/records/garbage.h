// Garbage: tombstones and expired values that no reader needs any more, once all owners of their
// partition hold them. An expired value can shed its bytes before that, at each owner alone. Pure.
#pragma once

#include <compare>
#include <cstdint>
#include <string_view>

#include "storage/records/record.h"

namespace torc::storage {

// How far a partition may be purged.
struct PurgeMark {
  uint64_t hlc = 0;  // only records whose newest version is at or below it; 0: none
  uint64_t expired_ms =
      0;  // what expires at or before it is past for ever; ms since the Unix epoch

  // All that is garbage by `other` is so by this one.
  bool covers(const PurgeMark& other) const {
    return hlc >= other.hlc && expired_ms >= other.expired_ms;
  }
  auto operator<=>(const PurgeMark&) const = default;
};

// Such a record is no garbage. An owner that purges later than the others would join this log with
// their next record, which does not know that the value was replaced. The sweeper takes it out.
bool logs_a_value(const RecordView& record);

bool is_garbage(const RecordView& record, const PurgeMark& mark);
// The same of an encoded record; false if it is malformed.
bool is_swept(std::string_view encoded, const PurgeMark& mark);

// Whether it has bytes to shed, once every expiry up to `past_ms` is past for ever.
bool can_shed(const RecordView& record, uint64_t past_ms);
// What is left of it then: a marker, which still wins over older values.
RecordView shed(RecordView record);

}  // namespace torc::storage
