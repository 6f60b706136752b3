// SeedNames: the host names in --join. One may have no address when the daemon starts, or get
// others later, as a pod or a service does. Each is looked up in a thread that nobody waits for,
// since a name server can hang. Used only on the loop's thread.
#pragma once

#include <functional>
#include <future>
#include <utility>
#include <vector>

#include "membership/address.h"
#include "membership/instant.h"

namespace torc::shell {

struct SeedName {
  // All that were told. One that the name has lost stays until a new one takes its place.
  std::vector<Address> addresses;
  std::function<std::vector<Address>()> resolve;  // from any thread; none when it fails
};

class SeedNames {
 public:
  static constexpr Duration kInterval = std::chrono::seconds(5);

  struct Change {
    Address former;  // none: the name has one more
    Address present;
  };

  explicit SeedNames(std::vector<SeedName> names)
      : names_(std::move(names)), lookups_(names_.size()) {
    for (const SeedName& name : names_) present_.push_back(name.addresses);
  }

  // Once in kInterval, begins to look up all names whose last lookup has ended.
  void look_up(Instant now);
  // What the lookups that have ended have found. A name that fails keeps its addresses.
  std::vector<Change> take_changes();
  // By name: what the last lookup that found anything has found.
  const std::vector<std::vector<Address>>& present() const { return present_; }

 private:
  std::vector<SeedName> names_;
  std::vector<std::future<std::vector<Address>>> lookups_;  // by name; not valid: none runs
  std::vector<std::vector<Address>> present_;
  Instant next_at_{};
};

}  // namespace torc::shell
