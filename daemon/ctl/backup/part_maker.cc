#include "daemon/ctl/backup/part_maker.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <optional>
#include <random>
#include <thread>
#include <utility>

#include "daemon/ctl/backup/backup_parts.h"
#include "daemon/ctl/cluster_status.h"
#include "daemon/ctl/files.h"
#include "daemon/ctl/ring_check.h"

namespace torc::ctl {
namespace {

// When a hold lapses, in each try. It usually ends much sooner, with the checkpoint.
constexpr std::array kHoldsMs = {500, 1000, 1500};
// The answer to HOLD needs no disk.
constexpr int kHoldTimeoutS = 1;
// The answer to CREATE comes when the whole part was read back.
constexpr int kCreateTimeoutS = 3600;
// A member gets so long to learn of an epoch that has just been decided, as during a move.
constexpr int kEpochLooks = 5;
constexpr auto kEpochLookInterval = std::chrono::milliseconds(200);
constexpr const char* kOvertakenWords = "it took its checkpoint in an older epoch than the others";

bool has_failed_with(const Holder& holder, std::string_view words) {
  return !holder.told && holder.told.error().ends_with(words);
}
bool has_lapsed(const Holder& holder) {
  return has_failed_with(holder, "has lapsed");
}
bool deserves_retry(const Holder& holder) {
  return has_lapsed(holder) || has_failed_with(holder, kOvertakenWords);
}
bool has_met_other_run(const Holder& holder) {
  return has_failed_with(holder, "exists already") || has_failed_with(holder, "is being made");
}

// A member takes part for as long as its holder has no error.
class PartMaker {
 public:
  PartMaker(Client& client, std::vector<Holder>& holders, const std::string& name, LiveRing ring,
            const std::atomic<bool>& is_interrupted)
      : client_(client),
        holders_(holders),
        name_(name),
        ring_(std::move(ring)),
        is_interrupted_(is_interrupted) {}

  Outcome run(const TakePart& take) {
    prepare();
    for (const int hold_ms : kHoldsMs) {
      if (Outcome fit = judge(); !fit) return fit;
      if (Outcome tried = try_once(hold_ms); !tried) return tried;
      compare_parts();
      if (hold_ms == kHoldsMs.back() || std::ranges::none_of(holders_, deserves_retry) ||
          std::ranges::any_of(holders_, has_met_other_run)) {
        break;
      }
      part_rings_.clear();
      const std::string failures = delete_everywhere(client_, holders_, name_);
      if (!failures.empty()) return std::unexpected("it has to begin again" + failures);
      for (Holder& holder : holders_) {
        if (deserves_retry(holder)) holder.told = ask(client_, holder, {});
      }
      side_by_side(0, [this](size_t i) { prepare(holders_[i]); });
    }
    if (Outcome fit = judge(); !fit || !take) return fit;
    side_by_side(0, [&](size_t i) {
      const Outcome taken = take(holders_[i], part_rings_[i]->me);
      if (!taken) holders_[i].told = std::unexpected(taken.error());
    });
    // The new owners of a move were needed only for the hold.
    return verdict(can_be_restored());
  }

  // The members that take no part, and why.
  std::string absent() const {
    std::string words;
    for (const Holder& holder : holders_) {
      if (holder.told) continue;
      words += (words.empty() ? "" : "; ") + holder.name + ": " + holder.told.error();
      if (has_lapsed(holder)) {
        words += " before its checkpoint, also after " + std::to_string(kHoldsMs.back()) +
                 " ms: its disk or the network is too slow or too busy";
      }
    }
    return words;
  }

 private:
  // For each member from `first` on that takes part.
  template <typename Work>
  void side_by_side(size_t first, const Work& work) {
    std::vector<std::jthread> threads;
    for (size_t i = first; i < holders_.size(); ++i) {
      if (holders_[i].told) threads.emplace_back(work, i);
    }
  }

  // Whether the parts are enough for the ring that the cluster has, or moves to. While data moves,
  // no majority of its new owners may be left out: it could be past a cutover, and take writes.
  bool are_enough(bool with_stuck) const {
    std::vector<std::string> present;
    for (const Holder& holder : holders_) {
      if (holder.told && (with_stuck || !holder.is_stuck)) present.push_back(holder.name);
    }
    return missing_parts(ring_.saved.table, present).empty();
  }

  // Whether the parts are enough for their own ring. True until they are made.
  bool can_be_restored() const {
    if (part_rings_.empty()) return true;
    std::vector<std::string> present;
    const LiveRing* ring = nullptr;
    for (size_t i = 0; i < part_rings_.size(); ++i) {
      if (!holders_[i].told) continue;
      ring = &*part_rings_[i];
      present.push_back(ring->me);
    }
    return ring != nullptr && missing_parts(ring->saved.table, present).empty();
  }

  // Parts of different epochs do not fit together, so only those of the newest one stay.
  void compare_parts() {
    part_rings_.assign(holders_.size(), std::unexpected(""));
    side_by_side(0, [this](size_t i) {
      part_rings_[i] = ring_of_part(client_, holders_[i], name_);
      if (!part_rings_[i]) holders_[i].told = std::unexpected(part_rings_[i].error());
    });
    uint64_t newest = 0;
    for (const auto& ring : part_rings_) newest = std::max(newest, ring ? ring->epoch : 0);
    side_by_side(0, [&](size_t i) {
      if (part_rings_[i]->epoch == newest) return;
      const Holder::Told left = ask(client_, holders_[i], {"DELETE", name_});
      holders_[i].told = std::unexpected(left ? kOvertakenWords : left.error());
    });
  }

  void prepare(Holder& holder) { holder.told = ask(client_, holder, {"PREPARE", name_}); }

  void prepare() {
    side_by_side(0, [this](size_t i) {
      Holder& holder = holders_[i];
      for (int look = 0; look < kEpochLooks && holder.told && holder.epoch() < ring_.epoch;
           ++look) {
        std::this_thread::sleep_for(kEpochLookInterval);
        holder.told = ask(client_, holder, {});
      }
      if (holder.told && holder.epoch() < ring_.epoch) {
        holder.told = std::unexpected("it is in epoch " + std::to_string(holder.epoch()) +
                                      ", not " + std::to_string(ring_.epoch));
      }
      if (holder.told && !holder.is_stuck) prepare(holder);
    });
    const bool needs_stuck = !are_enough(false);
    for (Holder& holder : holders_) {
      if (!holder.told || !holder.is_stuck) continue;
      if (needs_stuck) {
        print("waits up to 10 min for the disk of " + holder.name + ", whose part is needed\n",
              stderr);
        prepare(holder);
        holder.is_stuck = !holder.told;
      } else {
        holder.told = std::unexpected("it waits for its disk");
      }
    }
  }

  // Whether the members that take part can still give a whole backup.
  Outcome judge() { return verdict(are_enough(true) && can_be_restored()); }

  // Returns why the run cannot go on, if it cannot.
  Outcome verdict(bool has_enough_parts) {
    if (std::ranges::any_of(holders_, has_met_other_run)) {
      // A part where this run has failed may be of the other one.
      for (Holder& holder : holders_) holder.may_have_made &= holder.told.has_value();
      return std::unexpected("another run makes a backup just now");
    }
    if (is_interrupted_) return std::unexpected("interrupted");
    if (has_enough_parts) return {};
    if (const std::string causes = absent(); !causes.empty()) return std::unexpected(causes);
    return std::unexpected("members have joined meanwhile; start it again");
  }

  Outcome try_once(int hold_ms) {
    const std::string id = std::to_string(uint64_t{std::random_device()()} + 1);
    // Beforehand, so that no client waits for a handshake.
    std::vector<std::optional<Client>> members(holders_.size());
    side_by_side(0, [&](size_t i) {
      auto member = client_.connect_to(holders_[i].address);
      if (!member) {
        holders_[i].told = std::unexpected(member.error());
        return;
      }
      member->wait_up_to(kHoldTimeoutS);
      members[i] = *std::move(member);
    });
    const auto hold = [&](size_t i) {
      const auto held = members[i]->run({"TORC.BACKUP", "HOLD", id, std::to_string(hold_ms)});
      if (!held) holders_[i].told = std::unexpected(held.error());
    };
    // All runs ask the same member first, so of two at once one goes on.
    size_t first = 0;
    for (; first < holders_.size(); ++first) {
      if (holders_[first].told) hold(first);
      if (has_met_other_run(holders_[first])) return judge();
      if (holders_[first].told) break;
    }
    side_by_side(first + 1, hold);
    if (Outcome fit = judge(); !fit) {
      side_by_side(0, [&](size_t i) { (void)members[i]->run({"TORC.BACKUP", "RELEASE", id}); });
      return fit;
    }
    // This is the moment of the backup.
    side_by_side(0, [&](size_t i) {
      members[i]->wait_up_to(kCreateTimeoutS);
      holders_[i].may_have_made = true;
      std::vector<std::string> words{"CREATE", name_, "ID", id};
      // A member of the previous release would take this word for a syntax error.
      if (holders_[i].told->contains("sends_files")) words.emplace_back("MOVING");
      holders_[i].told = ask_at(*members[i], holders_[i], words);
    });
    return {};
  }

  Client& client_;
  std::vector<Holder>& holders_;
  const std::string& name_;
  const LiveRing ring_;
  const std::atomic<bool>& is_interrupted_;
  std::vector<std::expected<LiveRing, std::string>> part_rings_;  // in the order of the holders
};

}  // namespace

std::expected<std::string, std::string> make_parts(Client& client, std::vector<Holder>& holders,
                                                   const std::string& name,
                                                   const std::atomic<bool>& is_interrupted,
                                                   const TakePart& take) {
  auto ring = fetch_ring(client);
  if (!ring) return std::unexpected(ring.error());
  PartMaker maker(client, holders, name, *std::move(ring), is_interrupted);
  if (const Outcome made = maker.run(take); !made) return std::unexpected(made.error());
  std::string warning;
  for (const Holder& holder : holders) {
    if (holder.told && holder.told->value("is_damaged", Holder::Json()) == true)
      warning += holder.name + " cannot read all of its data: its part is damaged likewise\n";
  }
  if (const std::string absent = maker.absent(); !absent.empty())
    warning += "it is whole without the part of " + absent + "\n";
  return warning;
}

}  // namespace torc::ctl
