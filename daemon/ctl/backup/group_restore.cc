#include "daemon/ctl/backup/group_restore.h"

#include <string_view>
#include <thread>
#include <utility>

#include "daemon/ctl/cluster_status.h"
#include "storage/types/collection.h"
#include "storage/types/field_lifetimes.h"

namespace torc::ctl {
namespace {

// A restored value counts as written so long before its group was begun. So a
// client's write that came in between wins, even if the clocks of the daemons differ. Not so with
// --overwrite, whose writes are as new as any.
constexpr long long kHeadStartMs = 10'000;

using Command = std::vector<std::string>;

std::vector<std::vector<std::string_view>> views_of(const std::vector<Command>& commands) {
  std::vector<std::vector<std::string_view>> views;
  views.reserve(commands.size());
  for (const Command& command : commands) views.emplace_back(command.begin(), command.end());
  return views;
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

// Writes keys into the database of its client.
class GroupWriter {
 public:
  GroupWriter(Client& client, bool overwrites, RestoreTally& tally)
      : client_(client), overwrites_(overwrites), tally_(tally) {}

  Outcome restore(std::vector<SmallKey> keys) {
    const auto now_ms = fetch_time_ms(client_);
    if (!now_ms) return std::unexpected(now_ms.error());
    tally_.expired += std::erase_if(keys, [&now_ms](const SmallKey& key) {
      return key.gone_at_ms != 0 && std::cmp_less_equal(key.gone_at_ms, *now_ms);
    });
    const auto found = look_up(keys);
    if (!found) return std::unexpected(found.error());
    ExpiryLead lead(client_);
    std::vector<Command> writes;
    std::vector<Command> expiries;  // of causal keys
    writes.reserve(keys.size());
    for (size_t i = 0; i < keys.size(); ++i) {
      SmallKey& key = keys[i];
      if ((*found)[i] != Found::kNothing && !overwrites_) {
        left_.emplace(key.key, Left::kKept);
        continue;
      }
      if ((*found)[i] == Found::kOtherKind) {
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
    }
    if (Outcome done = write(std::move(writes)); !done) return done;
    std::erase_if(expiries, [this](const Command& one) { return left_.contains(one[1]); });
    if (Outcome done = write(std::move(expiries)); !done) return done;
    for (size_t i = 0; i < keys.size(); ++i) count(keys[i].key, (*found)[i]);
    return {};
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
        const std::string_view words = text_of(reply);
        if (words == "EXISTS" || words == "DELETED" || words.starts_with("WRONGTYPE")) {
          left_.emplace(commands[i][1], words == "DELETED" ? Left::kDeleted : Left::kKept);
          continue;
        }
        if (reply.type != REDIS_REPLY_ERROR) continue;
        if (commands[i].front() == "TORC.SETV" && is_beyond_limits(commands[i], words)) {
          if (is_oversize(commands[i])) {
            left_.emplace(commands[i][1], Left::kRefused);
            tally_.refused.emplace(storage::stored_key(client_.database(), commands[i][1]), words);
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

 private:
  enum class Found : uint8_t { kNothing, kSameKind, kOtherKind };  // causal, or not
  enum class Left : uint8_t { kKept, kDeleted, kRefused };

  // A write with NX tells by itself what is in its way, so its key is not asked for.
  std::expected<std::vector<Found>, std::string> look_up(const std::vector<SmallKey>& keys) {
    std::vector<size_t> asked;
    std::vector<std::vector<std::string_view>> questions;
    for (size_t i = 0; i < keys.size(); ++i) {
      if (!overwrites_ && !keys[i].is_causal) continue;
      asked.push_back(i);
      questions.push_back({"TYPE", keys[i].key});
    }
    const auto replies = client_.ask_all(questions);
    if (!replies) return std::unexpected(replies.error());
    std::vector<Found> found(keys.size(), Found::kNothing);
    for (size_t i = 0; i < asked.size(); ++i) {
      const std::string_view type = text_of(*(*replies)[i]);
      if ((*replies)[i]->type == REDIS_REPLY_ERROR) return std::unexpected(std::string(type));
      if (type == "none") continue;
      const bool is_same = keys[asked[i]].is_causal == (type == "causal");
      found[asked[i]] = is_same ? Found::kSameKind : Found::kOtherKind;
    }
    return found;
  }

  void count(const std::string& key, Found before) {
    if (const auto left = left_.find(key); left != left_.end()) {
      tally_.kept += left->second == Left::kKept;
      tally_.deleted += left->second == Left::kDeleted;
    } else {
      ++tally_.restored;
      tally_.replaced += before != Found::kNothing;
    }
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

  Command write_of(SmallKey& key, long long now_ms, long long expires_at_ms) const {
    constexpr size_t kUsualWordsMax = 10;
    Command command;
    command.reserve(kUsualWordsMax);
    command.emplace_back(key.is_causal ? "TORC.SETV" : "TORC.SET");
    command.push_back(key.key);
    command.push_back(std::move(key.values.front()));
    if (key.is_causal) {
      // Together, since a key that is there is left as it is.
      for (size_t i = 1; i < key.values.size(); ++i) {
        command.insert(command.end(), {"AND", std::move(key.values[i])});
      }
      return command;
    }
    if (key.type != storage::ValueType::kString)
      command.insert(command.end(), {"TYPE", std::string(storage::name_of(key.type))});
    if (expires_at_ms != 0) command.insert(command.end(), {"PXAT", std::to_string(expires_at_ms)});
    if (!overwrites_)
      command.insert(command.end(), {"AT", std::to_string(now_ms - kHeadStartMs), "NX"});
    return command;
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
        if (is_plain) left_.emplace(command[1], Left::kKept);
        is_there = is_plain || (*values)->elements > 1;
      }
      if (!is_there) left.push_back(std::move(command));
    }
    commands = std::move(left);
    return {};
  }

  Client& client_;
  const bool overwrites_;
  RestoreTally& tally_;
  std::map<std::string, Left> left_;  // the keys that are not written
};

}  // namespace

void RestoreTally::add(RestoreTally other) {
  restored += other.restored;
  replaced += other.replaced;
  kept += other.kept;
  expired += other.expired;
  deleted += other.deleted;
  refused.merge(other.refused);
}

Outcome restore_group(Client& client, KeyGroup group, bool overwrites, RestoreTally& tally) {
  for (auto& [database, keys] : group) {
    if (Outcome chosen = client.select(database); !chosen) return chosen;
    if (Outcome done = GroupWriter(client, overwrites, tally).restore(std::move(keys)); !done)
      return done;
  }
  return {};
}

Outcome delete_with_retries(Client& client, const std::string& key) {
  RestoreTally unused;
  return GroupWriter(client, true, unused).write({Command{"DEL", key}});
}

}  // namespace torc::ctl
