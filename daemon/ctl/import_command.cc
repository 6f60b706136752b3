#include <algorithm>
#include <cstdio>
#include <deque>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "daemon/ctl/cluster_status.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/counted.h"
#include "daemon/ctl/dump_commands.h"
#include "daemon/ctl/dump_reader.h"
#include "daemon/ctl/files.h"
#include "daemon/input/number.h"
#include "daemon/input/text.h"
#include "storage/collection.h"

namespace torc::ctl {
namespace {

constexpr size_t kImportedAtOnce = 256;
constexpr size_t kImportedBytesAtOnce = 1 << 20;
// At a longer command a daemon closes the connection, and so gives no answer that can be skipped.
constexpr size_t kDaemonCommandBytesMax = 64 << 20;

// Whether the error is about this command, and not about the state of the cluster.
bool is_refusal(std::string_view error) {
  const std::string_view code = error.substr(0, error.find(' '));
  return code == "TOOBIG" || code == "WRONGTYPE" || code == "NOPERM" ||
         error.starts_with("EXECABORT Transaction discarded:") ||  // beyond a limit of a daemon
         (code == "ERR" && !error.starts_with("ERR storage failed"));
}

bool is_script(const InputCommand& command) {
  return is_named(command, "script") && command.words.size() == 3 &&
         input::lower_case(command.words[1]) == "load";
}

bool is_causal(const InputCommand& command) {
  return is_named(command, "torc.setv") && command.words.size() >= 3;
}

// `line 7, key "k"`
std::string place_of(const InputCommand& command) {
  if (is_script(command)) return "line " + std::to_string(command.line) + ", a script";
  const bool has_key = command.words.size() > 1 && !is_named(command, "auth");
  return "line " + std::to_string(command.line) +
         (has_key ? ", key " + quoted_word(command.words[1]) : "");
}

// Adds the cluster's lead to the time behind PXAT.
Outcome add_lead(std::vector<std::string>& words, ExpiryLead& lead) {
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

// Unlike for is_redis(), a denied INFO is no proof: a daemon denies it to users who may only write.
bool is_surely_redis(Client& client) {
  const auto info = client.ask({"INFO", "server"});
  return info && !text_of(**info).contains("torc_version:");
}

size_t bytes_of(const DumpEntry& entry) {
  size_t bytes = 0;
  for (const std::string& word : entry.command.words) bytes += word.size();
  if (!entry.collection) return bytes;
  for (const std::string& element : entry.collection->elements) bytes += element.size();
  return bytes;
}

// The command that is asked about its key before it is sent; empty if none is.
std::string_view question_before(const DumpEntry& entry) {
  if (!entry.command.flaw.empty()) return {};
  // With the context, the values replace those that are there, as with SET.
  if (is_causal(entry.command)) return "TORC.GETV";
  // Without a DEL, its PEXPIREAT would also end a key of another type, which refuses the elements.
  const auto& collection = entry.collection;
  return collection && !collection->replaces && collection->expires_at_ms ? "TYPE" : "";
}

// The first error among the answers for one key, or inside that of EXEC. Empty if there is none.
std::string first_error(std::span<const Reply> replies) {
  for (const Reply& reply : replies) {
    if (reply->type == REDIS_REPLY_ERROR) return std::string(text_of(*reply));
    for (size_t i = 0; reply->type == REDIS_REPLY_ARRAY && i < reply->elements; ++i) {
      const redisReply& part = *reply->element[i];
      if (part.type == REDIS_REPLY_ERROR) return std::string(text_of(part));
    }
  }
  return {};
}

// The commands for a group of keys. They are views of the entries, and of `times`.
struct ImportPipeline {
  std::vector<std::vector<std::string_view>> commands{};
  std::deque<std::string> times{};

  Outcome add(DumpEntry& entry, ExpiryLead& lead) {
    std::vector<std::string>& words = entry.command.words;
    if (entry.collection) return add_collection(words[1], *entry.collection, lead);
    if (is_named(entry.command, "set")) {
      if (Outcome led = add_lead(words, lead); !led) return led;
    }
    commands.emplace_back(words.begin(), words.end());
    return {};
  }

  Outcome add_collection(std::string_view key, const InputCollection& collection,
                         ExpiryLead& lead) {
    commands.push_back({"MULTI"});
    if (collection.replaces) commands.push_back({"DEL", key});
    for (auto& command : add_commands(key, *collection.type, collection.elements)) {
      commands.push_back(std::move(command));
    }
    if (const auto given_ms = collection.expires_at_ms) {
      const auto at_ms = *given_ms <= 0 ? *given_ms : lead.added_to(*given_ms);
      if (!at_ms) return std::unexpected(at_ms.error());
      commands.push_back({"PEXPIREAT", key, times.emplace_back(std::to_string(*at_ms))});
    }
    commands.push_back({"EXEC"});
    return {};
  }
};

// Sends keys in groups, and deals with refusals in the order of their lines.
class Importer {
 public:
  Importer(Client& client, bool skips_refused) : client_(client), skips_refused_(skips_refused) {}

  Outcome read(DumpReader& reader) {
    while (true) {
      auto entry = reader.next();
      if (!entry || !*entry) {
        if (Outcome sent = send(); !sent || entry) return sent;
        return std::unexpected(entry.error());
      }
      if (Outcome added = add(**std::move(entry)); !added) return added;
    }
  }

  size_t imported() const { return imported_; }
  size_t scripts() const { return scripts_; }
  size_t skipped() const { return skipped_; }

 private:
  Outcome add(DumpEntry entry) {
    InputCommand& command = entry.command;
    if (is_named(command, "select") && command.words.size() == 2 && command.flaw.empty()) {
      database_ = command.words[1];
      return {};
    }
    const size_t bytes = bytes_of(entry);
    if (command.flaw.empty()) command.flaw = flaw_of(entry, bytes);
    // Questions are asked before their group is sent.
    if (!question_before(entry).empty() && is_waiting(command.words[1])) {
      if (Outcome sent = send(); !sent) return sent;
    }
    const bool is_last = !command.flaw.empty() && !skips_refused_;
    waiting_.push_back(std::move(entry));
    bytes_ += bytes;
    const bool is_full = waiting_.size() >= kImportedAtOnce || bytes_ >= kImportedBytesAtOnce;
    return is_last || is_full ? send() : Outcome();
  }

  bool is_waiting(std::string_view key) const {
    return std::ranges::any_of(waiting_, [key](const DumpEntry& entry) {
      return entry.command.words.size() > 1 && entry.command.words[1] == key;
    });
  }

  // Why it is not sent; empty if it is.
  std::string flaw_of(const DumpEntry& entry, size_t bytes) {
    // Others, such as MULTI, can answer OK for what is never stored.
    if (!entry.collection && !is_named(entry.command, "set") && !is_causal(entry.command) &&
        !is_script(entry.command)) {
      return "only SET and the other commands of a dump are taken, not " +
             quoted_word(entry.command.words.front());
    }
    if (database_ != "0") {
      return "it follows SELECT " + quoted_word(database_) + ", and only database 0 is taken";
    }
    // A daemon would refuse it only after the DEL.
    const size_t stored = entry.collection ? entry.collection->stored_bytes() : 0;
    if (stored > storage::kCollectionBytesMax && !is_surely_redis(client_)) {
      return "TOOBIG the collection has " + std::to_string(stored) + " bytes, and the limit is " +
             std::to_string(storage::kCollectionBytesMax);
    }
    if (bytes > kDaemonCommandBytesMax && !is_redis(client_).value_or(true)) {
      return "TOOBIG the command has " + std::to_string(bytes) + " bytes";
    }
    return {};
  }

  Outcome send() {
    std::vector<DumpEntry> group = std::exchange(waiting_, {});
    bytes_ = 0;
    const auto errors = run(group);
    if (!errors) {
      return std::unexpected(errors.error() + "; from line " +
                             std::to_string(group.front().command.line) +
                             " on, keys may be missing, and the import can be started again");
    }
    Outcome outcome;
    for (size_t i = 0; i < group.size(); ++i) {
      const InputCommand& command = group[i].command;
      const std::string& error = (*errors)[i];
      if (error.empty()) {
        ++(is_script(command) ? scripts_ : imported_);
      } else if (outcome) {
        outcome = refuse(command, error, !command.flaw.empty() || is_refusal(error));
      }
    }
    return outcome;
  }

  // For each entry its flaw or the error of the server; empty if it is stored.
  std::expected<std::vector<std::string>, std::string> run(std::vector<DumpEntry>& group) {
    auto errors = errors_before_sending(group);
    if (!errors) return errors;
    ExpiryLead lead(client_);
    ImportPipeline pipeline;
    std::vector<size_t> starts = {0};  // of each entry's commands, and their end
    for (size_t i = 0; i < group.size(); ++i) {
      const Outcome added = (*errors)[i].empty() ? pipeline.add(group[i], lead) : Outcome();
      if (!added) return std::unexpected(added.error());
      starts.push_back(pipeline.commands.size());
    }
    const auto replies = client_.run_all(pipeline.commands);
    if (!replies) return std::unexpected(replies.error());
    for (size_t i = 0; i < group.size(); ++i) {
      if (!(*errors)[i].empty()) continue;
      (*errors)[i] = first_error(std::span(*replies).subspan(starts[i], starts[i + 1] - starts[i]));
      // Daemons that wrote a causal key at once may have taken it beyond the limits of one write.
      if (is_causal(group[i].command) && (*errors)[i].starts_with("TOOBIG")) {
        std::vector<std::string_view>& words = pipeline.commands[starts[i]];
        words.emplace_back("OVERSIZE");
        const auto written = client_.run_all({words});
        if (!written) return std::unexpected(written.error());
        (*errors)[i] = first_error(*written);
      }
    }
    return errors;
  }

  std::expected<std::vector<std::string>, std::string> errors_before_sending(
      std::vector<DumpEntry>& group) {
    std::vector<std::vector<std::string_view>> questions;
    for (const DumpEntry& entry : group) {
      const std::string_view question = question_before(entry);
      if (!question.empty()) questions.push_back({question, entry.command.words[1]});
    }
    const auto answers = client_.ask_all(questions);
    if (!answers) return std::unexpected(answers.error());
    std::vector<std::string> errors;
    auto next = answers->begin();
    for (DumpEntry& entry : group) {
      errors.push_back(entry.command.flaw);
      if (question_before(entry).empty()) continue;
      const redisReply& answer = **next++;
      const std::string text(text_of(answer));
      if (answer.type == REDIS_REPLY_ERROR) {
        errors.back() = text;
      } else if (entry.collection && text != "none" && text != entry.collection->type->name) {
        errors.back() = "WRONGTYPE the key has the type " + text;
      } else if (answer.elements > 0) {
        std::vector<std::string>& words = entry.command.words;
        words.insert(words.begin() + 3, {"CONTEXT", std::string(text_of(*answer.element[0]))});
      }
    }
    return errors;
  }

  Outcome refuse(const InputCommand& command, const std::string& why, bool may_be_skipped) {
    const std::string words = place_of(command) + ": " + why;
    if (!may_be_skipped) return std::unexpected(words + "; the import can be started again");
    if (!skips_refused_)
      return std::unexpected(words + "; --skip-refused goes on after such lines");
    print("skipped " + words + "\n", stderr);
    ++skipped_;
    return {};
  }

  Client& client_;
  const bool skips_refused_;
  std::vector<DumpEntry> waiting_;
  size_t bytes_ = 0;            // of those that wait
  std::string database_ = "0";  // by the last SELECT of the input
  size_t imported_ = 0;
  size_t scripts_ = 0;
  size_t skipped_ = 0;
};

}  // namespace

Outcome import_keys(Client& client, const ImportOptions& options) {
  const auto file = open_input(options.file);
  if (!file) return std::unexpected(file.error());
  const std::string name = options.file == "-" ? "standard input" : options.file;
  DumpReader reader(file->get());
  Importer importer(client, options.skips_refused);
  const Outcome read = importer.read(reader);
  const bool has_imported = importer.imported() + importer.scripts() > 0;
  if (read || has_imported) {
    print("imported " + std::to_string(importer.imported()) + " keys" +
              (importer.scripts() > 0 ? " and " + counted(importer.scripts(), "script") : "") +
              "\n",
          stderr);
  }
  if (importer.skipped() > 0)
    print("skipped " + counted(importer.skipped(), "command") + "\n", stderr);
  if (!read) return std::unexpected(name + ": " + read.error());
  if (!has_imported && importer.skipped() > 0) {
    return std::unexpected(name + ": every command was refused");
  }
  return {};
}

}  // namespace torc::ctl
