#include "tests/sim/lifetimes.h"

#include <algorithm>

#include "storage/records/record.h"
#include "tests/sim/faults.h"

namespace torc::sim {

void Lifetimes::begin_put(size_t node, const std::string& key, std::string_view value,
                          int64_t expires_in_ms) {
  puts_.emplace(value, Put{key, ms(cluster_.now()), expires_in_ms,
                           cluster_.node(node).paused() ? Faults::kPauseMax : Duration()});
}

int64_t Lifetimes::slack_ms(Cluster& cluster) {
  int64_t worst = 0;
  for (size_t i = 0; i < cluster.size(); ++i) {
    worst = std::max(worst, cluster.node(i).wall().worst_error_ms());
  }
  return kSlackMs + 2 * worst;
}

std::string Lifetimes::check(Instant began, const node::RecordReply& reply) {
  const auto record = storage::RecordView::parse(reply.record);
  if (!record || record->expires_at() == 0) return {};
  const int64_t slack = slack_ms(cluster_);
  const auto expiry = static_cast<int64_t>(record->expires_at());
  const std::string name = "'" + std::string(record->value.substr(0, 40)) + "'";
  const auto late = [&](int64_t by) { return name + " was found " + std::to_string(by) + " ms "; };
  if (reply.found && ms(began) > expiry + slack) return late(ms(began) - expiry) + "after its end";
  if (!reply.found && ms(cluster_.now()) < expiry - slack) {
    return late(expiry - ms(cluster_.now())) + "before its end to have expired";
  }
  const auto put = puts_.find(std::string(record->value));
  if (put == puts_.end() || renewed_.contains(put->second.key)) return {};
  const int64_t due = put->second.began_ms + put->second.expires_in_ms;
  const int64_t longest = (put->second.unread_max + Cluster::kRequestTimeout).count() / 1000;
  if (expiry < due - slack || expiry > due + longest + slack) {
    return name + " expires " + std::to_string(expiry - due) + " ms later than it was told";
  }
  return {};
}

}  // namespace torc::sim
