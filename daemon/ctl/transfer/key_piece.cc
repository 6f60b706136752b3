#include "daemon/ctl/transfer/key_piece.h"

#include <algorithm>
#include <cassert>
#include <iterator>
#include <utility>

#include "daemon/ctl/client.h"
#include "daemon/ctl/cluster_status.h"
#include "daemon/ctl/command_reader.h"
#include "daemon/ctl/counted.h"
#include "daemon/input/number.h"
#include "daemon/input/text.h"
#include "storage/types/collection.h"
#include "storage/types/field_lifetimes.h"

namespace torc::ctl {
namespace {

// So that a piece of empty words also ends, and has fewer commands than a transaction takes.
constexpr size_t kWordOverheadBytes = 16;
// Each name that is added to a large collection has a daemon read a page or two, and it limits
// these.
constexpr size_t kNamesOfPieceMax = 4096;
// A piece is one transaction, which a busy daemon has to run within its request timeout.
constexpr size_t kCommandsOfPieceMax = 1024;

size_t bytes_of_words(std::span<const std::string> words) {
  size_t bytes = 0;
  for (const std::string& word : words) bytes += kWordOverheadBytes + word.size();
  return bytes;
}

bool needs_parts(std::string_view string) {
  if (string.size() <= kPieceBytesMax) return false;
  constexpr size_t kSparseBytesPerByte = 256;  // so its commands have far fewer bytes than it
  const auto zeros = static_cast<size_t>(std::ranges::count(string, '\0'));
  return string.size() > storage::kValueBytesMax ||
         string.size() - zeros < string.size() / kSparseBytesPerByte;
}

}  // namespace

std::string staging_key_of(std::string_view key) {
  return std::string(key.substr(0, kStagingStemBytesMax)).append(kStagingSuffix);
}

int seconds_to_rename(size_t staged_bytes) {
  constexpr size_t kBytesPerSecondMin = 256 << 10;
  return Client::kAnswerTimeoutS + static_cast<int>(staged_bytes / kBytesPerSecondMin);
}

const CollectionType* collection_type_named(std::string_view name) {
  for (const CollectionType& type : kCollectionTypes) {
    if (type.name == name) return &type;
  }
  return nullptr;
}

size_t KeyPiece::bytes() const {
  size_t sum = 0;
  for (const Words& command : commands) sum += bytes_of_words(command);
  return sum;
}

std::vector<WordViews> KeyPiece::commands_on(std::string_view name) const {
  assert(is_compound());
  std::vector<WordViews> views;
  views.reserve(commands.size());
  for (const Words& command : commands) {
    views.emplace_back(command.begin(), command.end())[key_position(command)] = name;
  }
  return views;
}

Outcome KeyPiece::add_lead(ExpiryLead& lead) {
  Outcome known;
  const auto later = [&](long long at_ms) {
    const auto led_ms = lead.added_to(at_ms);
    if (!led_ms) known = std::unexpected(led_ms.error());
    return led_ms.value_or(at_ms);
  };
  if (expires_at_ms > 0) expires_at_ms = later(*expires_at_ms);
  for (Words& command : commands) {
    if (is_encoded && type == "hash" &&
        storage::carries_lifetimes(storage::ValueType::kHash, command[2]))
      storage::shift_lifetimes(command[2], later(0));
    const bool is_set = is_encoded || (type == "string" && !is_in_parts);
    if (!is_set && command.front() != kTimedFieldCommand) continue;
    // The options of a SET follow its value, and that of a field precedes it.
    const size_t end = is_set ? command.size() : kFieldExpiryPosition + 1;
    for (size_t i = is_set ? 4 : kFieldExpiryPosition; known && i < end; ++i) {
      const long long at_ms = input::to_number<long long>(command[i]).value_or(0);
      if (at_ms > 0 && input::lower_case(command[i - 1]) == "pxat")
        command[i] = std::to_string(later(at_ms));
    }
  }
  return known;
}

Outcome PieceCutter::add_elements(std::span<std::string> elements,
                                  std::span<const uint64_t> expiries) {
  const CollectionType* const type = collection_type_named(head_.type);
  assert(type != nullptr && elements.size() % type->words_per_entry == 0);
  for (size_t at = 0; at < elements.size(); at += type->words_per_entry) {
    const std::span<std::string> entry = elements.subspan(at, type->words_per_entry);
    if (const uint64_t at_ms = expiries.empty() ? 0 : expiries[at / 2]; at_ms != 0) {
      Outcome added =
          add_command({std::string(kTimedFieldCommand), head_.key, "PXAT", std::to_string(at_ms),
                       "FIELDS", "1", std::move(entry[0]), std::move(entry[1])});
      if (!added) return added;
      continue;
    }
    has_lasting_element_ = true;
    const bool looks_up = type->name != "list" && !(piece_.is_first && piece_.replaces);
    const size_t bytes_min = looks_up ? kPieceBytesMax / kNamesOfPieceMax : 0;
    if (Outcome made = make_room(std::max(bytes_of_words(entry), bytes_min)); !made) return made;
    if (piece_.commands.empty() || piece_.commands.back().front() != type->add_command)
      piece_.commands.push_back({std::string(type->add_command), head_.key});
    std::ranges::move(entry, std::back_inserter(piece_.commands.back()));
  }
  return {};
}

Outcome PieceCutter::add_command(Words command) {
  const size_t bytes = std::max(bytes_of_words(command), kPieceBytesMax / kCommandsOfPieceMax);
  if (Outcome made = make_room(bytes); !made) return made;
  piece_.commands.push_back(std::move(command));
  return {};
}

Outcome PieceCutter::add_bytes(size_t offset, std::string_view bytes) {
  constexpr size_t kPartBytesMax = kPieceBytesMax / 4 - 1024;  // four make a piece
  constexpr size_t kZerosMax = 256;  // in a row; more are worth another command
  for (size_t at = 0; (at = bytes.find_first_not_of('\0', at)) != bytes.npos;) {
    const size_t within = offset + at - part_offset_;
    if (part_.empty() || within > part_.size() + kZerosMax || within >= kPartBytesMax) {
      if (Outcome ended = end_part(); !ended) return ended;
      part_offset_ = offset + at;
    }
    part_.resize(offset + at - part_offset_);
    const std::string_view fitting = bytes.substr(at, kPartBytesMax - part_.size());
    const std::string_view run = fitting.substr(0, fitting.find('\0'));
    part_.append(run);
    at += run.size();
  }
  return {};
}

Outcome PieceCutter::end_part() {
  if (part_.empty()) return {};
  return add_command(
      {"SETRANGE", head_.key, std::to_string(part_offset_), std::exchange(part_, {})});
}

Outcome PieceCutter::end_string(size_t size) {
  const bool ends_with_zeros = part_offset_ + part_.size() < size;
  if (Outcome ended = end_part(); !ended || !ends_with_zeros) return ended;
  return add_command({"SETRANGE", head_.key, std::to_string(size - 1), std::string(1, '\0')});
}

Outcome PieceCutter::make_room(size_t bytes) {
  const bool fits = bytes_ == 0 || bytes_ + bytes <= kPieceBytesMax;
  bytes_ = fits ? bytes_ + bytes : bytes;
  if (fits) return {};
  KeyPiece full = std::exchange(piece_, head_);
  full.is_last = false;
  piece_.is_first = false;
  return sink_(std::move(full));
}

Outcome PieceCutter::finish(std::optional<long long> expires_at_ms) {
  piece_.expires_at_ms = expires_at_ms;
  piece_.may_vanish = head_.type == "hash" && !has_lasting_element_;
  return sink_(std::move(piece_));
}

Outcome PieceCutter::abandon(std::string flaw) {
  if (piece_.is_first && flaw.empty()) return {};
  piece_.commands.clear();
  piece_.is_abandoned = true;
  piece_.flaw = std::move(flaw);
  return sink_(std::move(piece_));
}

Outcome give_key(KeyPiece head, Words elements, std::optional<long long> expires_at_ms,
                 const KeySink& sink, std::span<const uint64_t> expiries) {
  assert(!elements.empty());
  const bool is_in_parts = head.is_in_parts = head.type == "string" && needs_parts(elements[0]);
  if (head.is_compound()) {
    PieceCutter cutter(std::move(head), sink);
    Outcome added =
        is_in_parts ? cutter.add_bytes(0, elements[0]) : cutter.add_elements(elements, expiries);
    if (added && is_in_parts) added = cutter.end_string(elements[0].size());
    return added ? cutter.finish(expires_at_ms) : added;
  }
  Words& command =
      head.commands.emplace_back(Words{head.type == "causal" ? "TORC.SETV" : "SET", head.key});
  for (std::string& value : elements) {
    if (command.size() > 2) command.emplace_back("AND");
    command.push_back(std::move(value));
  }
  if (expires_at_ms && head.type == "string") {
    command.insert(command.end(), {"PXAT", std::to_string(*expires_at_ms)});
  }
  if (head.type == "causal") head.expires_at_ms = expires_at_ms;
  return sink(std::move(head));
}

KeyPiece script_piece(std::string_view script) {
  return {.type = "script", .commands = {Words{"SCRIPT", "LOAD", std::string(script)}}};
}

KeyPiece library_piece(std::string_view code) {
  return {.type = "library", .commands = {Words{"FUNCTION", "LOAD", "REPLACE", std::string(code)}}};
}

std::string CodeCount::text() const {
  return (scripts > 0 ? " and " + counted(scripts, "script") : "") +
         (libraries > 0 ? " and " + counted(libraries, "library", "libraries") : "");
}

size_t key_position(const Words& command) {
  return input::lower_case(command.front()) == "xgroup" ? 2 : 1;
}

std::string key_text(std::string_view key, uint32_t database) {
  return "key " + quoted_word(key) +
         (database == 0 ? "" : " of database " + std::to_string(database));
}

}  // namespace torc::ctl
