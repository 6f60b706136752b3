#include "daemon/ctl/ring_check.h"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <utility>

#include "daemon/ctl/counted.h"
#include "daemon/ctl/wording.h"

namespace torc::ctl {
namespace {

using Json = nlohmann::json;
using placement::DaemonView;

// The violations, each with the daemons it holds for.
struct Finding {
  std::string sentence;
  std::vector<std::string> daemons;
};

void add(std::vector<Finding>& findings, const std::string& sentence, const std::string& daemon) {
  const auto known = std::ranges::find(findings, sentence, &Finding::sentence);
  if (known != findings.end()) {
    known->daemons.push_back(daemon);
  } else {
    findings.push_back({sentence, {daemon}});
  }
}

std::string to_text(const Finding& finding, size_t tables) {
  if (finding.daemons.size() == tables) return finding.sentence;
  return "by " + absl::StrJoin(finding.daemons, ", ") + ": " + finding.sentence;
}

std::string summary_of(const LiveRing& ring, size_t daemons) {
  const placement::RingSnapshot& table = ring.saved.table;
  return counted(daemons, "daemon") + " in epoch " + std::to_string(ring.epoch) + " (digest " +
         ring.digest + "), " +
         placement_text(ring.saved.expected.policy, table.partitions(), table.replication()) +
         shortfall_text(table.shortfall()) +
         (ring.moving > 0 ? "; the data of " + std::to_string(ring.moving) + " partitions is moving"
                          : "");
}

}  // namespace

std::expected<LiveRing, std::string> read_live_ring(std::string_view json) {
  // Reads the head only; placement_table reads the table.
  const Json head = Json::parse(
      json,
      [](int depth, Json::parse_event_t event, Json& parsed) {
        return !(depth == 1 && event == Json::parse_event_t::key && parsed == "owners");
      },
      false);
  if (!head.is_object()) return std::unexpected("TORC.RING gave no JSON object");
  const auto text = [&](const char* field) { return text_field(head, field); };
  const auto epoch = head.find("epoch");
  if (epoch == head.end() || !epoch->is_number_unsigned() || text("digest").empty()) {
    return std::unexpected("TORC.RING gave no epoch or no digest");
  }
  auto saved = read_table(json);
  if (!saved) return std::unexpected("TORC.RING: " + saved.error());
  const auto number = [&](const char* field) {
    const auto found = head.find(field);
    return found != head.end() && found->is_number_unsigned() ? found->get<uint64_t>() : 0;
  };
  return LiveRing{.cluster_id = text("cluster_id"),
                  .epoch = epoch->get<uint64_t>(),
                  .digest = text("digest"),
                  .me = text("me"),
                  .moving = number("moving"),
                  .backup = text("backup"),
                  .backup_id = text("backup_id"),
                  .expiry_lead_ms = number("expiry_lead_ms"),
                  .knows_time = number("knows_time") != 0,
                  .saved = *std::move(saved)};
}

RingCheck check_rings(std::span<const AskedDaemon> daemons) {
  RingCheck check;
  std::vector<DaemonView> views;
  std::vector<Finding> findings;
  size_t tables = 0;
  for (const AskedDaemon& daemon : daemons) {
    const auto ring =
        daemon.ring ? read_live_ring(*daemon.ring)
                    : std::expected<LiveRing, std::string>(std::unexpected(daemon.ring.error()));
    Json told = {{"name", daemon.name}, {"address", daemon.address}, {"answers", bool(ring)}};
    if (!ring) {
      views.push_back({daemon.name, std::nullopt, ring.error()});
      check.daemons.push_back(std::move(told));
      continue;
    }
    told["epoch"] = ring->epoch;
    told["digest"] = ring->digest;
    check.daemons.push_back(std::move(told));
    views.push_back({daemon.name, DaemonView::Ring{ring->epoch, ring->digest}, {}});
    if (ring->me != daemon.name) {
      check.violations.push_back("the daemon at " + daemon.address + " is '" + ring->me +
                                 "', not '" + daemon.name + "'");
    }
    ++tables;
    check.is_moving |= ring->moving > 0;
    for (const auto& list :
         {ring->saved.violations,
          placement::check_table(ring->saved.table, ring->saved.members, ring->saved.expected)}) {
      for (const std::string& sentence : list) add(findings, sentence, daemon.name);
    }
    if (check.summary.empty()) check.summary = summary_of(*ring, daemons.size());
  }
  for (std::string& violation : placement::check_agreement(views)) {
    check.violations.push_back(std::move(violation));
  }
  for (const Finding& finding : findings) check.violations.push_back(to_text(finding, tables));
  if (!check.violations.empty()) check.summary.clear();
  return check;
}

}  // namespace torc::ctl
