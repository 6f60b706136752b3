// Pipelines: sends commands together through a SimSession, and enters those on lists into an
// AppendHistory, with the order in which they were sent. Driven by the cluster's event queue.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/sim/append_history.h"
#include "tests/sim/calls.h"
#include "tests/sim/cluster.h"
#include "tests/sim/sim_session.h"

namespace torc::sim {

struct PipelineFigures {
  uint64_t checked = 0;  // for their order: they had two served commands or more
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
    std::optional<Words> words{};  // as by words_in(); none: it was refused, or TIMEOUT
  };
  // Gets fewer answers than there were commands if the daemon has died.
  using Then = std::function<void(const std::vector<Answer>& answers)>;

  Pipelines(Cluster& cluster, AppendHistory& history, PipelineFigures& figures)
      : cluster_(cluster), history_(history), figures_(figures) {}

  // `then` is called once, not before this returns.
  void send(size_t i, std::vector<Command> commands, const SessionShape& shape, Then then);

 private:
  struct Sent {
    std::vector<Command> commands;
    std::vector<size_t> ids{};  // in the history, of the commands that have a step
    std::vector<Answer> answers{};
    size_t lines_answered = 0;  // of the next command
    bool comes_at_once = false;
    bool is_turned_away = false;  // by LOADING
  };

  void on_reply(Sent& sent, std::string_view reply);
  void refuse_next(Sent& sent);
  // Of the last command that was answered.
  void enter_into_history(const Sent& sent);
  void fail(const std::string& words) {
    cluster_.verdict().fail(Outcome::kWrong, "pipelines: " + words);
  }

  Cluster& cluster_;
  AppendHistory& history_;
  PipelineFigures& figures_;
  uint32_t last_connection_ = 1000;  // above those of other clients
};

}  // namespace torc::sim
