// WriteStory: three owners of all keys, and three members without data that coordinate. So each
// step of a write crosses the network, where the story can delay it. No copies are compared unless
// it asks for that. For the scenarios.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/scenarios/move_story.h"
#include "tests/scenarios/step_requests.h"
#include "tests/sim/entries.h"

namespace torc::sim {

class WriteStory : public Story {
 public:
  static constexpr size_t kA = 0, kB = 1, kC = 2;  // the owners
  static constexpr size_t kX = 3, kY = 4, kZ = 5;  // the coordinators

  using Members = std::vector<size_t>;
  // Empty until the answer has come.
  using Answer = std::shared_ptr<std::string>;

  using Filter = std::function<bool(size_t owner, const Entry&)>;

  explicit WriteStory(node::RuleSet rules = {},
                      size_t promise_slots = ClusterOptions().promise_slots,
                      Duration pass_interval = std::chrono::hours(1),
                      size_t summary_bytes_min = ClusterOptions().summary_bytes_min)
      : WriteStory(rules, {.pass_interval = pass_interval, .pass_delay = pass_interval},
                   promise_slots, summary_bytes_min) {}

  WriteStory(node::RuleSet rules, node::RepairConfig repair,
             size_t promise_slots = ClusterOptions().promise_slots,
             size_t summary_bytes_min = ClusterOptions().summary_bytes_min)
      : Story(ClusterOptions{.nodes = 6,
                             .summary_bytes_min = summary_bytes_min,
                             .promise_slots = promise_slots,
                             .repair = repair,
                             .rules = rules}) {
    for (size_t i = 0; i < size(); ++i)
      node(i).set_sieve([this, i](const pb::Envelope& message) { return keeps(i, message); });
    form();
    plan_and_commit(*this, kA, {.weights = {{"n4", 0}, {"n5", 0}, {"n6", 0}}});
    settle();
    run_for(std::chrono::seconds(10));  // the clocks are compared
  }

  // All owners have it afterwards.
  void prepare(const std::string& key, const std::string& value,
               std::optional<int64_t> expires_in_ms = {}) {
    REQUIRE(heard(call(kA, put_request(key, value, expires_in_ms))) == "OK");
    run_for(kMoment);
  }

  // From now on these owners hear nothing from the coordinator about keys.
  void delay_all(size_t from, Members owners) { delays_[from] = {std::move(owners), true}; }
  // They hear its reads and asks, but not its stores.
  void delay_stores(size_t from, Members owners) { delays_[from] = {std::move(owners), false}; }
  // No owner hears anything from the coordinator about this key.
  void delay_key(size_t from, std::string key) { delay_if(from, is_about(std::move(key))); }
  // The owners hear its reads and asks of this key, but not its stores.
  void delay_stores_of(size_t from, std::string key) {
    delays_[from] = {{kA, kB, kC}, false, is_about(std::move(key))};
  }
  void delay_if(size_t from, Filter filter) {
    delays_[from] = {{kA, kB, kC}, true, std::move(filter)};
  }
  // Ends the coordinator's delay, so all that was kept back arrives.
  void let_pass(size_t from) {
    Delay delay = std::move(delays_.extract(from).mapped());
    for (auto& [owner, message] : delay.kept) node(owner).hand_over(std::move(message));
  }

  Answer begin(size_t i, node::Request request) {
    Answer answer = std::make_shared<std::string>();
    submit(i, std::move(request), [answer](const node::Reply* reply) {
      *answer = reply == nullptr         ? "(died)"
                : node::is_final(*reply) ? heard_of(*reply)
                                         : "(returned)";
    });
    return answer;
  }
  // As one pipeline.
  std::vector<Answer> begin_all(size_t i, std::vector<node::Request> requests) {
    std::vector<Answer> answers;
    for (node::Request& request : requests) {
      node::chain_of(request)->has_next = answers.size() + 1 < requests.size();
      answers.push_back(begin(i, std::move(request)));
    }
    return answers;
  }
  // The write has asked and run. Its store is delayed on the way to `missed`; the others have it.
  Answer begin_and_stall(size_t i, node::Request request, const Members& missed = {kA, kB, kC}) {
    delay_stores(i, missed);
    Answer answer = begin(i, std::move(request));
    REQUIRE(run_until([&] { return delays_[i].kept.size() >= missed.size(); }, kMoment));
    if (missed.size() < 3) run_for(kMoment);
    return answer;
  }
  // Only this owner gets the store, and the coordinator dies.
  void leave_with(size_t owner, size_t i, node::Request request) {
    Members others{kA, kB, kC};
    std::erase(others, owner);
    begin_and_stall(i, std::move(request), others);
    crash(i);
    delays_.erase(i);
  }
  // The coordinator gets as far as it can without these entries, which are lost, and starts anew.
  void cut_short(size_t i, node::Request request, Filter lost) {
    delay_if(i, std::move(lost));
    begin(i, std::move(request));
    run_for(8 * kMoment);
    crash(i);
    delays_.erase(i);
    start(i);
    run_for(std::chrono::seconds(10));
  }
  std::string await(const Answer& answer) {
    REQUIRE(run_until([&] { return !answer->empty(); }, 2 * kRequestTimeout));
    return *answer;
  }
  // Lets the stalled write go on.
  std::string finish(size_t i, const Answer& answer) {
    let_pass(i);
    return await(answer);
  }

  std::string run(size_t i, node::Request request) { return heard_of(call(i, std::move(request))); }
  // The coordinator does not reach these owners, now or later.
  std::string run_without(Members owners, size_t i, node::Request request) {
    delay_all(i, std::move(owners));
    return run(i, std::move(request));
  }

 private:
  // Enough for what is under way to arrive, and to be synced.
  static constexpr Duration kMoment = std::chrono::milliseconds(50);

  struct Delay {
    Members owners{};
    bool delays_all = false;
    Filter filter{};  // none: whole messages
    std::vector<std::pair<size_t, pb::Envelope>> kept{};
  };

  static Filter is_about(std::string key) {
    return [key = std::move(key)](size_t, const Entry& entry) { return entry.key == key; };
  }

  // Only those that the filter takes, or only the others.
  static pb::Envelope with_entries(const pb::Envelope& message, const Filter& filter, size_t owner,
                                   bool is_taken) {
    return sim::with_entries(message,
                             [&](const Entry& entry) { return filter(owner, entry) == is_taken; });
  }

  bool keeps(size_t owner, const pb::Envelope& message) {
    const auto is_store = [](const Entry& entry) { return carries_record(entry.head.verb); };
    if (!message.has_batch()) return false;
    for (auto& [from, delay] : delays_) {
      if (message.sender() == node(from).peer().to_bytes() &&
          std::ranges::count(delay.owners, owner) != 0 &&
          (delay.delays_all || std::ranges::any_of(entries_of(message), is_store))) {
        pb::Envelope kept = message;
        if (delay.filter) {
          pb::Envelope rest = with_entries(message, delay.filter, owner, false);
          if (rest.batch().entries() == message.batch().entries()) return false;
          queue().after({}, [this, owner, rest] { node(owner).hand_over(rest); });
          kept = with_entries(message, delay.filter, owner, true);
        }
        delay.kept.emplace_back(owner, std::move(kept));
        return true;
      }
    }
    return false;
  }

  std::map<size_t, Delay> delays_;  // by coordinator
};

using Answers = std::vector<std::string>;

// The answers of a story in the order in which they came, as "OK, 1, (nothing)".
inline std::string in_turn(const Answers& answers) {
  std::string text;
  for (const std::string& answer : answers) text += (text.empty() ? "" : ", ") + answer;
  return text;
}

struct Heard {
  std::string with;
  std::string without;
};

// Tells a story with the rule and without it. `settings` are the other arguments of WriteStory.
template <typename Tell, typename... Settings>
void check_needed(node::Rule rule, const Heard& expected, Tell tell, Settings... settings) {
  for (const bool has_rule : {true, false}) {
    CAPTURE(has_rule);
    WriteStory story(has_rule ? node::RuleSet() : node::RuleSet::all_but(rule), settings...);
    CHECK(in_turn(tell(story)) == (has_rule ? expected.with : expected.without));
    CHECK_MESSAGE(story.verdict().clean(), story.verdict().message());
  }
}

}  // namespace torc::sim
