#include "daemon/ctl/transfer/dump_reader.h"

#include <cctype>
#include <cerrno>
#include <cmath>
#include <cstdlib>
#include <utility>

#include "daemon/ctl/command_reader.h"
#include "daemon/input/number.h"
#include "daemon/input/text.h"
#include "storage/types/paged_string.h"

namespace torc::ctl {
namespace {

// `name` is in lower case.
bool is_named(const InputCommand& command, std::string_view name) {
  return !command.words.empty() && input::lower_case(command.words.front()) == name;
}

// Empty if the command adds to no compound key, or is null.
std::string_view type_added_by(const InputCommand* command) {
  if (command == nullptr || command->words.size() < 2 ||
      command->words.size() <= key_position(command->words)) {
    return {};
  }
  const std::string name = input::lower_case(command->words.front());
  if (name == "xadd" || name == "xtrim" || name == "xsetid" || name == "xgroup" || name == "xclaim")
    return "stream";
  if (name == "hsetex") return "hash";
  if (name == "setrange") return "string";
  for (const CollectionType& type : kCollectionTypes) {
    if (name == input::lower_case(type.add_command)) return type.name;
  }
  return {};
}

bool adds_to(const InputCommand* command, std::string_view key) {
  return !type_added_by(command).empty() && command->words[key_position(command->words)] == key;
}

bool is_on_key(const InputCommand* command, std::string_view name, std::string_view key) {
  return command != nullptr && command->words.size() > 1 && command->words[1] == key &&
         is_named(*command, name);
}

// By the rules of Redis.
bool is_score(const std::string& word) {
  if (word.empty() || std::isspace(static_cast<unsigned char>(word.front())) != 0) return false;
  if (word.find_first_of("xX") != std::string::npos) return false;
  char* end = nullptr;
  errno = 0;
  const double score = std::strtod(word.c_str(), &end);
  const bool is_out_of_range = errno == ERANGE && (std::isinf(score) || score == 0);
  return end == word.c_str() + word.size() && !std::isnan(score) && !is_out_of_range;
}

std::string flaw_of_add(const InputCommand& command, const CollectionType& type) {
  if (!command.flaw.empty()) return command.flaw;
  const std::vector<std::string>& words = command.words;
  for (size_t i = 2; type.name == "zset" && i < words.size(); i += 2) {
    if (!is_score(words[i])) return quoted_word(words[i]) + " is no score";
  }
  if (words.size() > 2 && (words.size() - 2) % type.words_per_entry == 0) return {};
  return "wrong number of arguments for " + std::string(type.add_command);
}

// An error inside EXEC would not undo the DEL before it, and no bytes would leave no key.
std::string flaw_of_part(const Words& words) {
  using storage::paged_string::kBytesMax;
  if (words.size() != 4 || words[3].empty())
    return "SETRANGE is taken with a key, an offset and some bytes";
  const auto offset = input::to_number<size_t>(words[2]);
  if (!offset || std::to_string(*offset) != words[2])
    return quoted_word(words[2]) + " is no offset";
  if (*offset > kBytesMax || *offset + words[3].size() > kBytesMax)
    return "a string has at most 512 MiB";
  return {};
}

std::expected<long long, std::string> time_of_pexpireat(const InputCommand& command) {
  if (!command.flaw.empty()) return std::unexpected(command.flaw);
  if (command.words.size() == 3) {
    if (const auto at_ms = input::to_number<long long>(command.words[2])) return *at_ms;
  }
  return std::unexpected("PEXPIREAT is taken with a key and a whole number only");
}

KeyPiece piece_of_command(InputCommand command, uint32_t database) {
  KeyPiece piece{.database = database, .line = command.line, .flaw = command.flaw};
  const Words& words = command.words;
  if (is_named(command, "script") && words.size() == 3 && input::lower_case(words[1]) == "load") {
    piece.type = "script";
  } else if (is_named(command, "function") && words.size() >= 3 &&
             input::lower_case(words[1]) == "load") {
    piece.type = "library";
  } else if (words.size() > 1 && !is_named(command, "auth")) {
    piece.key = words[1];
  }
  if (is_named(command, "set")) piece.type = "string";
  if (is_named(command, "torc.setv") && words.size() >= 3) piece.type = "causal";
  // Others, such as MULTI, can answer OK for what is never stored.
  if (piece.type.empty() && piece.flaw.empty()) {
    piece.flaw =
        "only SET and the other commands of a dump are taken, not " + quoted_word(words.front());
  }
  piece.is_abandoned = !piece.flaw.empty();
  if (!piece.is_abandoned) piece.commands.push_back(std::move(command.words));
  return piece;
}

class DumpReader {
 public:
  DumpReader(std::FILE* file, uint32_t database, const KeySink& sink)
      : reader_(file), chosen_(database), database_(database), sink_(sink) {}

  Outcome read() {
    while (peek() != nullptr) {
      if (Outcome done = read_key(); !done) return done;
    }
    if (is_broken()) return std::unexpected(ahead_.error());
    return {};
  }

 private:
  Outcome read_key() {
    if (!type_added_by(peek()).empty()) return read_compound(peek()->line, false);
    InputCommand command = take();
    if (is_named(command, "select")) return select(command);
    if (is_named(command, "del") && command.words.size() == 2 && command.flaw.empty()) {
      if (adds_to(peek(), command.words[1])) return read_compound(command.line, true);
      if (is_broken()) return {};
    }
    KeyPiece piece = piece_of_command(std::move(command), database_);
    if (piece.type == "causal" && is_on_key(peek(), "pexpireat", piece.key)) {
      if (const auto at_ms = time_of_pexpireat(*peek())) {
        piece.expires_at_ms = *at_ms;
        take();
      }
    }
    return sink_(std::move(piece));
  }

  // It is never skipped: the keys behind it would replace those of another database.
  Outcome select(const InputCommand& command) {
    const std::string place = "line " + std::to_string(command.line) + ": ";
    const bool is_plain = command.words.size() == 2 && command.flaw.empty();
    const auto number = is_plain ? input::to_number<uint32_t>(command.words[1]) : std::nullopt;
    if (!number) return std::unexpected(place + "SELECT takes the number of a database");
    if (chosen_ != 0 && *number != chosen_ && peek() != nullptr) {
      return std::unexpected(place + "it selects database " + command.words[1] +
                             ", and the address names database " + std::to_string(chosen_));
    }
    database_ = *number;
    return {};
  }

  Outcome read_compound(uint64_t line, bool replaces) {
    const std::string name = peek()->words[key_position(peek()->words)];
    const std::string_view type = type_added_by(peek());
    const std::string_view suffix = is_staging_key(name) ? kStagingSuffix : kFormerStagingSuffix;
    const bool is_staged = replaces && name.ends_with(suffix);
    std::string key = name.substr(0, name.size() - (is_staged ? suffix.size() : 0));
    PieceCutter cutter({.database = database_,
                        .key = key,
                        .type = std::string(type),
                        .replaces = replaces,
                        .is_in_parts = type == "string",
                        .line = line},
                       sink_);
    std::string flaw;
    while (adds_to(peek(), name) && type_added_by(peek()) == type) {
      if (Outcome added = add(take(), type, cutter, flaw); !added) return added;
    }
    if (is_staged && is_on_key(peek(), "del", name)) {  // the export has given the key up
      take();
      return cutter.abandon();
    }
    if (is_staged && !take_rename(name, key) && flaw.empty()) flaw = "the dump lacks its end";
    cutter.complete_name(key);
    std::optional<long long> expires_at_ms;
    if (is_on_key(peek(), "pexpireat", key)) {
      const auto at_ms = time_of_pexpireat(take());
      if (at_ms) expires_at_ms = *at_ms;
      if (!at_ms && flaw.empty()) flaw = at_ms.error();
    }
    if (!is_broken()) return flaw.empty() ? cutter.finish(expires_at_ms) : cutter.abandon(flaw);
    if (Outcome abandoned = cutter.abandon(); !abandoned) return abandoned;
    return std::unexpected(ahead_.error() + "; " + key_text(key, database_) + " of line " +
                           std::to_string(line) + " may lack a part, and is not imported");
  }

  // Only the first flaw is kept, and nothing is added after it.
  static Outcome add(InputCommand command, std::string_view type, PieceCutter& cutter,
                     std::string& flaw) {
    if (flaw.empty() && command.flaw.empty() && is_named(command, "hsetex"))
      return add_timed_field(std::move(command.words), cutter, flaw);
    const CollectionType* const collection = collection_type_named(type);
    if (flaw.empty())
      flaw = collection != nullptr ? flaw_of_add(command, *collection) : command.flaw;
    if (flaw.empty() && type == "string") flaw = flaw_of_part(command.words);
    if (!flaw.empty()) return {};
    if (collection == nullptr) return cutter.add_command(std::move(command.words));
    return cutter.add_elements(std::span(command.words).subspan(2));
  }

  static Outcome add_timed_field(Words words, PieceCutter& cutter, std::string& flaw) {
    const bool has_form = words.size() == kTimedFieldPosition + 2 &&
                          input::lower_case(words[2]) == "pxat" &&
                          input::lower_case(words[4]) == "fields" && words[5] == "1";
    const long long at_ms =
        has_form ? input::to_number<long long>(words[kFieldExpiryPosition]).value_or(0) : 0;
    if (at_ms <= 0) {
      flaw = "HSETEX is taken only as HSETEX key PXAT ms FIELDS 1 field value";
      return {};
    }
    const auto expiry_ms = static_cast<uint64_t>(at_ms);
    return cutter.add_elements(std::span(words).subspan(kTimedFieldPosition), {&expiry_ms, 1});
  }

  // `key` may be only the beginning of the name, and becomes all of it.
  bool take_rename(std::string_view from, std::string& key) {
    if (!is_on_key(peek(), "rename", from)) return false;
    InputCommand command = take();
    if (command.words.size() != 3 || staging_key_of(command.words[2]) != staging_key_of(key))
      return false;
    key = std::move(command.words[2]);
    return true;
  }

  // REQUIRES: peek() has returned a command.
  InputCommand take() {
    InputCommand command = std::move(*peek());
    has_peeked_ = false;
    return command;
  }

  // Null at the end of the input, and at an error.
  InputCommand* peek() {
    if (!std::exchange(has_peeked_, true)) ahead_ = reader_.next();
    if (!ahead_) return nullptr;
    std::optional<InputCommand>& command = *ahead_;
    return command ? &*command : nullptr;
  }

  bool is_broken() { return peek() == nullptr && !ahead_; }

  CommandReader reader_;
  const uint32_t chosen_;
  uint32_t database_;
  const KeySink& sink_;
  bool has_peeked_ = false;
  std::expected<std::optional<InputCommand>, std::string> ahead_;
};

}  // namespace

Outcome read_dump(std::FILE* file, uint32_t database, const KeySink& sink) {
  return DumpReader(file, database, sink).read();
}

}  // namespace torc::ctl
