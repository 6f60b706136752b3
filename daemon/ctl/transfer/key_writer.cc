#include "daemon/ctl/transfer/key_writer.h"

#include <algorithm>
#include <span>
#include <utility>

#include "daemon/ctl/cluster_status.h"
#include "daemon/input/number.h"
#include "daemon/input/text.h"
#include "storage/types/collection.h"

namespace torc::ctl {
namespace {

constexpr int kRenamesMax = 4;  // of one key
// At a longer command a daemon closes the connection, and so gives no answer that can be skipped.
constexpr size_t kDaemonCommandBytesMax = 64 << 20;

// The command that is asked about its key before it is sent; empty if none is.
std::string_view question_before(const KeyPiece& piece) {
  // With the context, the values replace those that are there, as with SET.
  if (piece.type == "causal") return "TORC.GETV";
  // Without a DEL, its PEXPIREAT would also end a key of another type, which refuses the elements.
  return !piece.replaces && piece.expires_at_ms ? "TYPE" : "";
}

// The first error among the answers for one key, or inside that of EXEC. Empty if there is none.
std::string first_error(std::span<const Reply> replies) {
  for (const Reply& reply : replies) {
    if (reply->type == REDIS_REPLY_ERROR) return std::string(text_of(*reply));
    for (const redisReply* const part : parts_of(*reply)) {
      if (part->type == REDIS_REPLY_ERROR) return std::string(text_of(*part));
    }
  }
  return {};
}

// Adds the cluster's lead to the time behind PXAT.
Outcome add_lead_to_set(Words& words, ExpiryLead& lead) {
  for (size_t i = 4; i < words.size(); ++i) {
    if (input::lower_case(words[i - 1]) != "pxat") continue;
    const long long given_ms = input::to_number<long long>(words[i]).value_or(0);
    if (given_ms <= 0) continue;
    const auto at_ms = lead.added_to(given_ms);
    if (!at_ms) return std::unexpected(at_ms.error());
    words[i] = std::to_string(*at_ms);
  }
  return {};
}

}  // namespace

bool is_refusal(const KeyPiece& last, std::string_view error) {
  const std::string_view code = error.substr(0, error.find(' '));
  return error == last.flaw || code == "TOOBIG" || code == "WRONGTYPE" || code == "NOPERM" ||
         code == "NOGROUP" || code == "BUSYGROUP" ||
         error.starts_with("EXECABORT Transaction discarded:") ||  // beyond a limit of a daemon
         (code == "ERR" && !error.starts_with("ERR storage failed"));
}

Outcome KeyWriter::add(KeyPiece piece) {
  // A staged key ends after its group, and questions are asked before theirs.
  const size_t name = std::hash<std::string>()(piece.key);
  const auto same = waiting_keys_.find(name);
  const bool is_out_of_order =
      same != waiting_keys_.end() && (same->second || !question_before(piece).empty());
  if (is_out_of_order || (!waiting_.empty() && waiting_.back().piece.database != piece.database)) {
    if (Outcome sent = write_in_order(); !sent) return sent;
  } else if (std::ranges::any_of(sent_keys_, [name](auto& keys) { return keys.contains(name); })) {
    if (Outcome sent = pool_.finish(); !sent) {
      take_group();
      return sent;
    }
  }
  const size_t bytes = piece.bytes();
  // An error inside EXEC would not undo the DEL, and only a server can judge these.
  const bool may_fail = piece.type == "stream" || bytes > kPieceBytesMax;
  const bool is_whole = piece.is_first && piece.is_last;
  const bool is_staged =
      piece.is_compound() && piece.replaces && (!is_whole || (may_fail && !piece.is_abandoned));
  std::string error = piece.is_first ? "" : earlier_error_;
  if (error.empty()) error = piece.flaw;
  if (error.empty() && bytes > storage::kValueBytesMax) error = beyond_limits(piece);
  // The next piece depends on the outcome of this one, and a flaw may end the import. Very long
  // keys can share their staging key.
  const bool is_urgent =
      !piece.is_last || !error.empty() || piece.key.size() >= kStagingStemBytesMax;
  // A mirror's DEL comes after the group, too.
  waiting_keys_[name] = is_staged || mode_ == Mode::kMirror;
  waiting_.push_back({std::move(piece), is_staged, std::move(error)});
  bytes_ += bytes;
  if (is_staged) staged_bytes_ += bytes;
  const bool is_full = waiting_.size() >= kKeysWrittenAtOnce || bytes_ >= kPieceBytesMax;
  if (!is_urgent && !is_full) return {};
  // Large values and renames would only wait for each other at the daemon, and might time out.
  const bool is_light = staged_bytes_ < 2 * kPieceBytesMax && bytes_ < 2 * kPieceBytesMax;
  return is_light && !is_urgent ? send_group() : write_in_order();
}

std::string KeyWriter::beyond_limits(const KeyPiece& piece) {
  if (!is_redis_) is_redis_ = is_redis(client_).value_or(true);
  if (*is_redis_) return {};
  for (const Words& command : piece.commands) {
    const size_t longest = std::ranges::max_element(command, {}, &std::string::size)->size();
    if (longest > storage::kValueBytesMax) {
      return "TOOBIG a value has " + std::to_string(longest) + " bytes, and the limit is " +
             std::to_string(storage::kValueBytesMax);
    }
  }
  if (piece.bytes() <= kDaemonCommandBytesMax) return {};
  return "TOOBIG the command has " + std::to_string(piece.bytes()) + " bytes";
}

Outcome KeyWriter::flush() {
  const Outcome written = write_in_order();
  return written ? pool_.close() : written;
}

std::vector<KeyWriter::Write> KeyWriter::take_group() {
  waiting_keys_.clear();
  bytes_ = 0;
  return std::exchange(waiting_, {});
}

Outcome KeyWriter::send_group() {
  sent_keys_.push_back(std::move(waiting_keys_));
  Outcome started =
      pool_.start([this, group = take_group(),
                   staged_bytes = std::exchange(staged_bytes_, 0)](Client& client) mutable {
        KeyWriter writer(client, {}, mode_);
        writer.staged_bytes_ = staged_bytes;
        const Outcome stored = writer.store(group);
        return [this, stored, done = std::move(group)] {
          sent_keys_.pop_front();
          return report(done, stored);
        };
      });
  if (!started) sent_keys_.clear();
  return started;
}

// On the writer's own client, behind all that was sent before.
Outcome KeyWriter::write_in_order() {
  std::vector<Write> group = take_group();
  if (Outcome earlier = pool_.finish(); !earlier || group.empty()) return earlier;
  const Outcome stored = store(group);
  if (stored) earlier_error_ = group.back().error;
  return report(group, stored);
}

Outcome KeyWriter::report(const std::vector<Write>& group, const Outcome& stored) {
  if (!stored) {
    const uint64_t line = group.front().piece.line;
    return std::unexpected(stored.error() + "; " +
                           (line == 0 ? "" : "from line " + std::to_string(line) + " on, ") +
                           "keys may be missing, and the import can be started again");
  }
  Outcome outcome;
  for (const Write& write : group) {
    const bool is_reported =
        write.piece.is_last && !(write.piece.is_abandoned && write.piece.flaw.empty());
    // After a failure, the keys that are stored are still counted.
    if (!is_reported || (!outcome && !write.error.empty())) continue;
    if (Outcome reported = report_(write.piece, write.error); outcome)
      outcome = std::move(reported);
  }
  return outcome;
}

Outcome KeyWriter::store(std::vector<Write>& group) {
  if (Outcome selected = client_.select(group.front().piece.database); !selected) {
    if (!selected.error().starts_with("ERR")) return selected;
    for (Write& write : group) write.error = selected.error();
    return {};
  }
  if (mode_ == Mode::kDryRun) return run(group, &KeyWriter::probe);
  if (Outcome asked = ask_first(group); !asked) return asked;
  if (Outcome led = add_lead(group); !led) return led;
  if (Outcome filled = run(group, &KeyWriter::fill); !filled) return filled;
  client_.wait_up_to(seconds_to_rename(staged_bytes_));
  Outcome concluded = run(group, &KeyWriter::conclude);
  for (int tries = 1; concluded && tries < kRenamesMax; ++tries)
    concluded = run(group, &KeyWriter::rename_again);
  client_.wait_up_to(Client::kAnswerTimeoutS);
  if (group.back().piece.is_last) staged_bytes_ = 0;
  return concluded ? run(group, &KeyWriter::remove_failed) : concluded;
}

Outcome KeyWriter::ask_first(std::vector<Write>& group) {
  std::vector<Write*> asking;
  std::vector<WordViews> questions;
  for (Write& write : group) {
    if (!write.error.empty() || question_before(write.piece).empty()) continue;
    asking.push_back(&write);
    questions.push_back({question_before(write.piece), write.piece.key});
  }
  const auto answers = client_.ask_all(questions);
  if (!answers) return std::unexpected(answers.error());
  for (size_t i = 0; i < asking.size(); ++i) {
    Write& write = *asking[i];
    const redisReply& answer = *(*answers)[i];
    const std::string text(text_of(answer));
    if (answer.type == REDIS_REPLY_ERROR) {
      write.error = text;
    } else if (write.piece.is_compound() && text != "none" && text != write.piece.type) {
      write.error = "WRONGTYPE the key has the type " + text;
    } else if (answer.elements > 0) {
      Words& words = write.piece.commands.front();
      words.insert(words.begin() + 3, {"CONTEXT", std::string(text_of(*answer.element[0]))});
    }
  }
  return {};
}

Outcome KeyWriter::add_lead(std::vector<Write>& group) {
  ExpiryLead lead(client_);
  for (Write& write : group) {
    KeyPiece& piece = write.piece;
    if (!write.error.empty()) continue;
    if (Outcome led = piece.add_lead_to_fields(lead); !led) return led;
    if (piece.type == "string" && !piece.is_in_parts) {
      if (Outcome led = add_lead_to_set(piece.commands.front(), lead); !led) return led;
    } else if (piece.expires_at_ms && *piece.expires_at_ms > 0) {
      const auto at_ms = lead.added_to(*piece.expires_at_ms);
      if (!at_ms) return std::unexpected(at_ms.error());
      piece.expires_at_ms = *at_ms;
    }
  }
  return {};
}

Outcome KeyWriter::run(std::vector<Write>& group, Step step) {
  words_.clear();
  std::vector<WordViews> commands;
  std::vector<size_t> starts = {0};  // of each write's commands, and their end
  for (Write& write : group) {
    for (WordViews& command : (this->*step)(write)) commands.push_back(std::move(command));
    starts.push_back(commands.size());
  }
  const auto replies = client_.run_all(commands);
  if (!replies) return std::unexpected(replies.error());
  for (size_t i = 0; i < group.size(); ++i) {
    std::string error =
        first_error(std::span(*replies).subspan(starts[i], starts[i + 1] - starts[i]));
    const bool is_replaceable = mode_ == Mode::kDryRun && error.starts_with("WRONGTYPE");
    Write& write = group[i];
    // Trouble of the cluster while a refused key is removed must not be skipped with that key.
    const bool is_worse =
        !error.empty() && is_refusal(write.piece, write.error) && !is_refusal(write.piece, error);
    if ((write.error.empty() || is_worse) && !is_replaceable) write.error = std::move(error);
  }
  return {};
}

// A read tells whether the server takes the key's name, and knows streams.
std::vector<WordViews> KeyWriter::probe(Write& write) {
  const KeyPiece& piece = write.piece;
  if (!write.error.empty() || !piece.is_first || piece.is_code()) return {};
  return {WordViews{piece.type == "stream" ? "XLEN" : "TYPE", piece.key}};
}

std::vector<WordViews> KeyWriter::fill(Write& write) {
  const KeyPiece& piece = write.piece;
  if (!write.error.empty() || piece.is_abandoned) return {};
  if (piece.type == "none") return {WordViews{"DEL", piece.key}};
  if (!piece.is_compound()) {
    const WordViews set(piece.commands.front().begin(), piece.commands.front().end());
    if (!piece.expires_at_ms) return {set};
    return {set, WordViews{"PEXPIREAT", piece.key, keep(std::to_string(*piece.expires_at_ms))}};
  }
  const std::string_view name =
      write.is_staged ? keep(piece.staging_key()) : std::string_view(piece.key);
  std::vector<WordViews> commands = {WordViews{"MULTI"}};
  if (piece.replaces && piece.is_first) commands.push_back({"DEL", name});
  for (WordViews& command : piece.commands_on(name)) commands.push_back(std::move(command));
  if (piece.expires_at_ms && !write.is_staged) {
    commands.push_back({"PEXPIREAT", name, keep(std::to_string(*piece.expires_at_ms))});
  }
  commands.push_back({"EXEC"});
  return commands;
}

std::vector<WordViews> KeyWriter::conclude(Write& write) {
  KeyPiece& piece = write.piece;
  // Daemons that wrote a causal key at once may have taken it beyond the limits of one write.
  if (piece.type == "causal" && write.error.starts_with("TOOBIG") && beyond_limits(piece).empty()) {
    write.error.clear();
    piece.commands.front().emplace_back("OVERSIZE");
    return fill(write);
  }
  if (!write.is_staged || !piece.is_last || piece.is_abandoned || !write.error.empty()) return {};
  write.is_renamed = true;
  const WordViews rename = {"RENAME", keep(piece.staging_key()), piece.key};
  if (!piece.expires_at_ms) return {rename};
  const WordViews expire = {"PEXPIREAT", piece.key, keep(std::to_string(*piece.expires_at_ms))};
  return {WordViews{"MULTI"}, rename, expire, WordViews{"EXEC"}};
}

// A daemon copies a large key for minutes, and loses its lock if it is held up for a second.
std::vector<WordViews> KeyWriter::rename_again(Write& write) {
  if (write.is_renamed && write.piece.may_vanish && write.error.starts_with("ERR no such key")) {
    write.error.clear();  // its last field has expired
    return {WordViews{"DEL", write.piece.key}};
  }
  if (!write.is_renamed || !write.error.starts_with("UNAVAILABLE")) return {};
  write.error.clear();
  return conclude(write);
}

std::vector<WordViews> KeyWriter::remove_failed(Write& write) {
  const KeyPiece& piece = write.piece;
  if (!piece.is_last || piece.is_code() || (!piece.is_abandoned && write.error.empty())) return {};
  std::vector<WordViews> commands;
  if (write.is_staged) commands.push_back({"DEL", keep(piece.staging_key())});
  if (mode_ == Mode::kMirror && !write.error.empty() && is_refusal(piece, write.error))
    commands.push_back({"DEL", piece.key});
  return commands;
}

}  // namespace torc::ctl
