// SeedNames: the host names in --join. One may have no address when the daemon starts, or get
// another one later, as a pod does. They are looked up in a thread that nobody waits for, since a
// name server can hang. Used only on the loop's thread.
#pragma once

#include <functional>
#include <future>
#include <utility>
#include <vector>

#include "membership/address.h"
#include "membership/instant.h"

namespace torc::shell {

struct SeedName {
  Address address;                   // as last found; none: never
  std::function<Address()> resolve;  // from any thread; none when it fails
};

class SeedNames {
 public:
  static constexpr Duration kInterval = std::chrono::seconds(5);

  struct Change {
    Address former;
    Address present;
  };

  explicit SeedNames(std::vector<SeedName> names) : names_(std::move(names)) {}

  // Begins to look all names up, unless that is under way or began within kInterval.
  void look_up(Instant now);
  // What the last lookup has found, once it has ended. A name that fails keeps its address.
  std::vector<Change> take_changes();

 private:
  std::vector<SeedName> names_;
  Instant next_at_{};
  std::future<std::vector<Address>> found_;
};

}  // namespace torc::shell
