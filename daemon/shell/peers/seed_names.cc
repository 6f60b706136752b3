#include "daemon/shell/peers/seed_names.h"

#include <algorithm>
#include <system_error>
#include <thread>

namespace torc::shell {

void SeedNames::look_up(Instant now) {
  if (now < next_at_) return;
  next_at_ = now + kInterval;
  for (size_t i = 0; i < names_.size(); ++i) {
    if (lookups_[i].valid()) continue;
    std::packaged_task<std::vector<Address>()> task(names_[i].resolve);
    lookups_[i] = task.get_future();
    try {
      std::thread(std::move(task)).detach();
    } catch (const std::system_error&) {
      lookups_[i] = {};  // no thread can be started now
    }
  }
}

std::vector<SeedNames::Change> SeedNames::take_changes() {
  std::vector<Change> changes;
  for (size_t i = 0; i < names_.size(); ++i) {
    auto& lookup = lookups_[i];
    if (!lookup.valid() || lookup.wait_for(Duration(0)) != std::future_status::ready) continue;
    const std::vector<Address> found = lookup.get();
    if (!found.empty()) present_[i] = found;
    std::vector<Address>& known = names_[i].addresses;
    const auto is_lost = [&](const Address& one) { return std::ranges::count(found, one) == 0; };
    for (const Address& present : found) {
      if (std::ranges::count(known, present) > 0) continue;
      const auto lost = std::ranges::find_if(known, is_lost);
      Address& place = lost != known.end() ? *lost : known.emplace_back();
      changes.push_back({std::exchange(place, present), present});
    }
  }
  return changes;
}

}  // namespace torc::shell
