// Attrition: machines that die for good, stay away for long, flap, or arrive under new names, while
// no operator does anything. A machine is destroyed only while every partition and the voters can
// bear it. Drives a Cluster, whose spares are the machines that arrive.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "tests/sim/cluster.h"
#include "tests/sim/random.h"

namespace torc::sim {

struct AttritionFigures {
  uint64_t destroyed = 0;
  uint64_t arrived = 0;
  uint64_t gone_out = 0;  // as far as its looks have seen, like the next two
  uint64_t come_back = 0;
  uint64_t dropped = 0;

  void add(const AttritionFigures& other);
  std::string to_string() const;
};

class Attrition {
 public:
  // The spares from `first_spare` on are switched off until they arrive.
  Attrition(Cluster& cluster, size_t first_spare, Duration out_after, Random random);

  void start();
  // Those that are away come back, and so many arrive that all copies have a place.
  void end();
  // Each partition has all its copies on machines that run, and each such machine has its share
  // and its vote. Empty, or what is missing.
  std::string what_is_missing();

  const AttritionFigures& figures() const { return figures_; }

 private:
  void act();
  void count(const node::ClusterView& view);
  bool may_destroy(const node::ClusterView& view, size_t i) const;
  void destroy(size_t i);
  // It is away for about `out-after`, so many times.
  void absent(size_t i, int times);
  void arrive();
  // Destroys the newcomer as soon as it is a member, if that is soon.
  void doom(size_t i, int looks_left);

  Cluster& cluster_;
  size_t next_spare_;
  const Duration out_after_;
  Random random_;
  AttritionFigures figures_;
  std::set<size_t> destroyed_;
  std::set<size_t> away_;
  std::set<NodeId> out_;
  bool has_ended_ = false;
};

}  // namespace torc::sim
