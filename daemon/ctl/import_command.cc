#include <charconv>
#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include "daemon/ctl/cluster_status.h"
#include "daemon/ctl/command_reader.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/counted.h"
#include "daemon/ctl/files.h"
#include "daemon/input/text.h"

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
         (code == "ERR" && !error.starts_with("ERR storage failed"));
}

bool is_named(const InputCommand& command, std::string_view name) {
  return !command.words.empty() && input::lower_case(command.words.front()) == name;
}

// `line 7, key "k"`
std::string place_of(const InputCommand& command) {
  const bool has_key = command.words.size() > 1 && !is_named(command, "auth");
  return "line " + std::to_string(command.line) +
         (has_key ? ", key " + quoted_word(command.words[1]) : "");
}

// Adds the cluster's lead to the time behind PXAT.
Outcome add_lead(std::vector<std::string>& words, ExpiryLead& lead) {
  for (size_t i = 4; i < words.size(); ++i) {
    if (input::lower_case(words[i - 1]) != "pxat") continue;
    long long given_ms = 0;
    const char* const end = words[i].data() + words[i].size();
    if (std::from_chars(words[i].data(), end, given_ms).ptr != end || given_ms <= 0) continue;
    const auto at_ms = lead.added_to(given_ms);
    if (!at_ms) return std::unexpected(at_ms.error());
    words[i] = std::to_string(*at_ms);
  }
  return {};
}

// Sends commands in groups, and deals with refusals in the order of their lines.
class Importer {
 public:
  Importer(Client& client, bool skips_refused) : client_(client), skips_refused_(skips_refused) {}

  Outcome read(CommandReader& reader) {
    while (true) {
      auto command = reader.next();
      if (!command || !*command) {
        if (Outcome sent = send(); !sent || command) return sent;
        return std::unexpected(command.error());
      }
      if (Outcome added = add(**std::move(command)); !added) return added;
    }
  }

  size_t imported() const { return imported_; }
  size_t skipped() const { return skipped_; }

 private:
  Outcome add(InputCommand command) {
    if (is_named(command, "select") && command.words.size() == 2 && command.flaw.empty()) {
      database_ = command.words[1];
      return {};
    }
    size_t bytes = 0;
    for (const std::string& word : command.words) bytes += word.size();
    if (command.flaw.empty()) command.flaw = flaw_of(command, bytes);
    const bool is_last = !command.flaw.empty() && !skips_refused_;
    waiting_.push_back(std::move(command));
    bytes_ += bytes;
    const bool is_full = waiting_.size() >= kImportedAtOnce || bytes_ >= kImportedBytesAtOnce;
    return is_last || is_full ? send() : Outcome();
  }

  // Why it is not sent; empty if it is.
  std::string flaw_of(const InputCommand& command, size_t bytes) {
    // Others, such as MULTI, can answer OK for what is never stored.
    if (!is_named(command, "set")) {
      return "only SET is taken, not " + quoted_word(command.words.front());
    }
    if (database_ != "0") {
      return "it follows SELECT " + quoted_word(database_) + ", and only database 0 is taken";
    }
    if (bytes > kDaemonCommandBytesMax && !is_redis(client_).value_or(true)) {
      return "TOOBIG the command has " + std::to_string(bytes) + " bytes";
    }
    return {};
  }

  Outcome send() {
    std::vector<InputCommand> group = std::exchange(waiting_, {});
    bytes_ = 0;
    const auto replies = run(group);
    if (!replies) {
      return std::unexpected(replies.error() + "; from line " + std::to_string(group.front().line) +
                             " on, keys may be missing, and the import can be started again");
    }
    Outcome outcome;
    auto reply = replies->begin();
    for (const InputCommand& command : group) {
      const redisReply* answer = command.flaw.empty() ? (reply++)->get() : nullptr;
      if (answer != nullptr && answer->type != REDIS_REPLY_ERROR) {
        ++imported_;
      } else if (outcome) {
        outcome = answer == nullptr ? refuse(command, command.flaw, true)
                                    : refuse(command, std::string(text_of(*answer)),
                                             is_refusal(text_of(*answer)));
      }
    }
    return outcome;
  }

  // The answers to those without a flaw.
  std::expected<std::vector<Reply>, std::string> run(std::vector<InputCommand>& group) {
    ExpiryLead lead(client_);
    std::vector<std::vector<std::string_view>> commands;
    for (InputCommand& command : group) {
      if (!command.flaw.empty()) continue;
      if (Outcome led = add_lead(command.words, lead); !led) return std::unexpected(led.error());
      commands.emplace_back(command.words.begin(), command.words.end());
    }
    return client_.run_all(commands);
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
  std::vector<InputCommand> waiting_;
  size_t bytes_ = 0;            // of those that wait
  std::string database_ = "0";  // by the last SELECT of the input
  size_t imported_ = 0;
  size_t skipped_ = 0;
};

}  // namespace

Outcome import_keys(Client& client, const ImportOptions& options) {
  const auto file = open_input(options.file);
  if (!file) return std::unexpected(file.error());
  const std::string name = options.file == "-" ? "standard input" : options.file;
  CommandReader reader(file->get());
  Importer importer(client, options.skips_refused);
  const Outcome read = importer.read(reader);
  if (read || importer.imported() > 0) {
    print("imported " + std::to_string(importer.imported()) + " keys\n", stderr);
  }
  if (importer.skipped() > 0)
    print("skipped " + counted(importer.skipped(), "command") + "\n", stderr);
  if (!read) return std::unexpected(name + ": " + read.error());
  if (importer.imported() == 0 && importer.skipped() > 0) {
    return std::unexpected(name + ": every command was refused");
  }
  return {};
}

}  // namespace torc::ctl
