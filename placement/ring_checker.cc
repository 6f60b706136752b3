#include "placement/ring_checker.h"

#include <absl/strings/str_cat.h>

#include <algorithm>
#include <map>
#include <utility>

#include "placement/claim.h"
#include "placement/compat/redis_slots.h"
#include "placement/grouped_limits.h"
#include "placement/policy.h"
#include "placement/share.h"
#include "placement/sharing.h"

namespace torc::placement {
namespace {

// The fraction with one decimal, rounded down.
std::string decimal(const Share& share) {
  const uint64_t tenths = share.numerator * 10 / share.denominator;
  return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10);
}

uint32_t square_root(uint64_t value) {
  uint32_t root = 0;
  for (uint32_t bit = 1u << 31; bit > 0; bit >>= 1) {
    const uint64_t next = root | bit;
    if (next * next <= value) root |= bit;
  }
  return root;
}

// "partition 7 has", "partitions 1, 2 and 5 have", "partitions 1, 2, 5 and 93 more have".
std::string partitions_have(std::span<const uint32_t> partitions) {
  constexpr size_t kNamed = 3;
  if (partitions.size() == 1) return "partition " + std::to_string(partitions[0]) + " has";
  std::string words = "partitions ";
  const size_t named = std::min(kNamed, partitions.size());
  for (size_t i = 0; i < named; ++i) {
    if (i > 0) words += i + 1 == partitions.size() ? " and " : ", ";
    words += std::to_string(partitions[i]);
  }
  if (partitions.size() > named) {
    words += " and " + std::to_string(partitions.size() - named) + " more";
  }
  return words + " have";
}

class TableCheck {
 public:
  TableCheck(const RingSnapshot& table, std::span<const CheckedMember> members,
             const TableExpectation& expected)
      : table_(table), expected_(expected) {
    for (const CheckedMember& member : members) members_.push_back(member);
    std::sort(members_.begin(), members_.end(),
              [](const auto& a, const auto& b) { return a.member.name < b.member.name; });
    for (const CheckedMember& member : members_) ring_members_.push_back(member.member);
  }

  std::vector<std::string> run() {
    if (!is_policy(expected_.policy)) {
      say("unknown placement policy '" + expected_.policy + "'");
    } else if (std::string error = check_members(ring_members_, expected_.policy); !error.empty()) {
      say(std::move(error));
    } else {
      check();
    }
    if (left_out_ > 0) {
      violations_.push_back("and " + std::to_string(left_out_) + " more violations");
    }
    return std::move(violations_);
  }

 private:
  void say(std::string violation) {
    if (violations_.size() < expected_.violations_max) {
      violations_.push_back(std::move(violation));
    } else {
      ++left_out_;
    }
  }

  void check() {
    if (expected_.digest && *expected_.digest != table_.placement_digest()) {
      say(absl::StrCat("the table's digest is ",
                       absl::Hex(table_.placement_digest(), absl::kZeroPad16), ", not ",
                       absl::Hex(*expected_.digest, absl::kZeroPad16)));
    }
    for (const std::string& name : table_.members()) {
      const auto found = std::lower_bound(members_.begin(), members_.end(), name,
                                          [](const CheckedMember& member, const std::string& key) {
                                            return member.member.name < key;
                                          });
      const bool known = found != members_.end() && found->member.name == name;
      index_.push_back(known ? static_cast<MemberIndex>(found - members_.begin()) : kNobody);
    }
    const RackRule racks(ring_members_, table_.replication());
    owned_.assign(members_.size(), 0);
    led_.assign(members_.size(), 0);
    for (uint32_t p = 0; p < table_.partitions(); ++p) check_partition(p, racks);
    for (const auto& [owner, partitions] : wrong_owners_) {
      say(partitions_have(partitions) + " the owner '" + owner.first + "', " + owner.second);
    }
    const std::vector<Share> shares = fair_shares(ring_members_, racks, table_.partitions());
    check_shares(shares);
    if (expected_.policy == "grouped") {
      check_heads(shares, racks.row_owners);
      check_sets(racks.row_owners);
    }
    if (version_of(expected_.policy) >= kSlotsVersion &&
        table_.partitions() > compat::kRedisSlots) {
      say(absl::StrCat("the table has ", table_.partitions(), " partitions, and ", expected_.policy,
                       " allows ", compat::kRedisSlots));
    }
  }

  void check_partition(uint32_t p, const RackRule& racks) {
    const std::string partition = "partition " + std::to_string(p);
    const auto owners = table_.owners(p);
    std::vector<uint32_t> in_rack(racks.count, 0);
    for (size_t i = 0; i < owners.size(); ++i) {
      const std::string& name = table_.members()[owners[i]];
      if (std::find(owners.begin(), owners.begin() + static_cast<std::ptrdiff_t>(i), owners[i]) !=
          owners.begin() + static_cast<std::ptrdiff_t>(i)) {
        auto& twice = wrong_owners_[{name, "who is listed twice"}];
        if (twice.empty() || twice.back() != p) twice.push_back(p);
        continue;
      }
      const MemberIndex m = index_[owners[i]];
      if (m == kNobody) {
        wrong_owners_[{name, "who is no member"}].push_back(p);
        continue;
      }
      ++owned_[m];
      if (i == 0) ++led_[m];
      if (!members_[m].is_live) wrong_owners_[{name, "who is not live"}].push_back(p);
      const RingMember& member = ring_members_[m];
      if (member.weight == 0) {
        wrong_owners_[{name, "whose weight is 0"}].push_back(p);
      } else if (++in_rack[racks.of[m]] == racks.per_rack_max + 1) {
        say(partition + " has more than " + std::to_string(racks.per_rack_max) +
            " owners in the rack '" + member.rack + "'");
      }
    }
    if (owners.size() < racks.row_owners) {
      say(partition + " has " + std::to_string(owners.size()) + " owners; the members allow " +
          std::to_string(racks.row_owners));
    }
  }

  void check_shares(std::span<const Share> shares) {
    for (size_t m = 0; m < members_.size(); ++m) {
      const auto [least, most] = bounds(shares[m]);
      if (least <= owned_[m] && owned_[m] <= most) continue;
      say("member '" + ring_members_[m].name + "' owns " + std::to_string(owned_[m]) +
          " partitions; its share is " + decimal(shares[m]) + ", and " + expected_.policy +
          " allows " + std::to_string(least) + " to " + std::to_string(most));
    }
  }

  void check_heads(std::span<const Share> shares, uint32_t width) {
    for (size_t m = 0; m < members_.size(); ++m) {
      const auto [least, most] = led_limits(shares[m], width);
      if (least <= led_[m] && led_[m] <= most) continue;
      say(absl::StrCat("member '", ring_members_[m].name, "' is the first owner of ", led_[m],
                       " partitions, and grouped allows ", least, " to ", most));
    }
  }

  void check_sets(uint32_t width) {
    OwnerTable rows(table_.partitions(), table_.replication());
    for (uint32_t p = 0; p < table_.partitions(); ++p) {
      for (const MemberIndex owner : table_.owners(p)) rows.append(p, owner);
    }
    const Sharing most = sharing_limits(ring_members_, width);
    const Sharing sharing = sharing_of(rows, table_.members().size());
    if (sharing.sets > most.sets) {
      say(absl::StrCat("the table has ", sharing.sets, " sets of owners, and grouped allows ",
                       most.sets));
    }
    if (sharing.pairs > most.pairs) {
      say(absl::StrCat(sharing.pairs, " pairs of members share keys, and grouped allows ",
                       most.pairs));
    }
  }

  Limits bounds(const Share& share) const {
    if (expected_.policy == "balanced") return {share.floor(), share.ceil()};
    if (expected_.policy == "grouped") return owned_limits(share);
    if (expected_.policy.starts_with("bounded-")) {
      return {0, std::min(share.bound(expected_.load_percent), table_.partitions())};
    }
    // Twice the share, as racks of unequal sizes skew a walk, and six standard deviations.
    return {0, 2 * share.ceil() + 6 * (square_root(share.ceil()) + 1)};
  }

  const RingSnapshot& table_;
  const TableExpectation& expected_;
  std::vector<CheckedMember> members_;    // sorted by name
  std::vector<RingMember> ring_members_;  // likewise
  std::vector<MemberIndex> index_;        // of the table's members in ours
  std::vector<uint32_t> owned_;
  std::vector<uint32_t> led_;
  // By name and what is wrong with it: the partitions. One sentence each, as one dead member would
  // fill the list.
  std::map<std::pair<std::string, std::string>, std::vector<uint32_t>> wrong_owners_;
  std::vector<std::string> violations_;
  size_t left_out_ = 0;
};

}  // namespace

std::vector<std::string> check_table(const RingSnapshot& table,
                                     std::span<const CheckedMember> members,
                                     const TableExpectation& expected) {
  return TableCheck(table, members, expected).run();
}

std::vector<std::string> check_agreement(std::span<const DaemonView> daemons) {
  using Key = std::pair<uint64_t, std::string>;
  std::map<Key, size_t> votes;
  for (const DaemonView& daemon : daemons) {
    if (daemon.ring) ++votes[{daemon.ring->epoch, daemon.ring->digest}];
  }
  // Of two with as many votes the newer epoch, which the others may only not have reached yet.
  const auto agreed =
      std::max_element(votes.begin(), votes.end(), [](const auto& a, const auto& b) {
        return a.second < b.second || (a.second == b.second && a.first < b.first);
      });
  std::vector<std::string> violations;
  if (daemons.empty()) violations.push_back("there is no daemon to ask");
  for (const DaemonView& daemon : daemons) {
    if (!daemon.ring) {
      violations.push_back("daemon '" + daemon.name + "' does not answer" +
                           (daemon.failure.empty() ? "" : ": " + daemon.failure));
      continue;
    }
    const auto& [epoch, digest] = agreed->first;
    if (daemon.ring->epoch != epoch) {
      violations.push_back("daemon '" + daemon.name + "' is in epoch " +
                           std::to_string(daemon.ring->epoch) + ", not in epoch " +
                           std::to_string(epoch) + " as the others");
    } else if (daemon.ring->digest != digest) {
      violations.push_back("daemon '" + daemon.name + "' reports the digest " +
                           daemon.ring->digest + ", not " + digest + " as the others");
    }
  }
  return violations;
}

}  // namespace torc::placement
