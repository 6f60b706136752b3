// The commands of one connection that the coordinator runs at once, and that must still happen in
// their order (README.md, "Pipelines"). Whatever cannot is returned to the session, which sends it
// again when the commands before it are answered.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "daemon/node/coordinator/command.h"

namespace torc::node {

// Reads that begin at one moment. One is *steady* if its value stood already then.
class ReadGroup {
 public:
  // `writes`: how many each owner is known to have had by now, as in Links.
  ReadGroup(std::vector<uint64_t> writes, std::optional<uint64_t> now_ms)
      : writes_(std::move(writes)), now_ms_(now_ms) {}

  // Never 0, which would ask the owner for no check.
  uint64_t writes_at(uint32_t link) const {
    return link < writes_.size() && writes_[link] != 0 ? writes_[link] : 1;
  }
  std::optional<uint64_t> now_ms() const { return now_ms_; }

  // Calls `pass_on` for each read whose turn has come. The first that is not steady still counts,
  // at a later moment; those behind it are returned.
  template <typename PassOn>
  void add(Command& command, Outcome&& outcome, PassOn pass_on) {
    if (command.place != next_) {
      const uint32_t place = command.place;
      early_.emplace(place, CommandOutcome{std::move(command), std::move(outcome)});
      return;
    }
    judge(outcome);
    pass_on(command, std::move(outcome));
    while (!early_.empty() && early_.begin()->first == next_) {
      auto read = early_.extract(early_.begin());
      judge(read.mapped().outcome);
      pass_on(read.mapped().command, std::move(read.mapped().outcome));
    }
  }

 private:
  void judge(Outcome& outcome) {
    ++next_;
    // Its size is of use to the session.
    if (is_closed_ && !outcome.is_large()) outcome = {.way = Outcome::Way::kReturned};
    is_closed_ |= !outcome.is_steady || outcome.is_obstructed();
  }

  const std::vector<uint64_t> writes_;
  const std::optional<uint64_t> now_ms_;
  uint32_t next_ = 0;
  bool is_closed_ = false;
  std::map<uint32_t, CommandOutcome> early_;  // by place
};

// Attempts on several keys, of which none stores before all hold their keys. They only note here
// how far they are; the Coordinator decides.
struct WriteGroup {
  std::vector<uint32_t> slots{};  // of the attempts; some may have ended
  uint32_t members = 0;           // have not
  uint32_t holding = 0;           // of these: they have run, and wait
  uint32_t size = 0;              // the commands before this place belong to it
  uint32_t cut = 0;               // and those from this one on are to leave
  uint32_t first_key_size = 0;    // so many at its front have one key
  bool is_impatient = false;      // those that do not hold their keys yet are to leave
  bool is_noted = false;          // the Coordinator will look at it

  bool is_due() const { return cut < size || is_impatient || holding == members; }
};

}  // namespace torc::node
