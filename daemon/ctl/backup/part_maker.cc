#include "daemon/ctl/backup/part_maker.h"

#include <algorithm>
#include <array>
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

bool has_failed_with(const Holder& holder, std::string_view words) {
  return !holder.told && holder.told.error().ends_with(words);
}
bool has_lapsed(const Holder& holder) {
  return has_failed_with(holder, "has lapsed");
}
bool has_met_other_run(const Holder& holder) {
  return has_failed_with(holder, "exists already") || has_failed_with(holder, "is being made");
}

// A member takes part for as long as its holder has no error.
class PartMaker {
 public:
  PartMaker(Client& client, std::vector<Holder>& holders, const std::string& name, LiveRing ring,
            const volatile std::sig_atomic_t& is_interrupted)
      : client_(client),
        holders_(holders),
        name_(name),
        ring_(std::move(ring)),
        is_interrupted_(is_interrupted) {}

  Outcome run() {
    prepare();
    for (const int hold_ms : kHoldsMs) {
      if (Outcome fit = judge(); !fit) return fit;
      if (Outcome tried = try_once(hold_ms); !tried) return tried;
      if (hold_ms == kHoldsMs.back() || std::ranges::none_of(holders_, has_lapsed) ||
          std::ranges::any_of(holders_, has_met_other_run)) {
        break;
      }
      const std::string failures = delete_everywhere(client_, holders_, name_);
      if (!failures.empty()) return std::unexpected("a hold has lapsed" + failures);
      for (Holder& holder : holders_) {
        if (has_lapsed(holder)) holder.told = ask(client_, holder, {});
      }
      side_by_side(0, [this](size_t i) { prepare(holders_[i]); });
    }
    return judge();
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

  bool are_enough(bool with_stuck) const {
    std::vector<std::string> present;
    for (const Holder& holder : holders_) {
      if (holder.told && (with_stuck || !holder.is_stuck)) present.push_back(holder.name);
    }
    return missing_parts(ring_.saved.table, present).empty();
  }

  void prepare(Holder& holder) { holder.told = ask(client_, holder, {"PREPARE", name_}); }

  void prepare() {
    side_by_side(0, [this](size_t i) {
      Holder& holder = holders_[i];
      // Parts of different epochs do not fit together. It may have got this one since it was asked.
      if (holder.epoch() < ring_.epoch) holder.told = ask(client_, holder, {});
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
      } else {
        holder.told = std::unexpected("it waits for its disk");
      }
    }
  }

  // Whether the members that take part can still give a whole backup.
  Outcome judge() {
    if (std::ranges::any_of(holders_, has_met_other_run)) {
      // A part where this run has failed may be of the other one.
      for (Holder& holder : holders_) holder.may_have_made &= holder.told.has_value();
      return std::unexpected("another run makes a backup just now");
    }
    if (is_interrupted_ != 0) return std::unexpected("interrupted");
    if (std::ranges::any_of(holders_, [&](const Holder& h) { return h.epoch() > ring_.epoch; }))
      return std::unexpected(kChangedWords);
    if (!are_enough(true)) return std::unexpected(absent());
    return {};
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
      holders_[i].told = ask_at(*members[i], holders_[i], {"CREATE", name_, "ID", id});
    });
    return {};
  }

  Client& client_;
  std::vector<Holder>& holders_;
  const std::string& name_;
  const LiveRing ring_;
  const volatile std::sig_atomic_t& is_interrupted_;
};

}  // namespace

Outcome make_parts(Client& client, std::vector<Holder>& holders, const std::string& name,
                   const volatile std::sig_atomic_t& is_interrupted, std::string& warning) {
  auto before = fetch_ring(client);
  if (!before) return std::unexpected(before.error());
  const uint64_t epoch = before->epoch;
  PartMaker maker(client, holders, name, *std::move(before), is_interrupted);
  if (Outcome made = maker.run(); !made) return made;
  const auto after = fetch_ring(client);
  if (!after) return std::unexpected(after.error());
  if (after->epoch != epoch) return std::unexpected(kChangedWords);
  for (const Holder& holder : holders) {
    if (holder.told && holder.told->value("is_damaged", Holder::Json()) == true)
      warning += holder.name + " cannot read all of its data: its part is damaged likewise\n";
  }
  if (const std::string absent = maker.absent(); !absent.empty())
    warning += "it is whole without the part of " + absent + "\n";
  return {};
}

}  // namespace torc::ctl
