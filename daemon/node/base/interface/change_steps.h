// ChangeSteps: the changes an operator asks for, to be made in one epoch: members leave or are
// removed, get another weight or rack, or the replication changes. Each member is named at most
// once per kind of change. A plain value; next_epoch() decides whether a cluster can make the
// change.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace torc::pb {
class ChangeSteps;
}

namespace torc::node {

// The most steps in one plan.
constexpr size_t kChangeStepsMax = 256;

struct ChangeSteps {
  struct Weight {
    std::string name;
    uint32_t weight = 0;  // 0: stays a member and owns nothing
    bool operator==(const Weight&) const = default;
  };
  struct Rack {
    std::string name;
    std::string rack;  // may be empty
    bool operator==(const Rack&) const = default;
  };

  std::vector<std::string> leaves{};   // live members
  std::vector<std::string> removes{};  // dead members
  std::vector<Weight> weights{};
  std::vector<Rack> racks{};
  std::optional<uint32_t> replication{};
  bool rebalance = false;  // gives every member its share again, after an abort
  // Removes members although a majority is lost. REQUIRES: the only steps are removes.
  bool force = false;

  bool takes_members_out() const { return !leaves.empty() || !removes.empty(); }
  size_t size() const {
    return leaves.size() + removes.size() + weights.size() + racks.size() + (replication ? 1 : 0) +
           (rebalance ? 1 : 0);
  }
  bool empty() const { return size() == 0; }
  bool operator==(const ChangeSteps&) const = default;

  // "leave n3, reweight n2=5".
  std::string to_string() const;
  pb::ChangeSteps to_message() const;
  static ChangeSteps from_message(const pb::ChangeSteps& message);

  // Parses the steps as an operator types them: LEAVE NAME, REMOVE NAME, REWEIGHT NAME WEIGHT, RACK
  // NAME RACK, REPLICATION N, REBALANCE, in any number and order, then optionally FORCE; case does
  // not matter. The error quotes the word that was not understood.
  static std::expected<ChangeSteps, std::string> parse(std::span<const std::string_view> words);
};

}  // namespace torc::node
