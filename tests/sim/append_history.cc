#include "tests/sim/append_history.h"

#include <algorithm>
#include <utility>

namespace torc::sim {
namespace {

// The nodes that stand on a cycle, or behind one (Kahn, 1962).
std::vector<size_t> left_by_sorting(const std::vector<std::vector<size_t>>& edges) {
  std::vector<size_t> before(edges.size());
  for (const auto& targets : edges) {
    for (const size_t target : targets) ++before[target];
  }
  std::vector<size_t> free;
  for (size_t i = 0; i < edges.size(); ++i) {
    if (before[i] == 0) free.push_back(i);
  }
  for (size_t done = 0; done < free.size(); ++done) {
    for (const size_t target : edges[free[done]]) {
      if (--before[target] == 0) free.push_back(target);
    }
  }
  std::vector<size_t> left;
  for (size_t i = 0; i < edges.size(); ++i) {
    if (before[i] > 0) left.push_back(i);
  }
  return left;
}

// Each of these nodes has another of them before it.
std::vector<size_t> cycle_among(const std::vector<size_t>& nodes,
                                const std::vector<std::vector<size_t>>& edges) {
  std::vector<size_t> before(edges.size(), SIZE_MAX);
  for (const size_t from : nodes) {
    for (const size_t to : edges[from]) before[to] = std::min(before[to], from);
  }
  size_t first = nodes.front();
  for (size_t step = 0; step < nodes.size(); ++step) first = before[first];
  std::vector<size_t> cycle{first};
  while (before[cycle.back()] != first) cycle.push_back(before[cycle.back()]);
  std::ranges::reverse(cycle);
  return cycle;
}

}  // namespace

size_t AppendHistory::begin(std::vector<Step> steps) {
  transactions_.push_back({std::move(steps), events_++});
  return transactions_.size() - 1;
}

void AppendHistory::end(size_t id, std::vector<Step> steps) {
  transactions_[id].steps = std::move(steps);
  transactions_[id].answered = events_++;
}

std::string AppendHistory::check() const {
  const Lists lists = longest_reads();
  if (std::string wrong = check_appends(lists); !wrong.empty()) return wrong;
  // Behind the transactions come the moments of real time.
  Edges edges(transactions_.size() + events_);
  if (std::string wrong = add_dependencies(lists, edges); !wrong.empty()) return wrong;
  add_real_time(edges);
  for (const auto& [first, second] : orders_) edges[first].push_back(second);
  const std::vector<size_t> left = left_by_sorting(edges);
  if (left.empty()) return {};
  std::string text = "no serial order explains this cycle:";
  for (const size_t id : cycle_among(left, edges)) {
    if (id < transactions_.size()) text += "\n  " + describe(id);
  }
  return text;
}

AppendHistory::Lists AppendHistory::longest_reads() const {
  Lists lists;
  for (const Transaction& transaction : transactions_) {
    for (const Step& step : transaction.steps) {
      List& list = lists[step.key];
      if (step.read.size() > list.size()) list = step.read;
    }
  }
  return lists;
}

std::string AppendHistory::check_appends(const Lists& lists) const {
  for (size_t id = 0; id < transactions_.size(); ++id) {
    const Transaction& transaction = transactions_[id];
    size_t appends = 0;
    size_t found = 0;
    for (const Step& step : transaction.steps) {
      if (step.appended.empty()) continue;
      const auto times = std::ranges::count(lists.at(step.key), step.appended);
      if (times > 1) return "it has happened twice: " + describe(id);
      ++appends;
      found += static_cast<size_t>(times);
    }
    if (found > 0 && transaction.is_refused)
      return "it was refused, and has happened: " + describe(id);
    if (found < appends && (found > 0 || transaction.is_answered()))
      return "an append is lost: " + describe(id);
  }
  return {};
}

std::string AppendHistory::add_dependencies(const Lists& lists, Edges& edges) const {
  std::map<std::string, size_t> writers;
  for (size_t id = 0; id < transactions_.size(); ++id) {
    for (const Step& step : transactions_[id].steps) writers[step.appended] = id;
  }
  const auto add = [&](size_t from, size_t to) {
    if (from != to) edges[from].push_back(to);
  };
  for (const auto& [key, list] : lists) {
    for (size_t i = 1; i < list.size(); ++i) add(writers.at(list[i - 1]), writers.at(list[i]));
  }
  for (size_t id = 0; id < transactions_.size(); ++id) {
    if (!transactions_[id].is_answered()) continue;
    for (const Step& step : transactions_[id].steps) {
      if (!step.appended.empty()) continue;
      const List& list = lists.at(step.key);
      if (!std::equal(step.read.begin(), step.read.end(), list.begin()))
        return "two reads of " + step.key + " do not fit together: " + describe(id);
      if (!step.read.empty()) add(writers.at(step.read.back()), id);
      if (step.read.size() < list.size()) add(id, writers.at(list[step.read.size()]));
    }
  }
  return {};
}

void AppendHistory::add_real_time(Edges& edges) const {
  const size_t first = transactions_.size();
  for (size_t event = 1; event < events_; ++event)
    edges[first + event - 1].push_back(first + event);
  for (size_t id = 0; id < transactions_.size(); ++id) {
    edges[first + transactions_[id].called].push_back(id);
    if (transactions_[id].is_answered()) edges[id].push_back(first + transactions_[id].answered);
  }
}

std::string AppendHistory::describe(size_t id) const {
  std::string text = "transaction " + std::to_string(id) + " (";
  for (const Step& step : transactions_.at(id).steps) {
    text += step.appended.empty() ? "read " + std::to_string(step.read.size()) + " of " + step.key
                                  : "append " + step.appended + " to " + step.key;
    text += "; ";
  }
  return text + (transactions_[id].is_answered() ? "answered)" : "unknown)");
}

}  // namespace torc::sim
