// Recovery: learns the decision on a transaction, or makes the decision in place of the
// transaction's coordinator. It takes the locks of that transaction's keys, so a batch that waits
// for it must have released its own.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "daemon/node/coordinator/context.h"

namespace torc::node {

class Recovery {
 public:
  explicit Recovery(CoordinatorContext& context) : context_(context) {}

  // Calls `then` with an error, or else once the decision `name` is stored and the context has it.
  // `has_committed` tells that a notice or a proof has already shown the commit.
  void decide(const std::string& name, bool has_committed, InnerRequests::Then then);

 private:
  void probe_keys(const std::string& name, std::string_view keys);
  void propose(const std::string& name, bool commits);
  void end(const std::string& name, Reply& reply);

  CoordinatorContext& context_;
  // The callers wait here, under the key of their decision.
  std::map<std::string, std::vector<InnerRequests::Then>> waiting_;
};

}  // namespace torc::node
