#include "daemon/ctl/plan_words.h"

#include <map>

#include "daemon/input/nearest.h"

namespace torc::ctl {
namespace {

enum class Operands { kNone, kOne, kNameAndValue };

const std::map<std::string, Operands> kVerbs = {
    {"leave", Operands::kOne},         {"remove", Operands::kOne},
    {"replication", Operands::kOne},   {"reweight", Operands::kNameAndValue},
    {"rack", Operands::kNameAndValue}, {"rebalance", Operands::kNone},
};

}  // namespace

std::expected<std::vector<std::string>, std::string> plan_words(
    const std::vector<std::string>& typed) {
  std::vector<std::string> words;
  for (size_t at = 0; at < typed.size();) {
    const std::string& verb = typed[at++];
    const auto known = kVerbs.find(verb);
    if (known == kVerbs.end()) {
      std::vector<std::string> names;
      for (const auto& [name, operands] : kVerbs) names.push_back(name);
      return std::unexpected(
          "'" + verb +
          "' is not a change; use leave, remove, reweight, rack, replication or rebalance" +
          input::did_you_mean(verb, names));
    }
    words.push_back(verb);
    if (known->second == Operands::kNone) continue;
    if (at == typed.size()) return std::unexpected("'" + verb + "' needs an argument");
    const std::string& first = typed[at++];
    const size_t equals = first.rfind('=');
    if (known->second == Operands::kOne) {
      words.push_back(first);
    } else if (equals != std::string::npos) {
      words.push_back(first.substr(0, equals));
      words.push_back(first.substr(equals + 1));
    } else if (at < typed.size()) {
      words.push_back(first);
      words.push_back(typed[at++]);
    } else {
      return std::unexpected("'" + verb + "' needs NAME=VALUE, not '" + first + "'");
    }
  }
  if (words.empty()) return std::unexpected("a plan has at least one change");
  return words;
}

}  // namespace torc::ctl
