// Drain: the stages of every planned end of a daemon, and when each ends. Until the last one the
// daemon goes on as before: its own commands need the others, and theirs need it if they stop at
// the same moment. A plain value of a Node.
#pragma once

#include <chrono>
#include <cstdint>

#include "membership/instant.h"

namespace torc::node {

class Drain {
 public:
  enum class Stage {
    kServing,    // no stop was asked for
    kAnswering,  // unready; the commands that clients have begun go on, here and at other daemons
    kPassingOn,  // the commands and messages that its clients have left behind come to an end
    kDrained,    // it may tell the others that it leaves, and stop
  };
  struct Facts {
    uint64_t replica_requests = 0;  // since the start
    bool has_commands = false;      // of its own, also inner ones, that are not answered
    bool has_messages = false;      // for subscribers at living members, not yet acknowledged
    bool lacks_majority = false;    // of the owners of some partition
  };

  // From the beginning. The shell has the rest of 5 s to send the last answers and close.
  static constexpr Duration kDrainMax = std::chrono::milliseconds(4500);
  static constexpr Duration kPassingOnMin = std::chrono::milliseconds(500);  // the end of that
  // Daemons that stop as well are done when no request has come for kQuiet. Those that go on never
  // are, so this one waits kOthersMax at most.
  static constexpr Duration kQuiet = std::chrono::milliseconds(100);
  static constexpr Duration kOthersMax = std::chrono::milliseconds(500);
  // Requests to owners that have gone would wait for their timeout. The others end within this.
  static constexpr Duration kWithoutMajorityMax = std::chrono::seconds(1);

  // A second call changes nothing.
  void begin(Instant now);
  void on_clients_gone() { has_clients_ = false; }
  // To be called after each input, also before begin().
  void advance(Instant now, const Facts& facts);

  Stage stage() const { return stage_; }
  // When the stage ends, at the latest.
  Instant next_deadline() const;

 private:
  Stage stage_ = Stage::kServing;
  bool has_clients_ = true;
  uint64_t replica_requests_ = 0;
  Instant quiet_at_{};
  Instant began_at_{};
  Instant ends_at_{};
};

}  // namespace torc::node
