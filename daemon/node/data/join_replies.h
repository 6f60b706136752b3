// How an operation joins the records that two owners have told. Pure.
#pragma once

#include <string>

#include "daemon/node/base/rules.h"
#include "storage/garbage.h"
#include "storage/reconcile.h"

namespace torc::node {

// storage::join(), unless the simulator has switched Rule::kPreferBytes off.
inline storage::RecordView join_replies(const storage::RecordView& a, const storage::RecordView& b,
                                        std::string& siblings, RuleSet rules) {
  const storage::RecordView joined = storage::join(a, b, siblings);
  const bool has_marker = (a.is_shed || b.is_shed) && a.version == b.version;
  return has_marker && !rules.keeps(Rule::kPreferBytes) ? storage::shed(joined) : joined;
}

// Whether an owner with this record needs no write-back of `joined`. One that has shed its bytes
// would do so again.
inline bool holds(const storage::RecordView& record, const storage::RecordView& joined) {
  return record == joined || (record.is_shed && record == storage::shed(joined));
}

}  // namespace torc::node
