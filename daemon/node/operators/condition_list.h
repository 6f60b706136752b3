// ConditionList: the lists `conditions` and `alarms` of a status. It takes the conditions of the
// whole cluster from the daemon that answers, and the others from the members' replies. What
// several members report in the same words is one entry. A plain value.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/base/interface/condition_table.h"
#include "daemon/node/base/proto/health.pb.h"

namespace torc::node {

class ConditionList {
 public:
  // `peer` is the peer address that advice names, that of the daemon that answers.
  explicit ConditionList(std::string peer) : peer_(std::move(peer)) {}

  // It is newer than the members' alarms of the same id, and stands for them in `conditions`.
  // Without `advice`, that of the row counts. REQUIRES: no reply was added yet.
  void add_of_cluster(Condition condition, std::vector<std::string> subject, std::string text,
                      std::string advice = {});
  void add_reply(const std::string& member, const pb::StatusReply& reply);

  const std::string& peer() const { return peer_; }
  // Whether any is more than a notice.
  bool degrades() const;
  // [{id, severity, subject, text, advice}], the gravest first.
  nlohmann::ordered_json conditions() const;
  // ["n1, n2: text"]
  nlohmann::ordered_json alarms() const;

 private:
  struct Entry {
    std::string id;
    std::string text;
    std::string advice{};
    std::string names{};
    std::vector<std::string> subject{};
  };

  static void merge(std::vector<Entry>& entries, Entry entry, const std::string& member);

  std::string peer_;
  ConditionBits of_cluster_;
  std::vector<Entry> conditions_;
  std::vector<Entry> alarms_;  // without ids
};

}  // namespace torc::node
