// AtomicWorkload: clients that send every kind of command to the same few keys, each key for some
// hundred commands before a new one takes its place. Every command goes through a random daemon.
// What clients hear is kept in a LinearHistory for each key. Driven by the cluster's event queue.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "daemon/node/base/interface/request.h"
#include "tests/sim/calls.h"
#include "tests/sim/cluster.h"
#include "tests/sim/linear_history.h"
#include "tests/sim/random.h"

namespace torc::sim {

struct AtomicFigures {
  uint64_t commands = 0;  // answered
  uint64_t reads = 0;     // answered; by a plain GET
  uint64_t refused = 0;   // answered with an error, or because the key had changed
  uint64_t unknown = 0;   // the node died with the request
  uint64_t keys = 0;      // whose history was checked
  uint64_t too_hard = 0;  // those of them for which the check was given up

  void add(const AtomicFigures& other);
  std::string to_string() const;
};

class AtomicWorkload {
 public:
  AtomicWorkload(Cluster& cluster, size_t clients, Random random);

  void start();
  // Begins no more requests.
  void stop() { stopped_ = true; }
  size_t requests_running() const { return running_; }
  // Reads every key at node i, in both ways.
  void read_all(size_t i);
  // Checks the history of every key. REQUIRES: no request runs.
  void check();

  std::vector<std::string> keys() const;
  const AtomicFigures& figures() const { return figures_; }

 private:
  // What most commands of a key take it for.
  enum Kind : uint8_t { kCounter, kLock, kText, kCollection };
  static constexpr size_t kKinds = 4;

  struct Key {
    std::string name;
    Kind kind;
    LinearHistory history{};
    // As it was read last.
    node::KeyState state{};
    uint64_t changed = 0;
  };

  // One request: as the daemon gets it, and as the history has it.
  struct Ask {
    node::Request request{};
    pb::StepList command{};
    // If the key is watched, the command begins with reads of it, and this is what they must find.
    pb::StepListOutcome watched{};
  };

  void think();
  void act();
  void replace(Kind kind);
  std::string new_value();
  int64_t new_expiry();

  static Ask read(const Key& key);
  Ask write(const Key& key);
  Ask change(const Key& key);
  void add_steps(const Key& key, pb::StepList& command);
  Words lifetime_words(const std::string& key);
  void send(size_t i, Key& key, Ask ask, bool thinks);
  void hear(Key& key, LinearHistory::Id id, const Ask& ask, const node::Reply& reply);
  void hear_error(Key& key, LinearHistory::Id id, const node::ErrorReply& error);

  Cluster& cluster_;
  size_t clients_;
  Random random_;
  std::deque<Key> keys_;  // all there ever were
  std::array<Key*, kKinds> current_{};
  AtomicFigures figures_;
  uint64_t values_ = 0;
  size_t running_ = 0;
  bool stopped_ = false;
};

}  // namespace torc::sim
