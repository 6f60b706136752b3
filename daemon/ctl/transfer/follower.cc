#include "daemon/ctl/transfer/follower.h"

#include <algorithm>
#include <csignal>
#include <thread>
#include <utility>

#include "daemon/ctl/counted.h"
#include "daemon/ctl/transfer/change_feed.h"
#include "daemon/ctl/transfer/comparison.h"
#include "daemon/ctl/transfer/group_copier.h"
#include "daemon/ctl/transfer/keyspace.h"
#include "daemon/ctl/transfer/progress.h"

namespace torc::ctl {
namespace {

constexpr size_t kChangesAtOnce = 500;
constexpr std::chrono::milliseconds kIdleWait(100);
constexpr std::chrono::milliseconds kPollInterval(20);
// Between two looks at all streams. Within these bounds, looks take a fifth of the time.
constexpr std::chrono::milliseconds kLookPauseMin(100);
constexpr std::chrono::milliseconds kLookPauseMax(1000);
constexpr int kLookPauseFactor = 4;

// While it lives, SIGINT and SIGTERM wait to be asked for, and so interrupt no call. The second one
// ends the program.
class StopSignals {
 public:
  StopSignals() {
    sigemptyset(&signals_);
    sigaddset(&signals_, SIGINT);
    sigaddset(&signals_, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &signals_, nullptr);
  }
  StopSignals(const StopSignals&) = delete;
  StopSignals& operator=(const StopSignals&) = delete;
  ~StopSignals() { pthread_sigmask(SIG_UNBLOCK, &signals_, nullptr); }

  // REQUIRES: `wait` is less than a second.
  bool comes_within(std::chrono::nanoseconds wait) {
    const timespec time{.tv_sec = 0, .tv_nsec = wait.count()};
    if (sigtimedwait(&signals_, nullptr, &time) < 0) return false;
    pthread_sigmask(SIG_UNBLOCK, &signals_, nullptr);
    return true;
  }

 private:
  sigset_t signals_{};
};

class Follower {
 public:
  Follower(Client& target, KeyWriter& writer, const CopyOptions& options)
      : target_(target), writer_(writer), options_(options) {}

  Outcome run() {
    for (bool is_first = true;; is_first = false) {
      const Outcome followed = follow_once(is_first);
      masters_.clear();
      if (followed && is_done_) return {};
      if (!followed) {
        if (is_fatal_ || run_ids_.empty()) return followed;
        if (++failures_ == kTriesMax) {
          return std::unexpected("the source is lost: " + followed.error() + kStartAgain);
        }
        print_notice("trouble at the source: " + followed.error() + "; copying all keys again");
        std::this_thread::sleep_for(kRetryDelay);
      }
    }
  }

 private:
  static constexpr const char* kStartAgain =
      "; the target is behind: start again with --follow --delete";

  using Clock = ChangeFeed::Clock;

  struct Master {
    ChangeFeed feed;
    GroupCopier groups;
  };

  // Over one set of connections. Succeeds when it is done, or when all keys are to be copied again.
  Outcome follow_once(bool is_first) {
    if (Outcome written = fatal(writer_.flush()); !written) return written;
    auto client = Client::connect(options_.source, options_.credentials);
    if (!client) return std::unexpected("the source: " + client.error());
    auto source = Keyspace::open(*client, options_.credentials.database);
    if (!source) return std::unexpected(source.error());
    if (Outcome listening = listen(*source); !listening) return listening;
    if (Outcome copied = copy_all(*source); !copied) return copied;
    if (Outcome deleted = is_first && !options_.deletes ? Outcome() : delete_surplus(*source);
        !deleted)
      return deleted;
    failures_ = 0;
    return copy_changes(*source);
  }

  Outcome listen(Keyspace& source) {
    if (!run_ids_.empty() && run_ids_ != source.run_ids()) {
      return fatal(std::unexpected(
          std::string("the source has restarted or failed over, and may have lost keys, "
                      "which the target keeps for now") +
          kStartAgain));
    }
    // Before the gaps: a replica that is cut off may reconnect, and no flag lets it be followed.
    if (Outcome refreshed = source.refresh(); !refreshed) return refreshed;
    if (const std::string gaps = source.gaps_text(); !gaps.empty()) {
      if (!options_.skips_refused) {
        return fatal(std::unexpected("the copy would not be complete: " + gaps +
                                     "; --skip-refused accepts that"));
      }
      print_notice("the copy is not complete: " + gaps);
    }
    for (Client* const client : source.clients()) {
      auto feed = ChangeFeed::open(*client);
      if (!feed) return std::unexpected(feed.error());
      masters_.push_back({*std::move(feed), GroupCopier(*client, target_)});
    }
    if (Outcome refreshed = source.refresh(); !refreshed) return refreshed;
    run_ids_ = source.run_ids();
    return {};
  }

  Outcome copy_all(Keyspace& source) {
    copied_ = 0;
    Outcome read =
        source.give_libraries([this](KeyPiece piece) { return write(std::move(piece)); });
    if (!read) return read;
    read = source.scan([&](Client& client, const WordViews& keys) {
      Master& master = *std::ranges::find(masters_, &client,
                                          [](const Master& one) { return &one.feed.server(); });
      return source.read(client, keys, [&](KeyPiece piece) {
        if (piece.type == "none") return Outcome();
        if (piece.is_last) progress_.show_bar("copying", ++copied_, source.estimated_keys());
        return copy(master, std::move(piece));
      });
    });
    return read ? fatal(writer_.flush()) : read;
  }

  Outcome delete_surplus(Keyspace& source) {
    // During the copy, a replica may have taken on the keys of a master that restarted empty.
    if (Outcome refreshed = source.refresh(); !refreshed) return refreshed;
    auto target = Keyspace::open(target_, options_.credentials.database);
    if (!target) return fatal(std::unexpected(target.error()));
    return find_surplus(source, *target, [this](Client& client, const WordViews& keys) {
      for (const std::string_view key : keys) {
        Outcome deleted =
            write({.database = client.database(), .key = std::string(key), .type = "none"});
        if (!deleted) return deleted;
      }
      return flush_and_poll();
    });
  }

  Outcome copy_changes(Keyspace& source) {
    StopSignals signals;
    print_notice("copied " + counted(copied_, "key") + "; following the changes until Ctrl-C");
    while (true) {
      const bool is_last_round = is_stopping_;
      for (Master& master : masters_) {
        if (Outcome known = master.feed.catch_up(); !known) return known;
        if (master.feed.loss().empty()) continue;
        print_notice(master.feed.loss() + "; copying all keys again");
        return {};
      }
      const std::string unknown = note_unknown_commands();
      if (is_last_round && !unknown.empty() && !std::exchange(has_copied_for_unknown_, true)) {
        print_notice("the source has run " + unknown + "; copying all keys again");
        return {};
      }
      // After the changes are known, since one of them may have begun a database.
      if (Outcome refreshed = source.refresh(); !refreshed) return refreshed;
      // Before the keys, since it may add to them.
      if (is_last_round || Clock::now() >= next_look_at_) {
        if (Outcome copied = copy_groups(); !copied) return copied;
      }
      const bool is_idle = changed_keys() == 0;
      show_lag();
      for (Master& master : masters_) {
        if (Outcome copied = copy_known(source, master); !copied) return copied;
      }
      if (is_last_round) return fatal(conclude(source, unknown));
      has_changing_key_ = false;
      is_stopping_ = signals.comes_within(is_idle ? kIdleWait : std::chrono::milliseconds());
    }
  }

  Outcome conclude(Keyspace& source, const std::string& unknown_command) {
    is_done_ = true;
    if (has_changing_key_)
      return std::unexpected(std::string("a large key was still being written") + kStartAgain);
    if (unknown_command.empty()) return {};
    print_notice("the source still runs " + unknown_command + "; comparing all keys");
    auto target = Keyspace::open(target_, options_.credentials.database);
    const Outcome equal = target ? compare_keys(source, *target) : std::unexpected(target.error());
    return equal ? equal : std::unexpected(equal.error() + kStartAgain);
  }

  // Returns one that was called since all keys were last copied; empty if there is none.
  std::string note_unknown_commands() {
    std::string any;
    for (const Master& master : masters_) {
      for (const std::string& name : master.feed.unknown_commands()) {
        any = name;
        if (is_stopping_ || !announced_.insert(name).second) continue;
        print_notice("the source may not report what " + name +
                     " changes, so all keys will be copied again after Ctrl-C");
      }
    }
    return any;
  }

  Outcome copy_groups() {
    const Clock::time_point began = Clock::now();
    changed_streams_ = 0;
    for (Master& master : masters_) {
      if (!master.feed.take_group_changes()) continue;
      for (const GroupCopier::Batch& batch : master.groups.batches()) {
        const auto copied = master.groups.copy(batch);
        if (!copied) return std::unexpected(copied.error());
        changed_streams_ += copied->changed;
        for (const std::string& key : copied->failed) master.feed.add(key);
        if (Outcome polled = poll(); !polled) return polled;
      }
    }
    const Clock::time_point now = Clock::now();
    streams_age_ = now - std::exchange(looked_at_, began);
    next_look_at_ = now + std::clamp<Clock::duration>(kLookPauseFactor * (now - began),
                                                      kLookPauseMin, kLookPauseMax);
    return {};
  }

  // As many keys as the feed has now. It does not tell their databases, so each is read in all.
  Outcome copy_known(Keyspace& source, Master& master) {
    ChangeFeed& feed = master.feed;
    const KeySink sink = [&](KeyPiece piece) { return copy(master, std::move(piece)); };
    for (size_t left = feed.size(); left > 0;) {
      const Words keys = feed.take(std::min(left, kChangesAtOnce));
      left -= keys.size();
      for (const uint32_t database : source.databases()) {
        Outcome done = feed.server().select(database);
        if (done) done = source.read(feed.server(), WordViews(keys.begin(), keys.end()), sink);
        if (!done) return done;
      }
      if (Outcome written = flush_and_poll(); !written) return written;
      if (left > 0) show_lag();
    }
    return {};
  }

  Outcome copy(Master& master, KeyPiece piece) {
    if (piece.flaw == kKeepsChanging) {
      master.feed.add(piece.key);  // tracking does not, if only its groups change
      has_changing_key_ = true;
      return {};
    }
    if (piece.flaw.starts_with("MOVED") || piece.flaw.starts_with("ASK")) {
      return std::unexpected("slots of the source move: " + piece.flaw);
    }
    // No flaw of the key, whose copy must not be deleted for it.
    for (const char* const word :
         {"BUSY ", "CLUSTERDOWN ", "LOADING ", "MASTERDOWN ", "TRYAGAIN "}) {
      if (piece.flaw.starts_with(word))
        return std::unexpected("the source does not serve: " + piece.flaw);
    }
    master.groups.note(piece);
    return write(std::move(piece));
  }

  Outcome write(KeyPiece piece) {
    if (Outcome added = fatal(writer_.add(std::move(piece))); !added) return added;
    return Clock::now() - polled_at_ < kPollInterval ? Outcome() : poll();
  }

  Outcome flush_and_poll() {
    const Outcome written = fatal(writer_.flush());
    return written ? poll() : written;
  }

  Outcome poll() {
    for (Master& master : masters_) {
      if (Outcome polled = master.feed.poll(); !polled) return polled;
    }
    polled_at_ = Clock::now();
    return {};
  }

  size_t changed_keys() const {
    size_t keys = 0;
    for (const Master& master : masters_) keys += master.feed.size();
    return keys;
  }

  void show_lag() {
    if (!progress_.is_due()) return;
    const size_t keys = changed_keys() + changed_streams_;
    Clock::duration age = changed_streams_ > 0 ? streams_age_ : Clock::duration();
    for (const Master& master : masters_) age = std::max(age, master.feed.age());
    const auto age_ms = std::chrono::duration_cast<std::chrono::milliseconds>(age).count();
    progress_.show(keys == 0 ? "in sync"
                             : "behind by " + counted(keys, "key") + " and " +
                                   std::to_string(age_ms) + " ms");
  }

  // For a failure that new connections to the source do not mend.
  Outcome fatal(Outcome outcome) {
    is_fatal_ = is_fatal_ || !outcome;
    return outcome;
  }

  Client& target_;
  KeyWriter& writer_;
  const CopyOptions& options_;
  std::vector<Master> masters_;
  std::set<std::string> run_ids_;  // empty until it has listened once
  Progress progress_;
  Clock::time_point polled_at_;
  Clock::time_point looked_at_ = Clock::now();
  Clock::time_point next_look_at_;
  size_t changed_streams_ = 0;     // by the last look
  Clock::duration streams_age_{};  // the longest that their changes can have waited
  uint64_t copied_ = 0;
  int failures_ = 0;                 // since all keys were last copied
  std::set<std::string> announced_;  // unknown commands
  bool has_copied_for_unknown_ = false;
  bool has_changing_key_ = false;
  bool is_stopping_ = false;
  bool is_done_ = false;
  bool is_fatal_ = false;
};

}  // namespace

Outcome follow(Client& target, KeyWriter& writer, const CopyOptions& options) {
  return Follower(target, writer, options).run();
}

}  // namespace torc::ctl
