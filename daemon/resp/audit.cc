#include "daemon/resp/audit.h"

#include <variant>

namespace torc::resp {

bool is_audited(const node::Request& request) {
  if (const auto* migration = std::get_if<node::MigrationRequest>(&request))
    return !migration->is_question();
  if (const auto* autopilot = std::get_if<node::AutopilotRequest>(&request))
    return !autopilot->is_question();
  if (const auto* script = std::get_if<node::ScriptRequest>(&request))
    return script->verb == node::ScriptRequest::Verb::kFlush ||
           script->verb == node::ScriptRequest::Verb::kRemoveLibraries;
  if (const auto* clients = std::get_if<node::ClientsRequest>(&request))
    return clients->order.verb() == pb::ClientsOrder::KILL;
  if (const auto* backup = std::get_if<node::BackupRequest>(&request)) {
    using enum storage::BackupStep::Kind;
    // FILES stands for the many reads that follow it when a backup leaves.
    const auto kind = backup->step.kind;
    return backup->hold_ms || backup->whole_age_s || kind == kCreate || kind == kDelete ||
           kind == kFiles;
  }
  // A plan changes nothing yet, but its commit has only its id.
  return node::is_one_of<node::FlushRequest, node::PlanRequest, node::CommitRequest,
                         node::AbortRequest, node::TagRequest, node::AcceptLossRequest,
                         node::RepairRequest, node::FinalizeRequest, node::LimitRequest>(request);
}

std::string audited_words(const Arguments& arguments) {
  constexpr size_t kLineBytesMax = 1024;
  std::string words(arguments[0]);
  for (size_t i = 1; i < arguments.size(); ++i) words.append(" ").append(arguments[i]);
  return escaped(words, kLineBytesMax);
}

}  // namespace torc::resp
