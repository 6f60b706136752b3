#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "daemon/ctl/backup/backup_folder.h"
#include "daemon/ctl/backup/backup_reader.h"
#include "daemon/ctl/backup/group_restore.h"
#include "daemon/ctl/backup/resume_advice.h"
#include "daemon/ctl/backup/staged_restore.h"
#include "daemon/ctl/backup/stored_pages.h"
#include "daemon/ctl/backup/stored_pieces.h"
#include "daemon/ctl/cluster_status.h"
#include "daemon/ctl/command_reader.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/counted.h"
#include "daemon/ctl/files.h"
#include "daemon/ctl/transfer/keyspace.h"
#include "daemon/ctl/write_pool.h"
#include "daemon/node/base/util/glob.h"
#include "storage/types/collection.h"
#include "storage/types/field_lifetimes.h"

namespace torc::ctl {
namespace {

constexpr size_t kWrittenBytesAtOnce = 4 << 20;
// A larger collection takes several commands.
constexpr size_t kFlatBytesMax = 1 << 20;
constexpr auto kProgressInterval = std::chrono::seconds(1);

// Fails with `words` if any database has a key.
Outcome check_empty(Client& client, const std::string& words) {
  auto keyspace = Keyspace::open(client, std::nullopt);
  if (!keyspace) return std::unexpected(keyspace.error());
  Outcome scanned =
      keyspace->scan([&words](Client&, const WordViews&) { return std::unexpected(words); });
  if (!scanned || keyspace->gaps_text().empty()) return scanned;
  return std::unexpected("the cluster may hold data: " + keyspace->gaps_text());
}

// What one command takes to write the key; nullopt if it is too large for that.
std::optional<std::vector<std::string>> values_of(const BackupKey& key) {
  if (key.type == storage::ValueType::kString) return key.values;
  const std::string& value = key.values.front();
  if (!storage::is_root(value))
    return value.size() <= kFlatBytesMax ? std::optional(key.values) : std::nullopt;
  StoredPages pages(key.stores, key.partition);
  auto flat = storage::flat_of(key.type, key.stored_key(), value, pages, kFlatBytesMax);
  if (!flat) return std::nullopt;
  if (storage::carries_lifetimes(key.type, *flat))
    storage::shift_lifetimes(*flat, -static_cast<int64_t>(key.lead_ms));
  return std::vector{*std::move(flat)};
}

// Gathers small keys into groups, and restores the others one by one.
class Restorer {
 public:
  Restorer(Client& client, const RestoreOptions& options)
      : client_(client), overwrites_(options.overwrites), pattern_(options.pattern) {}

  Outcome add(const BackupKey& key) {
    if (key.is_script)
      return pattern_ ? Outcome() : give_stored(key, std::bind_front(&Restorer::load, this));
    if (pattern_ && !pattern_->matches(key.key)) {
      ++unmatched_;
      return {};
    }
    if (is_staging_key(key.key)) {
      tally_.refused.emplace(key.stored_key(), kIsStagingKey);
      return {};
    }
    auto values = values_of(key);
    if (!values) return add_large(key);
    for (const std::string& value : *values) bytes_ += value.size();
    bytes_ += key.key.size();
    std::vector<SmallKey>& keys = group_[key.database];
    keys.push_back({std::string(key.key), key.is_causal, *std::move(values), key.expires_at_ms,
                    key.gone_at_ms, key.type});
    const bool is_full = keys.size() >= kKeysWrittenAtOnce || bytes_ >= kWrittenBytesAtOnce;
    return is_full ? send_group() : Outcome();
  }

  // After a failure it only counts the groups that are under way.
  Outcome finish(bool goes_on) {
    if (Outcome written = pool_.finish(); !written || !goes_on) return written;
    return restore_group(client_, std::move(group_), overwrites_, tally_);
  }

  std::string summary() const {
    std::string words =
        "restored " + std::to_string(tally_.restored) + " keys" + code_.text() + "\n";
    if (overwrites_)
      words += std::to_string(tally_.replaced) + " of the keys have replaced one in the cluster\n";
    const size_t without_left = words.size();
    const auto left = [&words](size_t keys, const char* why) {
      if (keys > 0) words += "left " + std::to_string(keys) + " " + why + "\n";
    };
    left(tally_.kept,
         overwrites_
             ? "as they are in the cluster: clients have just made them keys of another kind"
             : "as they are in the cluster: only --overwrite replaces a key");
    left(unmatched_, "that do not match");
    left(tally_.expired, "that have expired");
    left(tally_.deleted,
         "deleted: they were deleted in the last ten seconds, or while versions were ahead, "
         "as after wrong clocks or many restarts");
    left(tally_.refused.size(),
         "that the cluster has refused, or that are not whole in the backup");
    return words.size() == without_left ? words + "left none\n" : words;
  }

  // An error unless the cluster has all that has not expired.
  Outcome report_missing() const {
    for (const auto& [key, why] : tally_.refused) {
      print("not restored: " + quoted_word(storage::plain_name(key)) + ": " + why + "\n", stderr);
    }
    if (tally_.refused.size() + tally_.deleted + refused_code_.sum() == 0) return {};
    return std::unexpected(
        "the restore is not complete: the cluster lacks " +
        counted(tally_.refused.size() + tally_.deleted, "key") + refused_code_.text() +
        (tally_.deleted > 0 ? "; for the deleted ones, run it again later with --merge" : ""));
  }

 private:
  Outcome send_group() {
    bytes_ = 0;
    return pool_.start([this, group = std::exchange(group_, {})](Client& client) mutable {
      RestoreTally tally;
      const Outcome done = restore_group(client, std::move(group), overwrites_, tally);
      return [this, tally, done] {
        tally_.add(tally);
        show_progress();
        return Outcome(done);
      };
    });
  }

  Outcome add_large(const BackupKey& key) {
    using End = StagedRestore::End;
    const std::string name(key.key);
    if (Outcome chosen = client_.select(key.database); !chosen) return chosen;
    const auto done = restore_staged(client_, key, overwrites_,
                                     [&] { return delete_with_retries(client_, name); });
    if (!done) return std::unexpected(done.error());
    tally_.restored += done->end == End::kRestored || done->end == End::kReplaced;
    tally_.replaced += done->end == End::kReplaced;
    tally_.kept += done->end == End::kKept;
    tally_.expired += done->end == End::kExpired;
    if (done->end == End::kRefused) tally_.refused.emplace(key.stored_key(), done->why);
    show_progress();
    return {};
  }

  Outcome load(const KeyPiece& code) {
    WordViews command(code.commands.front().begin(), code.commands.front().end());
    if (!overwrites_) std::erase(command, "REPLACE");
    const auto replies = ask_with_retries(client_, {command});
    if (!replies) return std::unexpected(replies.error());
    const redisReply& reply = *replies->front();
    if (is_transient(reply)) return std::unexpected(std::string(text_of(reply)));
    if (text_of(reply).starts_with("ERR Library '")) {
      print("left the library " + quoted_word(command.back()) + " as it is in the cluster\n",
            stderr);
      return {};
    }
    if (reply.type == REDIS_REPLY_ERROR) {
      print("not restored: the " + code.type + " " + quoted_word(command.back()) + ": " +
                std::string(text_of(reply)) + "\n",
            stderr);
    }
    (reply.type == REDIS_REPLY_ERROR ? refused_code_ : code_).add(code);
    return {};
  }

  void show_progress() {
    const auto now = std::chrono::steady_clock::now();
    if (!is_terminal_ || now - shown_at_ < kProgressInterval) return;
    shown_at_ = now;
    print("\r" + std::to_string(tally_.restored) + " keys", stderr);
  }

  Client& client_;
  const bool overwrites_;
  const std::optional<node::Glob> pattern_;
  KeyGroup group_;
  size_t bytes_ = 0;  // of its keys
  RestoreTally tally_;
  size_t unmatched_ = 0;
  CodeCount code_;
  CodeCount refused_code_;
  const bool is_terminal_ = isatty(STDERR_FILENO) != 0;
  std::chrono::steady_clock::time_point shown_at_{};
  WritePool pool_{client_};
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
  const ResumeAdvice advice(options.typed, static_cast<int>(kWriteTimeMax.count()));
  const auto advised = [&advice](const Outcome& written) -> Outcome {
    if (written) return {};
    return std::unexpected("the restore is interrupted: " + written.error() + "\n" +
                           advice.words());
  };
  Outcome done =
      backup->visit(lead_ms, [&](const BackupKey& key) { return advised(restorer.add(key)); });
  if (Outcome rest = advised(restorer.finish(done.has_value())); done) done = std::move(rest);
  print(restorer.summary());
  std::fflush(stdout);  // before the errors
  const Outcome whole = restorer.report_missing();
  return done ? whole : done;
}

}  // namespace torc::ctl
