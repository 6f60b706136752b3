#include "daemon/ctl/backup/staged_restore.h"

#include <thread>
#include <utility>
#include <vector>

#include "daemon/ctl/backup/stored_pieces.h"
#include "daemon/ctl/cluster_status.h"

namespace torc::ctl {
namespace {

// Outlasts the tries of a rename, and ends a receipt that could not be deleted.
constexpr std::string_view kReceiptSeconds = "3600";
constexpr std::string_view kReceipt = "renamed";  // a staged string is longer

// One try. No element is sent twice within it, since a second RPUSH would add it again.
class Stager {
 public:
  using End = StagedRestore::End;
  using Ended = std::expected<StagedRestore, std::string>;
  using Replies = std::expected<std::vector<Reply>, std::string>;

  Stager(Client& client, const BackupKey& key, bool overwrites)
      : client_(client),
        key_(key),
        overwrites_(overwrites),
        staging_key_(staging_key_of(key.key)) {}

  Ended run(const std::function<Outcome()>& remove_causal) {
    if (const auto cleared = send({WordViews{"DEL", staging_key_}}); !cleared)
      return std::unexpected(cleared.error());
    if (Ended early = unless_expired(End::kRestored); !early || early->end == End::kExpired)
      return early;
    const auto asked = send({WordViews{"TYPE", key_.key}});
    if (!asked) return std::unexpected(asked.error());
    const std::string_view type = text_of(*asked->front());
    if (!overwrites_ && type != "none") return StagedRestore{End::kKept};
    if (const Outcome filled = fill(); !filled) return std::unexpected(filled.error());
    if (!flaw_.empty()) return StagedRestore{End::kRefused, flaw_};
    if (const Outcome removed = type == "causal" ? remove_causal() : Outcome(); !removed)
      return std::unexpected(removed.error());
    return rename_with_retries(type == "none" ? End::kRestored : End::kReplaced);
  }

  // Of what is left after run(). If that fails too, the next restore of the key does it.
  void clean_up() {
    static_cast<void>(client_.run({"UNWATCH"}));
    static_cast<void>(client_.run({"DEL", staging_key_}));
  }
  bool may_pass() const { return may_pass_; }

 private:
  Outcome fill() {
    return give_stored(key_, [this](KeyPiece piece) -> Outcome {
      flaw_ = piece.flaw;
      if (piece.is_abandoned) return {};
      staged_bytes_ += piece.bytes();
      ExpiryLead lead(client_);
      if (Outcome led = piece.add_lead_to_fields(lead); !led) return led;
      const auto sent = send(piece.commands_on(staging_key_));
      return sent ? Outcome() : std::unexpected(sent.error());
    });
  }

  Ended unless_expired(End end) {
    const auto now_ms = fetch_time_ms(client_);
    if (!now_ms) return std::unexpected(now_ms.error());
    const bool is_over = key_.gone_at_ms != 0 && key_.gone_at_ms <= static_cast<uint64_t>(*now_ms);
    return StagedRestore{is_over ? End::kExpired : end};
  }

  // A rename leaves a string in the staging key, as its receipt. So after an unknown outcome the
  // type of that key tells whether the collection is renamed, still staged, or lost. WATCH keeps
  // this true until EXEC, also if an earlier try is still running.
  Ended rename_with_retries(End success) {
    for (int tries = 1;; ++tries) {
      const bool is_string = key_.type == storage::ValueType::kPagedString;
      std::vector<WordViews> questions = {WordViews{"WATCH", staging_key_},
                                          WordViews{"TYPE", staging_key_}};
      if (is_string) questions.push_back({"STRLEN", staging_key_});
      const auto seen = send(questions);
      const std::string_view type = seen ? text_of(*(*seen)[1]) : "";
      if (type == "string" &&
          (!is_string || std::cmp_equal(seen->back()->integer, kReceipt.size())))
        return unless_expired(success);
      if (type == "none") return fail_for_now("its staging key was deleted");
      Ended ended = seen ? rename(success) : std::unexpected(seen.error());
      may_pass_ &= tries < kTriesMax;
      if (ended || !std::exchange(may_pass_, false)) return ended;
      std::this_thread::sleep_for(kRetryDelay);
    }
  }

  Ended rename(End success) {
    std::vector<WordViews> commands = {WordViews{"MULTI"}};
    std::string at;
    if (key_.expires_at_ms != 0) {
      const auto at_ms = ExpiryLead(client_).added_to(static_cast<long long>(key_.expires_at_ms));
      if (!at_ms) return std::unexpected(at_ms.error());
      at = std::to_string(*at_ms);
      commands.push_back({"PEXPIREAT", staging_key_, at});
    }
    commands.push_back({overwrites_ ? "RENAME" : "RENAMENX", staging_key_, key_.key});
    commands.push_back({"SET", staging_key_, kReceipt, "NX", "EX", kReceiptSeconds});
    commands.push_back({"EXEC"});
    client_.wait_up_to(seconds_to_rename(staged_bytes_));
    const auto replies = checked(client_.run_here(commands));
    client_.wait_up_to(Client::kAnswerTimeoutS);
    if (!replies) {
      // A client has made it a causal key.
      if (replies.error().starts_with("WRONGTYPE")) return StagedRestore{End::kKept};
      return std::unexpected(replies.error());
    }
    if (replies->back()->type == REDIS_REPLY_NIL)
      return fail_for_now("its staging key has changed");
    const auto results = parts_of(*replies->back());
    if (results.size() < 2) return std::unexpected("the answer to EXEC is not understood");
    const redisReply& renamed = *results[results.size() - 2];
    if (renamed.type == REDIS_REPLY_ERROR) {
      if (!at.empty() && results.front()->integer == 1) return StagedRestore{End::kExpired};
      return StagedRestore{End::kRefused, std::string(text_of(renamed))};
    }
    if (!overwrites_ && renamed.integer == 0) return StagedRestore{End::kKept};
    return StagedRestore{success};
  }

  Ended fail_for_now(const char* why) {
    may_pass_ = true;
    return std::unexpected(key_text(key_.key, key_.database) + ": " + why);
  }

  Replies send(const std::vector<WordViews>& commands) {
    return checked(client_.run_all(commands));
  }

  // Fails with the first error.
  Replies checked(Replies replies) {
    if (!replies) {
      may_pass_ = client_.reconnect();
      return replies;
    }
    for (const Reply& reply : *replies) {
      if (reply->type != REDIS_REPLY_ERROR) continue;
      may_pass_ = is_transient(*reply);
      return std::unexpected(std::string(text_of(*reply)));
    }
    return replies;
  }

  Client& client_;
  const BackupKey& key_;
  const bool overwrites_;
  const std::string staging_key_;
  size_t staged_bytes_ = 0;
  std::string flaw_;
  bool may_pass_ = false;  // its error
};

}  // namespace

std::expected<StagedRestore, std::string> restore_staged(
    Client& client, const BackupKey& key, bool overwrites,
    const std::function<Outcome()>& remove_causal) {
  for (int tries = 1;; ++tries) {
    Stager stager(client, key, overwrites);
    auto ended = stager.run(remove_causal);
    stager.clean_up();
    if (!ended && ended.error().starts_with("TOOBIG"))
      return StagedRestore{StagedRestore::End::kRefused, ended.error()};
    if (ended || !stager.may_pass() || tries == kTriesMax) return ended;
    std::this_thread::sleep_for(kRetryDelay);
  }
}

}  // namespace torc::ctl
