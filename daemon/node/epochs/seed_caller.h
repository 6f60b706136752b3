// SeedCaller: finds the others again when members have moved to new addresses, all of them perhaps.
// While a member is missing, it greets the addresses this daemon was told to join through; one who
// answers there knows where the rest is. Driven by its Node.
#pragma once

#include "daemon/node/base/context.h"

namespace torc::node {

class SeedCaller final : public Part {
 public:
  // Between two calls; each is twice as long as the one before.
  static constexpr Duration kFirstWait = std::chrono::milliseconds(500);
  static constexpr Duration kLongestWait = std::chrono::seconds(30);
  // A cluster of one calls only at first: the addresses may belong to another cluster by now.
  static constexpr Duration kAloneWaitMax = std::chrono::seconds(4);

  explicit SeedCaller(NodeContext& context) : context_(context) {}

  // REQUIRES: the view and gossip are set.
  void start() { on_deadline(0); }
  // Now, as when a seed is new.
  void call();
  // A seed that has lost its store cannot gossip. Its requests to join name those that call it.
  void on_join(const pb::JoinRequest& join);
  void on_deadline(uint64_t cookie) override;

 private:
  bool is_whole() const;  // no member is missing
  // Unless a living member is known there.
  void greet(const Address& seed);

  NodeContext& context_;
  Duration wait_ = kFirstWait;
};

}  // namespace torc::node
