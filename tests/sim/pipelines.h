// Pipelines: sends commands together through a SimSession, and enters those on lists into an
// AppendHistory, with the order in which they were sent. That order is left out only behind a write
// that StuckWrites excuses. Driven by the cluster's event queue; one for each Cluster.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "tests/sim/append_history.h"
#include "tests/sim/calls.h"
#include "tests/sim/cluster.h"
#include "tests/sim/sim_session.h"
#include "tests/sim/stuck_writes.h"

namespace torc::sim {

struct PipelineFigures {
  // Of those with two served commands or more: all of the order was checked, or not.
  uint64_t checked = 0;
  uint64_t excused = 0;
  SessionFigures sessions{};

  void add(const PipelineFigures& other);
  std::string to_string() const;
};

class Pipelines {
 public:
  struct Command {
    std::string key;
    std::vector<Words> lines;  // several: MULTI to EXEC
    std::optional<AppendHistory::Step> step{};
  };
  struct Answer {
    std::optional<Words> words{};  // as by words_in(); none: UNAVAILABLE or TIMEOUT
    bool is_excused = false;       // later commands may be seen first
  };
  // Gets fewer answers than there were commands if the daemon has died.
  using Then = std::function<void(const std::vector<Answer>& answers)>;

  Pipelines(Cluster& cluster, AppendHistory& history, PipelineFigures& figures)
      : cluster_(cluster), history_(history), figures_(figures), stuck_writes_(cluster) {}

  // `then` is called once, not before this returns.
  void send(size_t i, std::vector<Command> commands, const SessionShape& shape, Then then);

 private:
  struct Sent {
    std::vector<Command> commands;
    std::vector<size_t> ids{};  // in the history, of the commands that have a step
    std::vector<Answer> answers{};
    size_t lines_answered = 0;  // of the next command
  };

  void on_reply(Sent& sent, std::string_view reply, const std::set<std::string>& stuck_keys);
  // Of the last command that was answered.
  void enter_into_history(const Sent& sent);
  void count(const Sent& sent);
  void fail(const std::string& words) {
    cluster_.verdict().fail(Outcome::kWrong, "pipelines: " + words);
  }

  Cluster& cluster_;
  AppendHistory& history_;
  PipelineFigures& figures_;
  StuckWrites stuck_writes_;
  uint32_t last_connection_ = 1000;  // above those of other clients
};

}  // namespace torc::sim
