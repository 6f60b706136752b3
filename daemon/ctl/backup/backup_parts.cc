#include "daemon/ctl/backup/backup_parts.h"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <cassert>
#include <ctime>
#include <functional>
#include <set>
#include <utility>

namespace torc::ctl {
namespace {

constexpr const char* kNameFormat = "%Y-%m-%dT%H-%M-%SZ";

bool is_backup_name(const std::string& name) {
  std::tm time{};
  const char* end = strptime(name.c_str(), kNameFormat, &time);
  return end != nullptr && *end == '\0';
}

}  // namespace

std::string missing_parts(const placement::RingSnapshot& ring,
                          std::span<const std::string> present) {
  std::set<std::string> missing;
  for (uint32_t partition = 0; partition < ring.partitions(); ++partition) {
    const auto owners = ring.owners(partition);
    std::vector<std::string> absent;
    for (const placement::MemberIndex owner : owners) {
      const std::string& name = ring.members()[owner];
      if (std::ranges::find(present, name) == present.end()) absent.push_back(name);
    }
    const size_t majority = owners.size() / 2 + 1;
    if (absent.size() >= majority) missing.insert(absent.begin(), absent.end());
  }
  return absl::StrJoin(missing, ", ");
}

std::string backup_name(int64_t unix_s) {
  const auto seconds = static_cast<std::time_t>(unix_s);
  std::tm time{};
  gmtime_r(&seconds, &time);
  char text[32];
  return {text, std::strftime(text, sizeof text, kNameFormat, &time)};
}

std::vector<std::string> outdated_backups(std::vector<std::string> names, size_t keep,
                                          const std::string& now,
                                          const std::function<bool(const std::string&)>& is_whole) {
  assert(keep > 0);
  std::erase_if(names,
                [&](const std::string& name) { return !is_backup_name(name) || name > now; });
  std::ranges::sort(names, std::greater<>());
  names.erase(std::unique(names.begin(), names.end()), names.end());
  auto old = names.begin();
  for (; old != names.end() && keep > 0; ++old) keep -= is_whole(*old);
  return {old, names.end()};
}

}  // namespace torc::ctl
