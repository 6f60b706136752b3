#include "daemon/ctl/transfer/follower.h"

#include <algorithm>
#include <csignal>
#include <optional>
#include <thread>
#include <utility>

#include "daemon/ctl/cluster_status.h"
#include "daemon/ctl/counted.h"
#include "daemon/ctl/transfer/change_feed.h"
#include "daemon/ctl/transfer/comparison.h"
#include "daemon/ctl/transfer/copier.h"
#include "daemon/ctl/transfer/group_copier.h"
#include "daemon/ctl/transfer/keyspace.h"
#include "daemon/ctl/transfer/metrics_server.h"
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
// Between two looks at the scripts and libraries, of which tracking does not tell.
constexpr std::chrono::seconds kCodePause(10);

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

  bool comes_within(std::chrono::milliseconds wait) {
    const timespec time{.tv_sec = wait.count() / 1000, .tv_nsec = wait.count() % 1000 * 1'000'000};
    if (sigtimedwait(&signals_, nullptr, &time) < 0) return false;
    pthread_sigmask(SIG_UNBLOCK, &signals_, nullptr);
    return true;
  }

 private:
  sigset_t signals_{};
};

// The source or the target. Of a cluster of daemons it learns the members, so that it outlasts
// those that the user has named, and the id, so that it takes no other cluster for this one.
class Side {
 public:
  Side(std::vector<Endpoint> addresses, Credentials credentials)
      : addresses_(std::move(addresses)), credentials_(std::move(credentials)) {}

  std::expected<Client, std::string> connect() {
    auto client = Client::connect(addresses_, credentials_);
    if (!client) return client;
    const auto reaches_redis = is_redis(*client);
    if (!reaches_redis) return std::unexpected(reaches_redis.error());
    if (*reaches_redis) return client;
    if (credentials_.cluster_id.empty()) credentials_.cluster_id = fetch_cluster_id(*client);
    if (credentials_.cluster_id.empty()) return std::unexpected("its daemon is in no cluster");
    learn_members(*client);
    client = Client::connect(addresses_, credentials_);
    // This daemon may be cut off from the others, so the next connection goes to another one.
    std::ranges::rotate(addresses_, addresses_.begin() + 1);
    return client;
  }

 private:
  void learn_members(Client& client) {
    const auto status = fetch_status(client);
    if (!status) return;
    for (const nlohmann::json& member : status->at("members")) {
      const MemberAddress told = address_of(member);
      auto address = parse_endpoint(told.numeric);
      if (address && !told.host.empty()) address->host = told.host;
      if (address && !std::ranges::contains(addresses_, *address)) addresses_.push_back(*address);
    }
  }

  std::vector<Endpoint> addresses_;
  Credentials credentials_;
};

class Follower {
 public:
  Follower(const Client& target, const CopyOptions& options, Lag& lag)
      : options_(options),
        source_side_(options.source, options.credentials),
        target_side_(target.given(), target.credentials()),
        lag_(lag) {}

  Outcome run() {
    std::string last_trouble;
    while (true) {
      const Outcome followed = follow_once();
      masters_.clear();
      copier_.reset();
      if (followed && is_done_) return {};
      if (followed) continue;
      if (is_fatal_ || !run_ids_) return followed;
      const bool is_at_target = std::exchange(has_target_failed_, false);
      const std::string side = is_at_target ? "the target" : "the source";
      // A cluster keeps its keys over an outage, so its follower waits for it until the signal.
      const bool is_patient = run_ids_->empty() && !is_stopping_;
      if (!is_patient && ++failures_ == kTriesMax)
        return std::unexpected(side + " is lost: " + followed.error() + kStartAgain);
      const std::string trouble = "trouble at " + side + ": " + followed.error();
      if (std::exchange(has_copied_all_, false) || trouble != last_trouble)
        print_notice(trouble + "; copying all keys again");
      last_trouble = trouble;
      await_signal(is_at_target ? kWriteTimeMax : kRetryDelay);
    }
  }

  size_t skipped() const { return tally_.skipped(); }

 private:
  static constexpr const char* kStartAgain =
      "; the target is behind: start again with --follow --delete";

  using Clock = Lag::Clock;

  struct Master {
    ChangeFeed feed;
    GroupCopier groups;
  };

  // Over one set of connections. Succeeds when it is done, or when all keys are to be copied again.
  Outcome follow_once() {
    const bool may_have_surplus = options_.deletes || run_ids_.has_value();
    const Clock::time_point began = Clock::now();
    const bool is_last = is_stopping_;
    has_changing_key_ = false;
    if (Outcome connected = at_target(connect_target()); !connected) return connected;
    auto client = source_side_.connect();
    if (!client) return std::unexpected(client.error());
    auto source = Keyspace::open(*client, options_.credentials.database);
    if (!source) return std::unexpected(source.error());
    if (Outcome listening = listen(*source); !listening) return listening;
    if (Outcome copied = copy_all(*source); !copied) return copied;
    if (Outcome deleted = may_have_surplus ? delete_surplus(*source) : Outcome(); !deleted)
      return deleted;
    failures_ = 0;
    has_copied_all_ = true;
    if (!has_changing_key_) lag_.note_caught_up(began);
    // A cluster with several members down doubts all keys again and again, so no last round would
    // end. A copy of all keys that began after the signal is as good.
    if (is_last && source->server() == Server::kTorc) return fatal(conclude(*source, {}));
    return copy_changes(*source);
  }

  Outcome connect_target() {
    auto client = target_side_.connect();
    if (!client) return std::unexpected(client.error());
    target_ = *std::move(client);
    // A Redis may come back without its keys, so its client does not connect again by itself.
    if (target_->credentials().cluster_id.empty()) target_->stay();
    const CopyRule rule{.conflict = Conflict::kOverwrite,
                        .retries = true,
                        .deletes_refused = options_.skips_refused};
    copier_.emplace(*target_, rule, tally_);
    return {};
  }

  Outcome listen(Keyspace& source) {
    if (run_ids_ && run_ids_ != source.run_ids()) {
      return fatal(std::unexpected(
          std::string("the source has restarted or failed over, and may have lost keys, "
                      "which the target keeps for now") +
          kStartAgain));
    }
    // Before the gaps: a replica that is cut off may reconnect, and no flag lets it be followed.
    if (Outcome refreshed = source.refresh(); !refreshed) return refreshed;
    copied_code_.clear();
    if (Outcome copied = copy_code(source); !copied) return copied;
    for (Client* const client : source.clients()) {
      auto feed = ChangeFeed::open(*client, source.server());
      if (!feed) return std::unexpected(feed.error());
      masters_.push_back({*std::move(feed), GroupCopier(*client, *target_)});
    }
    if (Outcome refreshed = source.refresh(); !refreshed) return refreshed;
    run_ids_ = source.run_ids();
    return {};
  }

  // Writes the scripts and libraries that are new. It also judges what the source cannot give.
  Outcome copy_code(Keyspace& source) {
    next_code_at_ = Clock::now() + kCodePause;
    std::vector<KeyPiece> pieces;
    Outcome done = source.give_code([&pieces](KeyPiece piece) {
      pieces.push_back(std::move(piece));
      return Outcome();
    });
    if (const std::string gaps = source.gaps_text(); !gaps.empty()) {
      if (!options_.skips_refused) {
        // At a cluster that has given its code before, this is trouble that may pass.
        is_fatal_ = source.server() == Server::kRedis;
        return std::unexpected("the copy would not be complete: " + gaps +
                               "; --skip-refused accepts that");
      }
      if (announced_.insert(gaps).second) print_notice("the copy is not complete: " + gaps);
    }
    const std::set<std::string> before = std::exchange(copied_code_, {});
    for (KeyPiece& piece : pieces) {
      const std::string& code = *copied_code_.insert(piece.commands.front().back()).first;
      if (done && !before.contains(code)) done = write(std::move(piece));
    }
    return done ? flush_and_poll() : done;
  }

  Outcome copy_all(Keyspace& source) {
    copied_ = 0;
    taken_keys_ = 0;
    lag_.note_full_copy();
    const Outcome read = source.scan([&](Client& client, const WordViews& keys) {
      Master& master = *std::ranges::find(masters_, &client,
                                          [](const Master& one) { return &one.feed.server(); });
      return source.read(client, keys, [&](KeyPiece piece) {
        if (piece.type == "none") return Outcome();
        if (piece.is_last) progress_.show_bar("copying", ++copied_, source.estimated_keys());
        return copy(master, std::move(piece));
      });
    });
    if (source.omissions().unreadable_partitions > 0) return std::unexpected(source.gaps_text());
    return read ? at_target(copier_->flush()) : read;
  }

  Outcome delete_surplus(Keyspace& source) {
    // During the copy, a replica may have taken on the keys of a master that restarted empty.
    if (Outcome refreshed = source.refresh(); !refreshed) return refreshed;
    auto target = Keyspace::open(*target_, options_.credentials.database);
    if (!target) return at_target(std::unexpected(target.error()));
    Outcome done = find_surplus(source, *target, [this](Client& client, const WordViews& keys) {
      for (const std::string_view key : keys) {
        Outcome deleted =
            write({.database = client.database(), .key = std::string(key), .type = "none"});
        if (!deleted) return deleted;
      }
      return flush_and_poll();
    });
    if (target->omissions().unreadable_partitions == 0) return done;
    return at_target(std::unexpected(target->gaps_text()));
  }

  Outcome copy_changes(Keyspace& source) {
    if (!signals_) signals_.emplace();
    print_notice("copied " + counted(copied_, "key") + "; following the changes until Ctrl-C");
    next_look_at_ = {};
    while (true) {
      const bool is_last_round = is_stopping_;
      const Clock::time_point began = Clock::now();
      for (Master& master : masters_) {
        ChangeFeed& feed = master.feed;
        if (Outcome known = is_last_round ? feed.catch_up_fully() : feed.catch_up(); !known)
          return known;
        if (feed.loss().empty()) continue;
        print_notice(feed.loss() + "; copying all keys again");
        return {};
      }
      const std::string unknown = note_unknown_commands();
      if (is_last_round && !unknown.empty() && !std::exchange(has_copied_for_unknown_, true)) {
        print_notice("the source has run " + unknown + "; copying all keys again");
        return {};
      }
      const bool is_idle = changed_keys() == 0;
      if (Outcome copied = copy_round(source, began, is_last_round); !copied) return copied;
      if (is_last_round) return fatal(conclude(source, unknown));
      await_signal(is_idle ? kIdleWait : std::chrono::milliseconds());
    }
  }

  // Copies what the feeds have learnt since the round `began`.
  Outcome copy_round(Keyspace& source, Clock::time_point began, bool is_last) {
    lag_.begin_round();
    has_changing_key_ = false;
    // After the changes are known, since one of them may have begun a database.
    Outcome done = source.refresh();
    if (done && (is_last || began >= next_code_at_)) done = copy_code(source);
    // Before the keys, since it may add to them.
    const bool looks = is_last || began >= next_look_at_;
    if (done && looks) done = copy_groups();
    // Else it is shown while keys are copied, and can name them.
    if (done && changed_keys() == 0) show_lag();
    for (Master& master : masters_) {
      if (done) done = copy_known(source, master);
    }
    if (!done) return done;
    // Without changes, only this tells that the target is lost.
    if (const auto pong = target_->ask({"PING"}); !pong)
      return at_target(std::unexpected(pong.error()));
    if (looks && !has_changing_key_) lag_.note_caught_up(began);
    return {};
  }

  Outcome conclude(Keyspace& source, const std::string& unknown_command) {
    is_done_ = true;
    if (has_changing_key_)
      return std::unexpected(std::string("a large key was still being written") + kStartAgain);
    if (!unknown_command.empty())
      print_notice("the source still runs " + unknown_command + "; comparing all keys");
    if (!unknown_command.empty() || options_.verifies) {
      auto target = Keyspace::open(*target_, options_.credentials.database);
      const Outcome equal =
          target ? compare_keys(source, *target) : std::unexpected(target.error());
      if (!equal) return std::unexpected(equal.error() + kStartAgain);
    }
    print_notice("stopped: the target has the changes up to the signal");
    return {};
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
    next_look_at_ = now + std::clamp<Clock::duration>(kLookPauseFactor * (now - began),
                                                      kLookPauseMin, kLookPauseMax);
    return {};
  }

  // As many keys as the feed has now. It does not tell their databases, so each is read in all.
  Outcome copy_known(Keyspace& source, Master& master) {
    ChangeFeed& feed = master.feed;
    const KeySink sink = [&](KeyPiece piece) {
      lag_.note_copied(piece);
      return copy(master, std::move(piece));
    };
    for (size_t left = feed.size(); left > 0;) {
      const Words taken = feed.take(std::min(left, kChangesAtOnce));
      const WordViews keys(taken.begin(), taken.end());
      left -= keys.size();
      taken_keys_ = keys.size();
      lag_.note_waiting(changed_keys() + taken_keys_);
      const auto databases = source.databases_of(keys);
      if (!databases) return std::unexpected(databases.error());
      for (const uint32_t database : *databases) {
        Outcome done = feed.server().select(database);
        if (done) done = source.read(feed.server(), keys, sink);
        if (!done) return done;
      }
      if (Outcome written = flush_and_poll(); !written) return written;
      taken_keys_ = 0;
    }
    return {};
  }

  Outcome copy(Master& master, KeyPiece piece) {
    // An import or a restore at a cluster builds large keys there, and renames them when they are
    // whole.
    if (piece.flaw == kIsStagingKey && run_ids_->empty()) return {};
    if (piece.flaw == kKeepsChanging) {
      master.feed.add(piece.key);  // tracking does not, if only its groups change
      has_changing_key_ = true;
      return {};
    }
    if (piece.flaw.starts_with("MOVED") || piece.flaw.starts_with("ASK")) {
      return std::unexpected("slots of the source move: " + piece.flaw);
    }
    // No flaw of the key, whose copy must not be deleted for it.
    for (const char* const word : {"BUSY ", "CLUSTERDOWN ", "ERR storage failed", "LOADING ",
                                   "MASTERDOWN ", "TIMEOUT ", "TRYAGAIN ", "UNAVAILABLE "}) {
      if (piece.flaw.starts_with(word))
        return std::unexpected("the source does not serve: " + piece.flaw);
    }
    master.groups.note(piece);
    return write(std::move(piece));
  }

  Outcome write(KeyPiece piece) {
    if (Outcome added = at_target(copier_->add(std::move(piece))); !added) return added;
    return Clock::now() - polled_at_ < kPollInterval ? Outcome() : poll();
  }

  Outcome flush_and_poll() {
    const Outcome written = at_target(copier_->flush());
    return written ? poll() : written;
  }

  Outcome poll() {
    for (Master& master : masters_) {
      if (Outcome polled = master.feed.poll(); !polled) return polled;
    }
    polled_at_ = Clock::now();
    await_signal({});
    if (taken_keys_ > 0) show_lag();
    return {};
  }

  // Until the first copy is whole, a signal ends the program.
  void await_signal(std::chrono::milliseconds wait) {
    if (signals_ && !is_stopping_) {
      is_stopping_ = signals_->comes_within(wait);
    } else {
      std::this_thread::sleep_for(wait);
    }
  }

  size_t changed_keys() const {
    size_t keys = 0;
    for (const Master& master : masters_) keys += master.feed.size();
    return keys;
  }

  void show_lag() {
    lag_.note_waiting(changed_keys() + taken_keys_ + changed_streams_);
    if (progress_.is_due()) progress_.show(lag_.text());
  }

  Outcome judge(const KeyPiece& last, const Verdict& verdict) {
    if (verdict.fate != Fate::kRefused)
      return std::unexpected(key_text(last.key, last.database) + ": " + verdict.why);
    // A follower that went on would fail only at its end, when the programs have been stopped for
    // it.
    return fatal(import_judge(options_.skips_refused ? Skips::kAll : Skips::kNone)(last, verdict));
  }

  // For a failure that new connections do not mend.
  Outcome fatal(Outcome outcome) {
    is_fatal_ = is_fatal_ || !outcome;
    return outcome;
  }

  Outcome at_target(Outcome outcome) {
    has_target_failed_ = has_target_failed_ || !outcome;
    return outcome;
  }

  const CopyOptions& options_;
  Side source_side_;
  Side target_side_;
  Lag& lag_;
  Tally tally_{std::bind_front(&Follower::judge, this)};
  std::optional<Client> target_;
  std::optional<Copier> copier_;
  std::vector<Master> masters_;
  // It is set once the follower has listened, and is empty for a cluster of daemons.
  std::optional<std::set<std::string>> run_ids_;
  std::optional<StopSignals> signals_;
  Progress progress_;
  Clock::time_point polled_at_;
  Clock::time_point next_look_at_;
  Clock::time_point next_code_at_;
  std::set<std::string> copied_code_;
  size_t taken_keys_ = 0;       // that have left a feed, and are being copied
  size_t changed_streams_ = 0;  // by the last look
  uint64_t copied_ = 0;
  int failures_ = 0;                 // since all keys were last copied
  std::set<std::string> announced_;  // unknown commands, and gaps
  bool has_copied_all_ = false;      // since the last trouble
  bool has_copied_for_unknown_ = false;
  bool has_changing_key_ = false;
  bool has_target_failed_ = false;
  bool is_stopping_ = false;
  bool is_done_ = false;
  bool is_fatal_ = false;
};

}  // namespace

Outcome follow(const Client& target, const CopyOptions& options) {
  Lag lag;
  const auto server = options.metrics ? serve_metrics(*options.metrics, lag) : nullptr;
  if (!server) return std::unexpected(server.error());
  Follower follower(target, options, lag);
  Outcome done = follower.run();
  if (follower.skipped() > 0) print_notice("skipped " + counted(follower.skipped(), "key"));
  return done;
}

}  // namespace torc::ctl
