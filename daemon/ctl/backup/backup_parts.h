// Which parts of a backup are enough, and which backups are old. Pure.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <vector>

#include "placement/ring_snapshot.h"

namespace torc::ctl {

// A write is acknowledged when a majority of its key's owners has it, so the parts must leave no
// partition a majority of owners that are not among them. The members whose parts are missing where
// they do, by name; empty when the parts of `present` are enough.
std::string missing_parts(const placement::RingSnapshot& ring,
                          std::span<const std::string> present);

// "2026-12-31T23-59-59Z": what `torc backup` calls a backup that is given no name.
std::string backup_name(int64_t unix_s);

// Of all backups, those with such names that are older than `keep` whole ones. Those with later
// names than `now` neither count nor are outdated: a clock was wrong.
// REQUIRES: keep > 0
std::vector<std::string> outdated_backups(std::vector<std::string> names, size_t keep,
                                          const std::string& now,
                                          const std::function<bool(const std::string&)>& is_whole);

}  // namespace torc::ctl
