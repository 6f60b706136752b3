// Recovery: decides on a transaction in place of its coordinator, or learns the decision. It takes
// the locks of that transaction's keys, so whoever waits for it must have none.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "daemon/node/coordinator/context.h"

namespace torc::node {

class Recovery {
 public:
  explicit Recovery(CoordinatorContext& context) : context_(context) {}

  // `then` gets an error; or else the decision is stored, and the context has it.
  // `has_committed`: a notice or a proof says so.
  void decide(const std::string& name, bool has_committed, InnerRequests::Then then);

 private:
  void probe_keys(const std::string& name, std::string_view keys);
  void propose(const std::string& name, bool commits);
  void end(const std::string& name, Reply& reply);

  CoordinatorContext& context_;
  std::map<std::string, std::vector<InnerRequests::Then>> waiting_;  // by the key of the decision
};

}  // namespace torc::node
