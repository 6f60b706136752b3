// any_record: a random record for property tests, drawn from so few versions, values and times that
// equal versions, void expiries and ties are common. Always one that parse() accepts. Only inside
// rc::check.
#pragma once

#include <rapidcheck.h>

#include <array>
#include <string>
#include <string_view>

#include "storage/reconcile.h"
#include "storage/record.h"

namespace torc::storage {

inline Version any_version() {
  return {*rc::gen::inRange<uint64_t>(1, 5), NodeId{*rc::gen::inRange<uint64_t>(1, 3)}};
}

inline RecordView any_record() {
  static constexpr std::array<std::string_view, 4> kValues{"", "a", "b", "a longer value"};
  RecordView record;
  if (*rc::gen::inRange(0, 4) != 0) {
    record.version = any_version();
    record.tombstone = *rc::gen::inRange(0, 4) == 0;
    if (!record.tombstone) record.value = kValues[*rc::gen::inRange<size_t>(0, kValues.size())];
    if (*rc::gen::inRange(0, 4) == 0)
      record.unknown_fields = "\xa0\x06\x05";  // field 100, varint 5
  }
  if (*rc::gen::inRange(0, 2) != 0) {
    record.expiry = {.version = any_version(),
                     .of = any_version(),
                     .expires_at = *rc::gen::inRange<uint64_t>(0, 4)};
  }
  return record;
}

// As any_record(), or of an atomic key. What is written under one ballot and version is always
// equal.
inline RecordView any_record_of_any_key() {
  if (*rc::gen::inRange(0, 2) == 0) {
    RecordView record = any_record();
    if (record.version && *rc::gen::inRange(0, 2) == 0) record.claimed_at = any_version().hlc;
    return record;
  }
  const Version version = {*rc::gen::inRange<uint64_t>(3, 6), NodeId{1}};
  const Version ballot{*rc::gen::inRange<uint64_t>(1, 3), NodeId{1}};
  const bool is_even = (version.hlc + ballot.hlc) % 2 == 0;
  return {.version = version,
          .value = is_even ? "even" : "odd",
          .expiry = is_even ? Expiry{version, version, 3} : Expiry{},
          .ballot = ballot,
          .log = "log"};
}

// These records have no siblings; causal_test.cc joins some that have.
inline RecordView join(const RecordView& a, const RecordView& b) {
  std::string siblings;
  return join(a, b, siblings);
}

}  // namespace torc::storage
