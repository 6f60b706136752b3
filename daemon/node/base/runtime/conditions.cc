#include "daemon/node/base/runtime/conditions.h"

#include <algorithm>
#include <utility>

namespace torc::node {

void Conditions::raise(Symptom symptom, Facts facts) {
  std::optional<Facts>& known = facts_[std::to_underlying(symptom)];
  std::ranges::sort(facts.names);
  if (known == facts) return;
  known = std::move(facts);
  restate(row_of(symptom).condition);
}

void Conditions::clear(Symptom symptom) {
  if (!holds(symptom)) return;
  facts_[std::to_underlying(symptom)].reset();
  restate(row_of(symptom).condition);
}

void Conditions::supersede(Symptom symptom) {
  if (!holds(symptom)) return;
  const Condition condition = row_of(symptom).condition;
  std::erase_if(standing_, [&](const Alarm& alarm) { return alarm.condition == condition; });
  clear(symptom);
}

void Conditions::set(Symptom symptom, bool holds, Facts facts) {
  holds ? raise(symptom, std::move(facts)) : clear(symptom);
}

void Conditions::set_names(Symptom symptom, std::vector<std::string> names, std::string detail) {
  if (names.empty()) return clear(symptom);
  raise(symptom, {.names = std::move(names), .detail = std::move(detail)});
}

void Conditions::set_one_of(std::initializer_list<Symptom> symptoms, std::optional<Symptom> holding,
                            const Facts& facts) {
  for (const Symptom symptom : symptoms) {
    if (symptom != holding) clear(symptom);
  }
  if (holding) raise(*holding, facts);
}

void Conditions::restate(Condition condition) {
  Alarm alarm{.condition = condition};
  for (size_t i = 0; i < kSymptomCount; ++i) {
    const auto symptom = static_cast<Symptom>(i);
    const std::optional<Facts>& facts = facts_[i];
    if (!facts || row_of(symptom).condition != condition) continue;
    // Two parts can report one finding, as the damage that is also a loss.
    if (const std::string sentence = sentence_of(symptom, *facts); !alarm.text.contains(sentence))
      alarm.text += (alarm.text.empty() ? "" : "; ") + sentence;
    for (const std::string& name : facts->names) {
      if (std::ranges::count(alarm.names, name) == 0) alarm.names.push_back(name);
    }
    if (!facts->advice.empty()) alarm.advice = facts->advice;
  }
  const std::string id = " [" + std::string(row_of(condition).id) + "]";
  const auto before = std::ranges::find(standing_, condition, &Alarm::condition);
  if (before != standing_.end()) {
    if (before->to_string() == alarm.to_string()) return;
    if (alarm.text.empty()) env_.log(LogLevel::kInfo, "no longer: " + before->to_string() + id);
    standing_.erase(before);
  }
  if (alarm.text.empty()) return;
  const bool is_notice = row_of(condition).severity == Severity::kNotice;
  env_.log(is_notice ? LogLevel::kWarning : LogLevel::kError, "ALARM: " + alarm.to_string() + id);
  standing_.push_back(std::move(alarm));
}

std::string Conditions::sentence(Symptom symptom) const {
  const std::optional<Facts>& facts = facts_[std::to_underlying(symptom)];
  return facts ? sentence_of(symptom, *facts) : std::string();
}

std::vector<std::string> Conditions::alarms() const {
  std::vector<std::string> texts;
  texts.reserve(standing_.size());
  for (const Alarm& alarm : standing_) texts.push_back(alarm.to_string());
  return texts;
}

ConditionBits Conditions::bits() const {
  ConditionBits bits;
  for (const Alarm& alarm : standing_) bits.set(std::to_underlying(alarm.condition));
  return bits;
}

std::string_view Conditions::unready() const {
  if (standing_.empty()) return {};
  for (size_t i = 0; i < kSymptomCount; ++i) {
    const SymptomRow& row = row_of(static_cast<Symptom>(i));
    if (holds(row.symptom) && !row.unready.empty()) return row.unready;
  }
  return {};
}

}  // namespace torc::node
