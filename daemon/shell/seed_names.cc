#include "daemon/shell/seed_names.h"

#include <system_error>
#include <thread>

namespace torc::shell {

void SeedNames::look_up(Instant now) {
  if (names_.empty() || found_.valid() || now < next_at_) return;
  next_at_ = now + kInterval;
  std::packaged_task<std::vector<Address>()> task([names = names_] {
    std::vector<Address> found;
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
  const std::vector<Address> found = found_.get();
  std::vector<Change> changes;
  for (size_t i = 0; i < names_.size(); ++i) {
    Address& known = names_[i].address;
    if (found[i] && found[i] != known)
      changes.push_back({std::exchange(known, found[i]), found[i]});
  }
  return changes;
}

}  // namespace torc::shell
