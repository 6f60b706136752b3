#include "daemon/ctl/transfer/group_writer.h"

#include <algorithm>
#include <deque>
#include <map>
#include <thread>
#include <utility>
#include <vector>

#include "daemon/ctl/cluster_status.h"

namespace torc::ctl {
namespace {

// A value that must not replace a client's counts as written so long before its group was begun. So
// a client's write that came in between wins, even if the clocks of the daemons differ.
constexpr long long kHeadStartMs = 10'000;
// The rename of a key of several pieces leaves this in the staging key. After an unknown outcome,
// that key so tells whether it is renamed, still staged, or lost. A staged string is longer.
constexpr std::string_view kReceipt = "renamed";
// A receipt outlasts the tries of a rename, and ends by itself if it could not be deleted.
constexpr std::string_view kReceiptSeconds = "3600";

Verdict verdict_of(const redisReply& error) {
  const std::string why(text_of(error));
  const std::string code = why.substr(0, why.find(' '));
  const bool is_about_key =
      code == "TOOBIG" || code == "WRONGTYPE" || code == "NOPERM" || code == "NOGROUP" ||
      code == "BUSYGROUP" ||
      why.starts_with("EXECABORT Transaction discarded:") ||  // beyond a limit of a daemon
      (code == "ERR" && !why.starts_with("ERR storage failed"));
  if (is_about_key) return {Fate::kRefused, why};
  return {is_transient(error) ? Fate::kInterrupted : Fate::kFailed, why};
}

// Writes pieces into the database of its client. A try has the steps of try_once(), and each step
// is one pipeline for all pieces that need it. Most pieces need only fill().
class GroupWriter {
 public:
  GroupWriter(Client& client, const CopyRule& rule, size_t staged_bytes)
      : client_(client),
        rule_(rule),
        keeps_(rule.conflict == Conflict::kKeep),
        staged_bytes_(staged_bytes) {}

  Outcome write(const std::vector<PieceWrite*>& writes) {
    std::vector<Row> rows;
    rows.reserve(writes.size());
    Rows open;
    ExpiryLead lead(client_);
    for (PieceWrite* const write : writes) {
      const bool has_receipt = rule_.retries && write->is_staged && !write->piece.is_first;
      Row& row = rows.emplace_back(write->piece, write->verdict, write->is_staged, has_receipt);
      if (!row.is_going()) continue;
      open.push_back(&row);
      if (Outcome led = rule_.is_dry_run ? Outcome() : row.piece.add_lead(lead); !led) return led;
    }
    if (rule_.is_dry_run) return run(open, &GroupWriter::probe, &GroupWriter::take_probe);
    for (int tries = 1; !open.empty(); ++tries) {
      if (Outcome tried = try_once(open); !tried) return tried;
      if (tries == kTriesMax) break;
      std::erase_if(open, [this](Row* row) { return !reopen(*row); });
      if (!open.empty()) std::this_thread::sleep_for(delay_);
      delay_ = {};
    }
    Rows all;
    for (Row& row : rows) all.push_back(&row);
    return run(all, &GroupWriter::clean_up, &GroupWriter::take_cleaned);
  }

 private:
  struct Row {
    KeyPiece& piece;
    Verdict& verdict;
    const bool is_staged;
    // A key of several pieces is not at hand to be written again if its rename is in doubt.
    const bool has_receipt;
    std::string context{};       // of the causal key that it replaces
    bool is_oversize = false;    // A causal key may go beyond the limits of one write.
    bool deletes_first = false;  // A key of the other kind, causal or not, is in its way.
    bool has_made_way = false;
    bool is_sent = false;    // An earlier try may have stored it.
    bool is_filled = false;  // Only its rename or its expiry is still to come.
    bool is_renamed = false;
    bool has_vanished = false;  // The last field of its staging key has expired.

    bool is_going() const { return verdict.fate == Fate::kStored; }
    bool needs_rename() const {
      return is_staged && piece.is_last && !piece.is_abandoned && !is_renamed && !has_vanished;
    }
    bool needs_receipt() const { return needs_rename() && has_receipt; }
  };
  using Rows = std::vector<Row*>;
  using Commands = std::vector<WordViews>;
  using Replies = std::span<const Reply>;
  // Adds the commands of one row, as views of the row or of `words_`.
  using Step = void (GroupWriter::*)(Row&, Commands&);
  // Gets the answers to these commands, if there were any.
  using Taker = void (GroupWriter::*)(Row&, Replies);
  using Send = decltype(&Client::run_all);

  Outcome try_once(const Rows& rows) {
    if (Outcome timed = note_time(rows); !timed) return timed;
    Outcome done = run(rows, &GroupWriter::make_way, &GroupWriter::take_way);
    if (done) done = run(rows, &GroupWriter::ask, &GroupWriter::take_answer, &Client::ask_all);
    if (done) done = run(rows, &GroupWriter::fill, &GroupWriter::take_filled);
    if (done) done = run(rows, &GroupWriter::inspect, &GroupWriter::take_inspected);
    if (!done) return done;
    // WATCH holds only on this connection.
    const Send send = rows.back()->needs_receipt() ? &Client::run_here : &Client::run_all;
    client_.wait_up_to(seconds_to_rename(staged_bytes_));
    done = run(rows, &GroupWriter::conclude, &GroupWriter::take_concluded, send);
    client_.wait_up_to(Client::kAnswerTimeoutS);
    return done;
  }

  Outcome note_time(const Rows& rows) {
    const auto is_timed = [](const Row* row) { return row->piece.gone_at_ms.has_value(); };
    if (!keeps_ && std::ranges::none_of(rows, is_timed)) return {};
    const auto now_ms = fetch_time_ms(client_);
    if (!now_ms) return std::unexpected(now_ms.error());
    if (written_at_.empty()) written_at_ = std::to_string(*now_ms - kHeadStartMs);
    for (Row* const row : rows) {
      if (is_timed(row) && *row->piece.gone_at_ms <= *now_ms) row->verdict = {Fate::kExpired};
    }
    return {};
  }

  // Returns whether another try can go better, and prepares it.
  bool reopen(Row& row) {
    const bool is_other_kind = row.verdict.why.starts_with("WRONGTYPE");
    const bool is_whole = row.piece.is_first && row.piece.is_last;
    const bool is_undone = row.is_staged && row.verdict.why.starts_with("UNAVAILABLE");
    if (is_other_kind && rule_.conflict != Conflict::kReplace) {
      if (keeps_ || row.has_made_way) {
        row.verdict = {Fate::kKept};
        return false;
      }
      row.deletes_first = true;
    } else if (row.piece.type == "causal" && row.verdict.why.starts_with("TOOBIG")) {
      // Daemons that wrote the key at once may have taken it beyond the limits of one write.
      if (std::exchange(row.is_oversize, true)) return false;
    } else if (row.verdict.fate == Fate::kInterrupted && (rule_.retries || is_undone)) {
      if (row.is_staged && is_whole) row.is_filled = false;
      // A second RPUSH would add its elements again.
      if (!row.piece.is_first && !row.is_filled) return false;
      delay_ = std::max(delay_, kRetryDelay);
    } else {
      return false;
    }
    row.verdict.fate = Fate::kStored;
    row.verdict.why.clear();
    return true;
  }

  Outcome run(const Rows& rows, Step step, Taker take, Send send = &Client::run_all) {
    words_.clear();
    Commands commands;
    std::vector<std::pair<Row*, size_t>> counts;  // of the commands of each row that has any
    for (Row* const row : rows) {
      const size_t before = commands.size();
      if (row->is_going() || step == &GroupWriter::clean_up) (this->*step)(*row, commands);
      if (commands.size() > before) counts.emplace_back(row, commands.size() - before);
    }
    const auto replies = (client_.*send)(commands);
    if (!replies) {
      if (!rule_.retries || !client_.reconnect()) return std::unexpected(replies.error());
      for (const auto& [row, count] : counts) fail(*row, {Fate::kInterrupted, replies.error()});
      delay_ = kWriteTimeMax;
      return {};
    }
    for (size_t at = 0; const auto& [row, count] : counts) {
      (this->*take)(*row, std::span(*replies).subspan(at, count));
      at += count;
    }
    return {};
  }

  static void fail(Row& row, Verdict verdict) {
    verdict.has_replaced = row.verdict.has_replaced;
    row.verdict = std::move(verdict);
  }

  // NOLINTBEGIN(readability-convert-member-functions-to-static): run() takes members.

  void take_error(Row& row, Replies replies) {
    if (const redisReply* const error = first_error(replies)) fail(row, verdict_of(*error));
  }

  // A read tells whether the server takes the key's name, and knows streams.
  void probe(Row& row, Commands& commands) {
    if (!row.piece.is_first || row.piece.is_code()) return;
    commands.push_back({row.piece.type == "stream" ? "XLEN" : "TYPE", row.piece.key});
  }

  void take_probe(Row& row, Replies replies) {
    if (!text_of(*replies.front()).starts_with("WRONGTYPE")) take_error(row, replies);
  }

  void make_way(Row& row, Commands& commands) {
    if (row.deletes_first && !row.has_made_way) commands.push_back({"DEL", row.piece.key});
  }

  void take_way(Row& row, Replies replies) {
    take_error(row, replies);
    row.has_made_way = row.is_going();
  }

  void ask(Row& row, Commands& commands) {
    const KeyPiece& piece = row.piece;
    // TORC.SET with NX tells by itself what is in its way.
    const bool is_curious =
        (keeps_ && !piece.is_encoded) || (rule_.counts_replaced && !row.is_sent);
    if (piece.type == "causal") {
      commands.push_back({"TORC.GETV", piece.key});
    } else if (piece.depends_on_target() || (is_curious && piece.is_first && !piece.is_code())) {
      commands.push_back({"TYPE", piece.key});
    }
  }

  void take_answer(Row& row, Replies replies) {
    const redisReply& answer = *replies.front();
    const std::string type(text_of(answer));
    const bool is_causal = row.piece.type == "causal";
    const bool is_there =
        is_causal ? answer.elements > 1 || type.starts_with("WRONGTYPE") : type != "none";
    if (!row.is_sent) row.verdict.has_replaced |= is_there;
    take_error(row, replies);
    if (!row.is_going()) return;
    if (keeps_ && is_there) {
      // Values whose outcome was unknown must not be written twice.
      row.is_filled = is_causal && row.is_sent;
      if (!row.is_filled) row.verdict = {Fate::kKept};
    } else if (!row.piece.replaces && is_there && type != row.piece.type) {
      row.verdict = {Fate::kRefused, "WRONGTYPE the key has the type " + type};
    } else if (!keeps_ && answer.elements > 0) {
      row.context = text_of(*answer.element[0]);
    }
  }

  void fill(Row& row, Commands& commands) {
    const KeyPiece& piece = row.piece;
    if (row.is_filled || piece.is_abandoned) return;
    row.is_sent = true;
    if (piece.type == "none") return commands.push_back({"DEL", piece.key});
    if (!piece.is_compound()) return commands.push_back(single_command_of(row));
    const std::string_view name =
        row.is_staged ? keep(piece.staging_key()) : std::string_view(piece.key);
    // No client sees a staging key, but a transaction lets many small ones share their writes.
    const bool is_transaction = !row.is_staged || (piece.is_first && piece.is_last);
    if (is_transaction) commands.push_back({"MULTI"});
    if (piece.replaces && piece.is_first) commands.push_back({"DEL", name});
    commands.append_range(piece.commands_on(name));
    if (!row.is_staged) expire(piece, name, commands);
    if (is_transaction) commands.push_back({"EXEC"});
  }

  WordViews single_command_of(const Row& row) const {
    const Words& words = row.piece.commands.front();
    constexpr size_t kAddedWordsMax = 3;
    WordViews command;
    command.reserve(words.size() + kAddedWordsMax);
    command.append_range(words);
    if (!row.context.empty()) command.insert(command.begin() + 3, {"CONTEXT", row.context});
    if (row.is_oversize) command.emplace_back("OVERSIZE");
    if (keeps_ && row.piece.is_encoded) command.insert(command.end(), {"AT", written_at_, "NX"});
    if (keeps_ && row.piece.is_code()) std::erase(command, "REPLACE");
    return command;
  }

  void take_filled(Row& row, Replies replies) {
    const std::string_view words = text_of(*replies.front());
    if (keeps_ && (words == "EXISTS" || words.starts_with("ERR Library '"))) {
      row.verdict = {Fate::kKept};
    } else if (keeps_ && words == "DELETED") {
      row.verdict = {Fate::kDeleted};
    } else {
      take_error(row, replies);
    }
    row.is_filled = row.is_going();
  }

  // WATCH keeps the answer true until EXEC, also if an earlier try is still running.
  void inspect(Row& row, Commands& commands) {
    if (!row.needs_receipt()) return;
    const std::string_view name = keep(row.piece.staging_key());
    commands.push_back({"WATCH", name});
    commands.push_back({"GETRANGE", name, "0", keep(std::to_string(kReceipt.size()))});
  }

  void take_inspected(Row& row, Replies replies) {
    const std::string_view start = text_of(*replies.back());
    const bool is_collection = start.starts_with("WRONGTYPE");
    take_error(row, is_collection ? replies.first(1) : replies);
    row.is_renamed = start == kReceipt;
    if (start.empty()) lose_staging_key(row);
  }

  // A daemon copies a large key for minutes, and loses its lock if it is held up for a second.
  void conclude(Row& row, Commands& commands) {
    const KeyPiece& piece = row.piece;
    if (piece.type == "causal") return expire(piece, piece.key, commands);
    if (!row.needs_rename()) return;
    const std::string_view name = keep(piece.staging_key());
    const bool is_transaction = keeps_ || piece.expires_at_ms || row.needs_receipt();
    if (is_transaction) commands.push_back({"MULTI"});
    if (keeps_) expire(piece, name, commands);
    commands.push_back({keeps_ ? "RENAMENX" : "RENAME", name, piece.key});
    if (!keeps_) expire(piece, piece.key, commands);
    if (row.needs_receipt())
      commands.push_back({"SET", name, kReceipt, "NX", "EX", kReceiptSeconds});
    if (is_transaction) commands.push_back({"EXEC"});
  }

  void take_concluded(Row& row, Replies replies) {
    take_error(row, replies);
    if (!row.is_staged) return;
    const auto is_no = [](const redisReply* part) {
      return part->type == REDIS_REPLY_INTEGER && part->integer == 0;
    };
    if (row.verdict.why.starts_with("ERR no such key")) {
      lose_staging_key(row);
    } else if (replies.back()->type == REDIS_REPLY_NIL) {
      fail(row, {Fate::kInterrupted, "its staging key has changed"});
    } else if (keeps_ && row.is_going() && std::ranges::any_of(parts_of(*replies.back()), is_no)) {
      row.verdict = {Fate::kKept};
    }
    row.is_renamed = row.is_going() && !row.has_vanished;
  }

  // For a key that tells when it is gone, the next try finds out whether it has expired.
  static void lose_staging_key(Row& row) {
    row.is_filled = false;
    row.has_vanished = row.piece.may_vanish && !row.piece.gone_at_ms;
    fail(row,
         row.has_vanished ? Verdict() : Verdict{Fate::kInterrupted, "its staging key was deleted"});
  }

  void clean_up(Row& row, Commands& commands) {
    const KeyPiece& piece = row.piece;
    if (!piece.is_last || piece.is_code()) return;
    if (row.has_receipt) commands.push_back({"UNWATCH"});
    if (row.has_receipt || (row.is_staged && !row.is_renamed))
      commands.push_back({"DEL", keep(piece.staging_key())});
    if (row.has_vanished || (rule_.deletes_refused && row.verdict.fate == Fate::kRefused))
      commands.push_back({"DEL", piece.key});
  }

  // Trouble of the target while a refused key is removed must not be skipped with that key.
  void take_cleaned(Row& row, Replies replies) {
    const redisReply* const error = first_error(replies);
    if (error == nullptr || row.verdict.fate > Fate::kRefused) return;
    if (verdict_of(*error).fate != Fate::kRefused) take_error(row, replies);
  }

  // NOLINTEND(readability-convert-member-functions-to-static)

  void expire(const KeyPiece& piece, std::string_view name, Commands& commands) {
    if (piece.expires_at_ms)
      commands.push_back({"PEXPIREAT", name, keep(std::to_string(*piece.expires_at_ms))});
  }

  std::string_view keep(std::string word) { return words_.emplace_back(std::move(word)); }

  Client& client_;
  const CopyRule& rule_;
  const bool keeps_;
  const size_t staged_bytes_;
  std::string written_at_;        // It is the same in each try, so that a repetition gets OK again.
  std::chrono::seconds delay_{};  // before the next try
  std::deque<std::string> words_;
};

}  // namespace

Outcome write_group(Client& client, const CopyRule& rule, std::span<PieceWrite> group,
                    size_t staged_bytes) {
  std::map<uint32_t, std::vector<PieceWrite*>> by_database;
  for (PieceWrite& write : group) by_database[write.piece.database].push_back(&write);
  for (const auto& [database, writes] : by_database) {
    Outcome done = client.select(database);
    if (!done && done.error().starts_with("ERR")) {
      for (PieceWrite* const write : writes) write->verdict = {Fate::kRefused, done.error()};
      continue;
    }
    if (done) done = GroupWriter(client, rule, staged_bytes).write(writes);
    if (!done) return done;
  }
  return {};
}

}  // namespace torc::ctl
