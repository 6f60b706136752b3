#include <algorithm>
#include <cstdio>
#include <functional>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "daemon/ctl/backup/backup_folder.h"
#include "daemon/ctl/backup/backup_reader.h"
#include "daemon/ctl/backup/resume_advice.h"
#include "daemon/ctl/backup/stored_pieces.h"
#include "daemon/ctl/cluster_status.h"
#include "daemon/ctl/command_reader.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/counted.h"
#include "daemon/ctl/files.h"
#include "daemon/ctl/transfer/copier.h"
#include "daemon/ctl/transfer/keyspace.h"
#include "daemon/ctl/transfer/progress.h"
#include "daemon/node/base/util/glob.h"

namespace torc::ctl {
namespace {

// Fails with `words` if any database has a key.
Outcome check_empty(Client& client, const std::string& words) {
  auto keyspace = Keyspace::open(client, std::nullopt);
  if (!keyspace) return std::unexpected(keyspace.error());
  Outcome scanned =
      keyspace->scan([&words](Client&, const WordViews&) { return std::unexpected(words); });
  if (!scanned || keyspace->gaps_text().empty()) return scanned;
  return std::unexpected("the cluster may hold data: " + keyspace->gaps_text());
}

// Also an empty cluster keeps what it has, since its clients may begin before the restore ends.
CopyRule rule_of(const RestoreOptions& options) {
  CopyRule rule{.conflict = options.overwrites ? Conflict::kOverwrite : Conflict::kKeep,
                .retries = true,
                .counts_replaced = options.overwrites};
  // An empty cluster is not in use yet, so the restore may keep it busy. Its daemons then store
  // more keys with each sync. Beyond this number of connections they gain nothing.
  constexpr size_t kConnectionsToEmptyCluster = 16;
  if (!options.merges && !options.overwrites) rule.connections_max = kConnectionsToEmptyCluster;
  return rule;
}

// Gives the keys of a backup to a copier, and tells what has become of them.
class Restorer {
 public:
  Restorer(Client& client, const RestoreOptions& options)
      : overwrites_(options.overwrites),
        pattern_(options.pattern),
        copier_(client, rule_of(options), tally_) {}

  Outcome add(const BackupKey& key) {
    if (pattern_ && (key.is_script || !pattern_->matches(key.key))) {
      unmatched_ += key.is_script ? 0 : 1;
      return {};
    }
    if (is_drawn() && progress_.is_due()) progress_.show(tally_.stored_text());
    const KeySink sink = [this](KeyPiece piece) { return copier_.add(std::move(piece)); };
    for (int tries = 1;; ++tries) {
      if (Outcome given = give_encoded(key, sink); !given || !interruption_) return given;
      if (tries == kTriesMax) return std::unexpected(*interruption_);
      interruption_.reset();
      std::this_thread::sleep_for(kRetryDelay);
    }
  }

  Outcome finish() { return copier_.flush(); }

  std::string summary() const {
    std::string words = "restored " + tally_.stored_text() + "\n";
    if (overwrites_)
      words += std::to_string(tally_.replaced_keys()) +
               " of the keys have replaced one in the cluster\n";
    const size_t without_left = words.size();
    const auto left = [&words](size_t keys, const char* why) {
      if (keys > 0) words += "left " + std::to_string(keys) + " " + why + "\n";
    };
    left(tally_.keys(Fate::kKept),
         overwrites_
             ? "as they are in the cluster: clients have just made them keys of another kind"
             : "as they are in the cluster: only --overwrite replaces a key");
    left(unmatched_, "that do not match");
    left(tally_.keys(Fate::kExpired), "that have expired");
    left(tally_.keys(Fate::kDeleted),
         "deleted: they were deleted in the last ten seconds, or while versions were ahead, "
         "as after wrong clocks or many restarts");
    left(tally_.keys(Fate::kRefused),
         "that the cluster has refused, or that are not whole in the backup");
    return words.size() == without_left ? words + "left none\n" : words;
  }

  // An error unless the cluster has all that has not expired.
  Outcome report_missing() const {
    const size_t deleted = tally_.keys(Fate::kDeleted);
    if (tally_.all(Fate::kRefused) + deleted == 0) return {};
    return std::unexpected(
        "the restore is not complete: the cluster lacks " +
        counted(tally_.keys(Fate::kRefused) + deleted, "key") + tally_.code(Fate::kRefused).text() +
        (deleted > 0 ? "; for the deleted ones, run it again later with --merge" : ""));
  }

 private:
  Outcome judge(const KeyPiece& last, const Verdict& verdict) {
    const std::string name =
        last.is_code() ? "the " + last.type + " " + quoted_word(last.commands.front().back())
                       : quoted_word(last.key);
    // Other refusals, such as for lack of a right, would meet all further keys, too.
    const bool is_singular = !last.flaw.empty() || last.is_code() || last.type == "causal" ||
                             verdict.why.starts_with("TOOBIG");
    if (verdict.fate == Fate::kKept && last.is_code()) {
      print_notice("left " + name + " as it is in the cluster");
    } else if (verdict.fate == Fate::kRefused && is_singular) {
      print_notice("not restored: " + name + ": " + verdict.why);
    } else if (verdict.fate == Fate::kInterrupted && !last.is_first) {
      interruption_ = name + ": " + verdict.why;
    } else if (verdict.fate >= Fate::kRefused) {
      return std::unexpected(verdict.why);
    }
    return {};
  }

  const bool overwrites_;
  const std::optional<node::Glob> pattern_;
  Tally tally_{std::bind_front(&Restorer::judge, this)};
  Copier copier_;
  size_t unmatched_ = 0;
  std::optional<std::string> interruption_;  // of a key of several pieces, which is given again
  Progress progress_;
};

}  // namespace

Outcome restore(Client& client, const RestoreOptions& options) {
  if (options.pattern && options.pattern->size() > node::kPatternBytesMax) {
    return std::unexpected("a pattern has at most " + std::to_string(node::kPatternBytesMax) +
                           " bytes");
  }
  const auto parts = PartDirs::find(options.dirs);
  if (!parts) return std::unexpected(parts.error());
  const auto backup = BackupReader::open(parts->dirs(), options.is_partial);
  if (!backup) return std::unexpected(backup.error());
  if (!options.merges && !options.overwrites) {
    const auto status = fetch_status(client);
    if (!status) return std::unexpected(status.error());
    constexpr const char* kAdvice =
        ": keys that were deleted since the backup would come back. --merge restores all keys that "
        "the cluster does not have, and so resumes a restore that was interrupted. --overwrite "
        "also replaces those that it has";
    if (status->value("cluster_id", std::string()) == backup->cluster_id()) {
      return std::unexpected(std::string("this is the cluster that the backup is of") + kAdvice);
    }
    if (Outcome empty = check_empty(client, std::string("the cluster holds data") + kAdvice);
        !empty)
      return empty;
  }
  const uint64_t lead_ms = options.ignores_lead ? 0 : backup->lead_ms();
  print(lead_warning(lead_ms, "restore into an empty cluster with --ignore-lead"), stderr);
  Restorer restorer(client, options);
  // By the time of the next try, the directory may have a newer backup.
  std::vector<std::string> typed = options.typed;
  if (const auto& name = parts->chosen_name()) {
    if (name->starts_with('-') && !std::ranges::contains(typed, "--")) typed.emplace_back("--");
    typed.push_back(*name);
  }
  const ResumeAdvice advice(std::move(typed), static_cast<int>(kWriteTimeMax.count()));
  const auto advised = [&advice](const Outcome& written) -> Outcome {
    if (written) return {};
    return std::unexpected("the restore is interrupted: " + written.error() + "\n" +
                           advice.words());
  };
  Outcome done =
      backup->visit(lead_ms, [&](const BackupKey& key) { return advised(restorer.add(key)); });
  if (Outcome rest = advised(restorer.finish()); done) done = std::move(rest);
  erase_progress();
  print(restorer.summary());
  std::fflush(stdout);  // before the errors
  const Outcome whole = restorer.report_missing();
  return done ? whole : done;
}

}  // namespace torc::ctl
