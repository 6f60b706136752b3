#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "daemon/ctl/backup/backup_reader.h"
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
#include "daemon/node/base/glob.h"
#include "storage/collection.h"
#include "storage/field_lifetimes.h"

namespace torc::ctl {
namespace {

constexpr size_t kWrittenBytesAtOnce = 4 << 20;
// A larger collection takes several commands.
constexpr size_t kFlatBytesMax = 1 << 20;
// After a connection broke: so long its last writes may still run.
constexpr auto kWriteTimeMax = std::chrono::seconds(5);
constexpr auto kProgressInterval = std::chrono::seconds(1);
// A restored value counts as written so long before the cluster was asked for its key. So a
// client's write that came in between wins, even if the clocks of the daemons differ. Not so with
// --overwrite, whose writes are as new as any.
constexpr long long kHeadStartMs = 10'000;

using Command = std::vector<std::string>;

// Fails with `words` if any database has a key.
Outcome check_empty(Client& client, const std::string& words) {
  auto keyspace = Keyspace::open(client, std::nullopt);
  if (!keyspace) return std::unexpected(keyspace.error());
  Outcome scanned =
      keyspace->scan([&words](Client&, const WordViews&) { return std::unexpected(words); });
  if (!scanned || keyspace->gaps_text().empty()) return scanned;
  return std::unexpected("the cluster may hold data: " + keyspace->gaps_text());
}

std::vector<std::vector<std::string_view>> views_of(const std::vector<Command>& commands) {
  std::vector<std::vector<std::string_view>> views;
  views.reserve(commands.size());
  for (const Command& command : commands) views.emplace_back(command.begin(), command.end());
  return views;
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

// Of a TORC.SETV, whose other options come in pairs.
bool is_oversize(const Command& command) {
  return command.size() % 2 == 0;
}

// Daemons that wrote a causal key at once may have taken it beyond the limits of one write.
bool is_beyond_limits(const Command& command, std::string_view error) {
  return error.starts_with("TOOBIG") ||
         (is_oversize(command) && (error.starts_with("NOPERM") || error.starts_with("ERR syntax")));
}

// Writes keys in groups, each after asking which of them the cluster has.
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
      refused_.emplace(key.stored_key(), kIsStagingKey);
      return {};
    }
    auto values = values_of(key);
    if (!values) return add_large(key);
    for (const std::string& value : *values) bytes_ += value.size();
    bytes_ += key.key.size();
    std::vector<Key>& group = groups_[key.database];
    group.push_back({std::string(key.key), key.is_causal, *std::move(values), key.expires_at_ms,
                     key.gone_at_ms, key.type});
    const bool is_full = group.size() >= kKeysWrittenAtOnce || bytes_ >= kWrittenBytesAtOnce;
    return is_full ? flush() : Outcome();
  }

  Outcome flush() {
    for (auto& [database, group] : std::exchange(groups_, {})) {
      if (Outcome chosen = client_.select(database); !chosen) return chosen;
      if (Outcome done = flush(std::move(group)); !done) return done;
    }
    return {};
  }

  std::string summary() const {
    std::string words = "restored " + std::to_string(restored_) + " keys" + code_.text() + "\n";
    if (overwrites_)
      words += std::to_string(replaced_) + " of the keys have replaced one in the cluster\n";
    const size_t without_left = words.size();
    const auto left = [&words](size_t keys, const char* why) {
      if (keys > 0) words += "left " + std::to_string(keys) + " " + why + "\n";
    };
    left(kept_, overwrites_
                    ? "as they are in the cluster: clients have just made them keys of another kind"
                    : "as they are in the cluster: only --overwrite replaces a key");
    left(unmatched_, "that do not match");
    left(expired_, "that have expired");
    left(deleted_,
         "deleted: they were deleted in the last ten seconds, or while versions were ahead, "
         "as after wrong clocks or many restarts");
    left(refused_.size(), "that the cluster has refused, or that are not whole in the backup");
    return words.size() == without_left ? words + "left none\n" : words;
  }

  // An error unless the cluster has all that has not expired.
  Outcome report_missing() const {
    for (const auto& [key, why] : refused_) {
      print("not restored: " + quoted_word(storage::plain_name(key)) + ": " + why + "\n", stderr);
    }
    if (refused_.size() + deleted_ + refused_code_.sum() == 0) return {};
    return std::unexpected(
        "the restore is not complete: the cluster lacks " +
        counted(refused_.size() + deleted_, "key") + refused_code_.text() +
        (deleted_ > 0 ? "; for the deleted ones, run it again later with --merge" : ""));
  }

 private:
  struct Key {
    std::string key;
    bool is_causal;
    std::vector<std::string> values;
    uint64_t expires_at_ms;
    uint64_t gone_at_ms;
    storage::ValueType type;
    bool is_there = false;  // in the cluster, before the restore

    bool has_expired(long long now_ms) const {
      return gone_at_ms != 0 && gone_at_ms <= static_cast<uint64_t>(now_ms);
    }
  };

  Outcome add_large(const BackupKey& key) {
    using End = StagedRestore::End;
    const std::string name(key.key);
    if (Outcome chosen = client_.select(key.database); !chosen) return chosen;
    const auto done =
        restore_staged(client_, key, overwrites_, [&] { return write({Command{"DEL", name}}); });
    if (!done) return std::unexpected(done.error());
    restored_ += done->end == End::kRestored || done->end == End::kReplaced;
    replaced_ += done->end == End::kReplaced;
    kept_ += done->end == End::kKept;
    expired_ += done->end == End::kExpired;
    if (done->end == End::kRefused) refused_.emplace(key.stored_key(), done->why);
    show_progress();
    return {};
  }

  // Into the database of the client.
  Outcome flush(std::vector<Key> group) {
    const auto now_ms = fetch_time_ms(client_);
    if (!now_ms) return std::unexpected(now_ms.error());
    const auto types = types_of(group);
    if (!types) return std::unexpected(types.error());
    ExpiryLead lead(client_);
    std::vector<Command> writes;
    std::vector<Command> expiries;  // of causal keys
    std::vector<Key> written;
    for (size_t i = 0; i < group.size(); ++i) {
      Key& key = group[i];
      if (key.has_expired(*now_ms)) {
        ++expired_;
        continue;
      }
      key.is_there = (*types)[i] != "none";
      if (key.is_there && !overwrites_) {
        ++kept_;
        continue;
      }
      if (key.is_there && key.is_causal != ((*types)[i] == "causal")) {
        if (Outcome removed = write({Command{"DEL", key.key}}); !removed) return removed;
      }
      const auto at_ms =
          key.expires_at_ms == 0 ? 0LL : lead.added_to(static_cast<long long>(key.expires_at_ms));
      if (!at_ms) return std::unexpected(at_ms.error());
      if (storage::carries_lifetimes(key.type, key.values.front())) {
        const auto lead_ms = lead.added_to(0);
        if (!lead_ms) return std::unexpected(lead_ms.error());
        storage::shift_lifetimes(key.values.front(), *lead_ms);
      }
      writes.push_back(write_of(key, *now_ms, *at_ms));
      if (key.is_causal && *at_ms != 0)
        expiries.push_back({"PEXPIREAT", key.key, std::to_string(*at_ms)});
      written.push_back(std::move(key));
    }
    bytes_ = 0;
    if (const Outcome done = write(std::move(writes)); !done) return done;
    std::erase_if(expiries, [this](const Command& one) { return of_other_kind_.contains(one[1]); });
    if (const Outcome done = write(std::move(expiries)); !done) return done;
    std::erase_if(written, [this](const Key& key) {
      return refused_.contains(storage::stored_key(client_.database(), key.key));
    });
    if (overwrites_) {
      count_overwritten(written);
    } else if (const Outcome done = count(written); !done) {
      return done;
    }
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

  std::expected<std::vector<std::string>, std::string> types_of(const std::vector<Key>& keys) {
    std::vector<Command> questions;
    questions.reserve(keys.size());
    for (const Key& key : keys) questions.push_back({"TYPE", key.key});
    const auto replies = client_.ask_all(views_of(questions));
    if (!replies) return std::unexpected(replies.error());
    std::vector<std::string> types;
    for (const Reply& reply : *replies) {
      types.emplace_back(text_of(*reply));
      if (reply->type == REDIS_REPLY_ERROR) return std::unexpected(types.back());
    }
    return types;
  }

  // A write of former times leaves a newer deletion as it is, and is answered OK all the same.
  Outcome count(const std::vector<Key>& written) {
    const auto types = types_of(written);
    if (!types) return std::unexpected(types.error());
    const auto now_ms = fetch_time_ms(client_);
    if (!now_ms) return std::unexpected(now_ms.error());
    for (size_t i = 0; i < written.size(); ++i) {
      const bool is_absent = (*types)[i] == "none";
      if (is_absent && written[i].has_expired(*now_ms)) {
        ++expired_;
      } else if (is_absent || !of_other_kind_.contains(written[i].key)) {
        ++(is_absent ? deleted_ : restored_);
      } else {
        ++kept_;  // a client has written it meanwhile
      }
    }
    of_other_kind_.clear();
    return {};
  }

  void count_overwritten(const std::vector<Key>& written) {
    for (const Key& key : written) {
      const bool is_kept = of_other_kind_.contains(key.key);
      ++(is_kept ? kept_ : restored_);
      if (!is_kept && key.is_there) ++replaced_;
    }
    of_other_kind_.clear();
  }

  // Has the commands on causal keys replace the values that these have now.
  Outcome set_contexts(std::vector<Command>& commands) {
    std::vector<Command*> causal;
    std::vector<Command> questions;
    for (Command& command : commands) {
      if (command.front() != "TORC.SETV") continue;
      causal.push_back(&command);
      questions.push_back({"TORC.GETV", command[1]});
    }
    if (causal.empty()) return {};
    const auto replies = ask_with_retries(client_, views_of(questions));
    if (!replies) return std::unexpected(replies.error());
    for (size_t i = 0; i < causal.size(); ++i) {
      const redisReply& reply = *(*replies)[i];
      if (reply.elements == 0) {
        if (text_of(reply).starts_with("WRONGTYPE")) continue;  // as the command will be told
        return std::unexpected(std::string(text_of(reply)));
      }
      Command& command = *causal[i];
      const size_t at = 3;
      if (at == command.size() || command[at] != "CONTEXT")
        command.insert(command.begin() + static_cast<std::ptrdiff_t>(at), {"CONTEXT", ""});
      command[at + 1] = text_of(*reply.element[0]);
    }
    return {};
  }

  Command write_of(Key& key, long long now_ms, long long expires_at_ms) const {
    Command command{key.is_causal ? "TORC.SETV" : "TORC.SET", key.key,
                    std::move(key.values.front())};
    if (key.is_causal) {
      // Together, since a key that is there is left as it is.
      for (size_t i = 1; i < key.values.size(); ++i) {
        command.insert(command.end(), {"AND", std::move(key.values[i])});
      }
      return command;
    }
    if (key.type != storage::ValueType::kString)
      command.insert(command.end(), {"TYPE", std::string(storage::name_of(key.type))});
    if (!overwrites_) command.insert(command.end(), {"AT", std::to_string(now_ms - kHeadStartMs)});
    if (expires_at_ms != 0) command.insert(command.end(), {"PXAT", std::to_string(expires_at_ms)});
    return command;
  }

  // What fails is written again after a while, unless a second attempt could not go better.
  Outcome write(std::vector<Command> commands) {
    for (int tries = 1; !commands.empty(); ++tries) {
      if (Outcome seen = overwrites_ ? set_contexts(commands) : Outcome(); !seen) return seen;
      const auto replies = client_.run_all(views_of(commands));
      std::vector<Command> failed;
      if (!replies) {
        if (tries >= kTriesMax || !client_.reconnect()) return std::unexpected(replies.error());
        failed = std::move(commands);
        commands.clear();
      }
      std::string why;
      for (size_t i = 0; i < commands.size(); ++i) {
        const redisReply& reply = *(*replies)[i];
        if (reply.type != REDIS_REPLY_ERROR) continue;
        const std::string_view words = text_of(reply);
        if (words.starts_with("WRONGTYPE")) {
          of_other_kind_.insert(commands[i][1]);
          continue;
        }
        if (commands[i].front() == "TORC.SETV" && is_beyond_limits(commands[i], words)) {
          if (is_oversize(commands[i])) {
            refused_.emplace(storage::stored_key(client_.database(), commands[i][1]), words);
          } else {
            failed.push_back(std::move(commands[i]));
            failed.back().emplace_back("OVERSIZE");
          }
          continue;
        }
        why = words;
        if (!is_transient(reply) || tries >= kTriesMax) return std::unexpected(why);
        failed.push_back(std::move(commands[i]));
      }
      if (!failed.empty()) {
        std::this_thread::sleep_for(replies ? kRetryDelay : kWriteTimeMax);
        if (const Outcome left = overwrites_ ? Outcome() : drop_written(failed); !left) return left;
      }
      commands = std::move(failed);
    }
    return {};
  }

  // Siblings whose outcome is unknown must not be written twice.
  Outcome drop_written(std::vector<Command>& commands) {
    std::vector<Command> left;
    for (Command& command : commands) {
      bool is_there = false;
      if (command.front() == "TORC.SETV") {
        const auto values = client_.ask({"TORC.GETV", command[1]});
        const bool is_plain = !values && values.error().starts_with("WRONGTYPE");
        if (!values && !is_plain) return std::unexpected(values.error());
        if (is_plain) of_other_kind_.insert(command[1]);
        is_there = is_plain || (*values)->elements > 1;
      }
      if (!is_there) left.push_back(std::move(command));
    }
    commands = std::move(left);
    return {};
  }

  void show_progress() {
    const auto now = std::chrono::steady_clock::now();
    if (!is_terminal_ || now - shown_at_ < kProgressInterval) return;
    shown_at_ = now;
    print("\r" + std::to_string(restored_) + " keys", stderr);
  }

  Client& client_;
  const bool overwrites_;
  const std::optional<node::Glob> pattern_;
  std::map<storage::Database, std::vector<Key>> groups_;
  size_t bytes_ = 0;  // of these
  size_t restored_ = 0;
  size_t replaced_ = 0;  // of these
  size_t kept_ = 0;
  size_t unmatched_ = 0;
  size_t expired_ = 0;
  size_t deleted_ = 0;
  CodeCount code_;
  CodeCount refused_code_;
  std::map<std::string, std::string> refused_;  // keys, and why
  std::set<std::string> of_other_kind_;         // keys of the group that have answered WRONGTYPE
  const bool is_terminal_ = isatty(STDERR_FILENO) != 0;
  std::chrono::steady_clock::time_point shown_at_{};
};

}  // namespace

Outcome restore(Client& client, const RestoreOptions& options) {
  if (options.pattern && options.pattern->size() > node::kPatternBytesMax) {
    return std::unexpected("a pattern has at most " + std::to_string(node::kPatternBytesMax) +
                           " bytes");
  }
  const auto backup = BackupReader::open(options.dirs, options.is_partial);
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
  if (done) done = advised(restorer.flush());
  print(restorer.summary());
  std::fflush(stdout);  // before the errors
  const Outcome whole = restorer.report_missing();
  return done ? whole : done;
}

}  // namespace torc::ctl
