#include "daemon/shell/seed_names.h"

#include <algorithm>
#include <system_error>
#include <thread>

namespace torc::shell {

void SeedNames::look_up(Instant now) {
  if (names_.empty() || found_.valid() || now < next_at_) return;
  next_at_ = now + kInterval;
  std::packaged_task<std::vector<std::vector<Address>>()> task([names = names_] {
    std::vector<std::vector<Address>> found;
    found.reserve(names.size());
    for (const SeedName& name : names) found.push_back(name.resolve());
    return found;
  });
  found_ = task.get_future();
  try {
    std::thread(std::move(task)).detach();
  } catch (const std::system_error&) {
    found_ = {};  // no thread can be started now
  }
}

std::vector<SeedNames::Change> SeedNames::take_changes() {
  if (!found_.valid() || found_.wait_for(Duration(0)) != std::future_status::ready) return {};
  const auto found = found_.get();
  std::vector<Change> changes;
  for (size_t i = 0; i < names_.size(); ++i) {
    std::vector<Address>& known = names_[i].addresses;
    const auto is_lost = [&](const Address& one) { return std::ranges::count(found[i], one) == 0; };
    for (const Address& present : found[i]) {
      if (std::ranges::count(known, present) > 0) continue;
      const auto lost = std::ranges::find_if(known, is_lost);
      Address& place = lost != known.end() ? *lost : known.emplace_back();
      changes.push_back({std::exchange(place, present), present});
    }
  }
  return changes;
}

}  // namespace torc::shell
