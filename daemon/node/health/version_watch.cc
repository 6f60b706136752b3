#include "daemon/node/health/version_watch.h"

#include <algorithm>
#include <vector>

#include "daemon/node/base/util/text.h"
#include "membership/rumor.h"

namespace torc::node {

void VersionWatch::start() {
  runtime_.deadlines.set(runtime_.now.at + kInterval, *this, 0);
}

void VersionWatch::on_deadline(uint64_t /*cookie*/) {
  start();
  const std::string versions = difference();
  runtime_.conditions.set(Symptom::kOtherVersions, !versions.empty(), {.detail = versions});
}

std::string VersionWatch::difference() const {
  const std::string& own = runtime_.config.version;
  std::vector<std::string> others;
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    const membership::MemberInfo* heard = cluster_.heard_of({member.id()});
    if (heard == nullptr || !membership::is_live(heard->liveness) || heard->version == own)
      continue;
    const std::string version = heard->version.empty()
                                    ? "an unknown version"
                                    : printable(heard->version, membership::kVersionBytesMax);
    others.push_back(member.name() + " runs " + version);
  }
  if (others.empty()) return {};
  std::ranges::sort(others);
  const size_t more = others.size() - std::min(others.size(), kNamedMax);
  others.resize(others.size() - more);
  return own + ": " + list_of(std::move(others)) +
         (more > 0 ? " and " + std::to_string(more) + " more" : "");
}

}  // namespace torc::node
