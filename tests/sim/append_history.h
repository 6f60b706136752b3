// AppendHistory: transactions that append unique elements to lists and read these, and whether they
// are strictly serializable. The last read of a list tells the order of its appends, and so which
// transaction must come before which. With the order of real time that must have no cycle
// (Kingsbury and Alvaro: Elle, 2020). Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace torc::sim {

class AppendHistory {
 public:
  using List = std::vector<std::string>;
  struct Step {
    std::string key;
    std::string appended{};  // empty: it reads
    List read{};

    // Its command.
    List words() const {
      return appended.empty() ? List{"LRANGE", key, "0", "-1"} : List{"RPUSH", key, appended};
    }
  };

  // One that is neither ended nor refused may happen at any later time, or never.
  size_t begin(std::vector<Step> steps);
  // With what its reads have found.
  void end(size_t id, std::vector<Step> steps);
  void refuse(size_t id) { transactions_[id].is_refused = true; }
  // One connection has sent them in this order.
  void order(size_t first, size_t second) { orders_.emplace_back(first, second); }

  // What is wrong, or nothing. REQUIRES: each list was read after all else had ended.
  std::string check() const;

 private:
  struct Transaction {
    std::vector<Step> steps;
    size_t called;  // as positions among all calls and answers
    size_t answered = SIZE_MAX;
    bool is_refused = false;

    bool is_answered() const { return answered != SIZE_MAX; }
  };
  using Lists = std::map<std::string, List>;
  using Edges = std::vector<std::vector<size_t>>;

  Lists longest_reads() const;
  // Whether each has happened wholly or not at all, and as it was told.
  std::string check_appends(const Lists& lists) const;
  std::string add_dependencies(const Lists& lists, Edges& edges) const;
  void add_real_time(Edges& edges) const;
  std::string describe(size_t id) const;

  std::vector<Transaction> transactions_;
  std::vector<std::pair<size_t, size_t>> orders_;
  size_t events_ = 0;
};

}  // namespace torc::sim
