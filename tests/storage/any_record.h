// Random records for property tests, drawn from so few versions, values and times that equal
// versions, void expiries and ties are common. Always ones that parse() accepts. Only inside
// rc::check.
#pragma once

#include <rapidcheck.h>

#include <array>
#include <string>
#include <string_view>

#include "storage/records/reconcile.h"
#include "storage/records/record.h"

namespace torc::storage {

inline Version any_version() {
  return {*rc::gen::inRange<uint64_t>(1, 5), NodeId{*rc::gen::inRange<uint64_t>(1, 3)}};
}

// An old record's `expiry_ms` follows from its register.
inline RecordView in_old_form(RecordView record, const OldForm& form = {}) {
  record.old = form;
  if (form.expiry.of == record.version && !record.tombstone)
    record.expiry_ms = form.expiry.expires_at;
  return record;
}

// A value or a tombstone, and nothing else.
inline RecordView any_write() {
  static constexpr std::array<std::string_view, 4> kValues{"", "a", "b", "a longer value"};
  RecordView record{.version = any_version(), .tombstone = *rc::gen::inRange(0, 4) == 0};
  if (!record.tombstone) record.value = kValues[*rc::gen::inRange<size_t>(0, kValues.size())];
  return record;
}

// What stands beside the value is the same in all records of one version.
inline RecordView any_new_record() {
  RecordView record = any_write();
  if (record.version.hlc % 2 == 0) record.log = "log";
  if (record.version.hlc == 3) record.lock = "lock";
  if (record.version.hlc == 4) record.flush = 9;
  if (record.tombstone) return record;
  if (record.version.node == NodeId{2}) record.expiry_ms = record.version.hlc;
  if (record.version.hlc == 2) record.type = ValueType::kList;
  return record;
}

// Of formats 1 to 3: a value, an expiry, both or neither.
inline RecordView any_old_plain_record() {
  const RecordView record = *rc::gen::inRange(0, 4) != 0 ? any_write() : RecordView();
  OldForm form;
  if (*rc::gen::inRange(0, 2) != 0) {
    form.expiry = {.version = any_version(),
                   .of = any_version(),
                   .expires_at = *rc::gen::inRange<uint64_t>(0, 4)};
  }
  if (record.version && *rc::gen::inRange(0, 4) == 0) form.claimed_at = any_version().hlc;
  return record.version || form.expiry.version ? in_old_form(record, form) : record;
}

// What is written under one ballot and version is always equal.
inline RecordView any_old_atomic_record() {
  const Version version = {*rc::gen::inRange<uint64_t>(3, 6), NodeId{1}};
  const Version ballot{*rc::gen::inRange<uint64_t>(1, 3), NodeId{1}};
  const bool is_even = (version.hlc + ballot.hlc) % 2 == 0;
  return in_old_form(
      {.version = version, .value = is_even ? "even" : "odd"},
      {.expiry = is_even ? Expiry{version, version, 3} : Expiry{}, .ballot = ballot, .log = "log"});
}

inline RecordView any_old_record() {
  return *rc::gen::inRange(0, 3) == 0 ? any_old_atomic_record() : any_old_plain_record();
}

inline RecordView any_record() {
  return *rc::gen::inRange(0, 3) == 0 ? any_new_record() : any_old_record();
}

// These records have no siblings; causal_test.cc joins some that have.
inline RecordView join(const RecordView& a, const RecordView& b) {
  std::string siblings;
  return join(a, b, siblings);
}

}  // namespace torc::storage
