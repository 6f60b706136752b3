// StreamWatch: finds members that gossip calls alive although streams with them do not work, as
// behind a firewall that lets only UDP pass. Each interval it probes the next member, and those
// that have not answered yet. Driven by its Node.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "daemon/node/base/context.h"

namespace torc::node {

class StreamWatch final : public Part {
 public:
  static constexpr Duration kInterval = std::chrono::seconds(1);
  // In a row: twice as long as a request may take.
  static constexpr uint32_t kUnansweredMax = 10;

  explicit StreamWatch(NodeContext& context) : context_(context) {}

  // REQUIRES, as the others: the view is set.
  void start() { on_deadline(0); }
  void on_gossip(const pb::Envelope& message);
  void on_probe(const pb::Envelope& message);
  void on_deadline(uint64_t cookie) override;

 private:
  // How many probes in a row this member may leave unanswered; 0 when it is not to be probed.
  size_t limit_of(NodeId member) const;
  void send(const Address& to, bool is_answer);

  NodeContext& context_;
  std::map<NodeId, bool> answers_probes_;  // as its last gossip said; older versions do not
  std::map<NodeId, uint32_t> unanswered_;  // of the members that are probed
  NodeId last_;                            // whose turn it was
  std::string alarm_;
};

}  // namespace torc::node
