// MissedWrites: what the write path tells the repair of writes that an owner may have missed,
// though the client has its answer.
#pragma once

#include <cstdint>
#include <string>

#include "membership/node_id.h"

namespace torc::node {

class MissedWrites {
 public:
  virtual ~MissedWrites() = default;

  // The owner did not get this write, or nobody knows.
  virtual void missed(NodeId owner, const std::string& key) = 0;
  // Some owners have not answered yet; if their streams break, they may miss it.
  virtual void unanswered(uint32_t partition) = 0;
  // A majority has missed this weak write, and has put an older value in its place here.
  virtual void undone(uint32_t partition, const std::string& key, const std::string& record) = 0;
};

}  // namespace torc::node
