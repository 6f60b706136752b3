// Conditions: which rows of condition_table.h hold at this daemon. A part says whether its symptom
// holds, as often as it likes; each change is logged once. All symptoms of a condition make one
// alarm. One per Node.
#pragma once

#include <array>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/base/interface/condition_table.h"
#include "daemon/node/base/interface/env.h"

namespace torc::node {

// A condition that holds.
struct Alarm {
  Condition condition;
  std::string text{};                // the sentences of its symptoms
  std::vector<std::string> names{};  // of their Facts
  std::string advice{};              // likewise; empty: that of the row

  // As in the status's list `alarms`.
  std::string to_string() const { return advice.empty() ? text : text + "; " + advice; }
};

class Conditions {
 public:
  explicit Conditions(Env& env) : env_(env) {}

  void raise(Symptom symptom, Facts facts = {});
  void clear(Symptom symptom);
  void set(Symptom symptom, bool holds, Facts facts = {});
  // Like clear(), where another symptom tells of it from now on: the log does not call it over.
  void supersede(Symptom symptom);
  // For a symptom that holds while it concerns any member.
  void set_names(Symptom symptom, std::vector<std::string> names, std::string detail = {});
  // Of symptoms that exclude each other, `holding` holds, or none.
  void set_one_of(std::initializer_list<Symptom> symptoms, std::optional<Symptom> holding,
                  const Facts& facts = {});

  bool holds(Symptom symptom) const { return facts_[std::to_underlying(symptom)].has_value(); }
  // Empty unless it holds.
  std::string sentence(Symptom symptom) const;
  // The one that has been unchanged for longest comes first.
  const std::vector<Alarm>& standing() const { return standing_; }
  // The same as texts.
  std::vector<std::string> alarms() const;
  ConditionBits bits() const;
  // Why clients should go to another daemon, by the first row that says so; empty if none does.
  std::string_view unready() const;

 private:
  void restate(Condition condition);

  Env& env_;
  std::array<std::optional<Facts>, kSymptomCount> facts_;
  std::vector<Alarm> standing_;
};

}  // namespace torc::node
