#include "daemon/node/epochs/rack_check.h"

#include "daemon/node/base/util/text.h"

namespace torc::node {

void RackCheck::judge() {
  const NodeConfig& config = runtime_.config;
  const pb::TopologyMember& self = *cluster_.named_in_topology(cluster_.self);
  verdict_ = Verdict::kAccepted;
  if (!config.is_rack_given || config.rack.empty() || config.rack == self.rack()) return;
  const std::string named = shell_word(config.rack);
  const std::string agreed = shell_word(self.rack());
  const std::string facts =
      "the setting rack is " + named + ", but the cluster has " + self.name() +
      (self.rack().empty() ? " in no rack" : " in rack " + agreed) + ". If its machine is in " +
      named + ", run `torc rack " + shell_word(self.name()) + " " + named + "`";
  if (config.rack == config.former_rack) return runtime_.env.log(LogLevel::kWarning, facts);
  verdict_ = Verdict::kRefused;
  runtime_.env.stop(
      ExitCode::kRefused,
      facts + " and start it again. If not, or if that command needs this daemon, " +
          (self.rack().empty() ? "start it without --rack" : "start it with --rack " + agreed));
}

}  // namespace torc::node
