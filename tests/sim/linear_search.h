// LinearSearch: looks for an order in which the commands of a key can have taken effect.
// It goes from answer to answer; a command takes effect as late as possible, when it is answered or
// before another one whose answer shows its effect. What was tried in vain is remembered. (G. Lowe:
// Testing for linearizability, 2017; just-in-time linearization.) Pure; used by LinearHistory.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "tests/sim/linear_history.h"

namespace torc::sim {

class LinearSearch {
 public:
  using Operation = LinearHistory::Operation;

  // `operations` must outlive it.
  LinearSearch(const std::vector<Operation>& operations, int64_t expiry_slack_ms);

  enum class Result { kFound, kNone, kTooHard };
  Result run();

  // After kNone: the first answer that no order explains, and the states before it in those that
  // explain all others.
  const Operation& wrong() const { return *answers_[furthest_].operation; }
  std::vector<node::KeyState> states() const;

 private:
  using Slots = uint64_t;  // a bit for each command that runs at one time
  static constexpr size_t kSlots = 64;
  static constexpr size_t kTriedMax = 200'000;

  struct Running {
    const Operation* operation = nullptr;
    bool only_reads = false;
    // Those before it that ask the same; none is ever answered, so they take effect in order.
    Slots after = 0;
  };

  struct Answer {
    const Operation* operation;
    Slots slot;
    std::vector<Running> running;  // by slot
    Slots unanswered;              // those of them that never are
  };

  // What has happened before an answer, in one order: the state, and who has taken effect of those
  // that run.
  struct Configuration {
    size_t answer = 0;
    node::KeyState state{};
    Slots done = 0;
  };

  static bool add_running(std::vector<Running>& running, Slots& unanswered,
                          const Operation& operation);
  bool is_new(const Configuration& configuration);
  void expand(const Configuration& from);
  bool follow(const Configuration& from, size_t slot, bool is_over);
  bool may_be_over(const Operation& operation, uint64_t expires_at_ms) const;
  bool may_be_alive(const Operation& operation, uint64_t expires_at_ms) const;

  int64_t expiry_slack_ms_;
  bool is_too_hard_ = false;
  std::vector<Answer> answers_;
  std::vector<Configuration> open_;
  // Of each answer, state, and commands with an answer that took effect: which ones without did.
  std::map<std::tuple<size_t, std::optional<std::string>, uint64_t, node::ValueType, Slots>,
           std::vector<Slots>>
      tried_;
  size_t tries_ = 0;
  size_t furthest_ = 0;
};

}  // namespace torc::sim
