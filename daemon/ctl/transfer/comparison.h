// Compares the keys of two servers for `torc import --verify`, by digests of their pieces, and so
// in little memory. It ignores what servers may differ in: the order of fields and members, the
// spelling of scores, the idle times of pending entries and consumers, and the count that a
// HyperLogLog has cached. It writes nothing.
#pragma once

#include "daemon/ctl/transfer/keyspace.h"

namespace torc::ctl {

// Names each key that differs, and fails if any does.
Outcome compare_keys(Keyspace& source, Keyspace& target);

// Visits the keys of the target that the source lacks: for each page of the target, also if none.
Outcome find_surplus(Keyspace& source, Keyspace& target, const Keyspace::PageVisitor& visit);

}  // namespace torc::ctl
