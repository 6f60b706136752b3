#include "daemon/node/operators/condition_list.h"

#include <algorithm>
#include <functional>
#include <nlohmann/json.hpp>

#include "daemon/node/base/util/text.h"

namespace torc::node {

void ConditionList::add_of_cluster(Condition condition, std::vector<std::string> subject,
                                   std::string text, std::string advice) {
  of_cluster_.set(std::to_underlying(condition));
  conditions_.push_back({.id = std::string(row_of(condition).id),
                         .text = std::move(text),
                         .advice = std::move(advice),
                         .subject = std::move(subject)});
}

void ConditionList::add_reply(const std::string& member, const pb::StatusReply& reply) {
  for (const pb::ConditionReport& report : reply.conditions()) {
    if (of_cluster_.test(std::to_underlying(row_of(report.id()).condition))) continue;
    merge(conditions_,
          {.id = report.id(),
           .text = report.text(),
           .advice = report.advice(),
           .names = report.names()},
          member);
  }
  for (const std::string& alarm : reply.alarms()) merge(alarms_, {.id = {}, .text = alarm}, member);
}

void ConditionList::merge(std::vector<Entry>& entries, Entry entry, const std::string& member) {
  auto same = std::ranges::find_if(entries, [&](const Entry& other) {
    return other.id == entry.id && other.text == entry.text && other.advice == entry.advice;
  });
  if (same == entries.end()) same = entries.insert(same, std::move(entry));
  same->subject.push_back(member);
}

bool ConditionList::degrades() const {
  return std::ranges::any_of(conditions_, [](const Entry& entry) {
    return row_of(entry.id).severity != Severity::kNotice;
  });
}

nlohmann::ordered_json ConditionList::conditions() const {
  std::vector<Entry> entries = conditions_;
  std::ranges::stable_sort(entries, std::greater(),
                           [](const Entry& entry) { return row_of(entry.id).severity; });
  auto list = nlohmann::ordered_json::array();
  for (const Entry& entry : entries) {
    const ConditionRow& row = row_of(entry.id);
    const std::string subject = list_of(entry.subject);
    list.push_back({
        {"id", entry.id},
        {"severity", to_string(row.severity)},
        {"subject", subject},
        {"text", entry.text},
        {"advice", entry.advice.empty()
                       ? advice_of(row, {.member = subject, .names = entry.names, .peer = peer_})
                       : entry.advice},
    });
  }
  return list;
}

nlohmann::ordered_json ConditionList::alarms() const {
  auto list = nlohmann::ordered_json::array();
  for (const Entry& alarm : alarms_) list.push_back(list_of(alarm.subject) + ": " + alarm.text);
  return list;
}

}  // namespace torc::node
