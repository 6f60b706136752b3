#include "daemon/ctl/dump_reader.h"

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <cmath>
#include <cstdlib>
#include <unordered_map>
#include <utility>

#include "daemon/input/number.h"
#include "daemon/input/text.h"
#include "storage/varint.h"

namespace torc::ctl {
namespace {

// Memory for the elements of one collection. Only a Redis takes one that comes near it.
constexpr size_t kHeldCollectionBytesMax = size_t{1} << 30;
constexpr size_t kCollectionHeadBytes = 4;
constexpr size_t kScoreBytes = 8;

// With its length before it, in LEB128.
size_t element_bytes(size_t length) {
  return storage::varint_bytes(length) + length;
}

// Null if it adds to no collection.
const CollectionType* type_added_by(const InputCommand* command) {
  if (command == nullptr || command->words.size() < 2) return nullptr;
  for (const CollectionType& type : kCollectionTypes) {
    if (is_named(*command, input::lower_case(type.add_command))) return &type;
  }
  return nullptr;
}

bool has_key(const InputCommand* command, std::string_view key) {
  return command != nullptr && command->words.size() > 1 && command->words[1] == key;
}

// By the rules of Redis.
bool is_score(const std::string& word) {
  if (word.empty() || std::isspace(static_cast<unsigned char>(word.front())) != 0) return false;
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

std::expected<long long, std::string> time_of_pexpireat(const InputCommand& command) {
  if (!command.flaw.empty()) return std::unexpected(command.flaw);
  if (command.words.size() == 3) {
    if (const auto at_ms = input::to_number<long long>(command.words[2])) return *at_ms;
  }
  return std::unexpected("PEXPIREAT is taken with a key and a whole number only");
}

}  // namespace

size_t InputCollection::stored_bytes() const {
  size_t bytes = kCollectionHeadBytes;
  if (type->name == "list") {
    for (const std::string& element : elements) bytes += element_bytes(element.size());
    return bytes;
  }
  std::unordered_map<std::string_view, size_t> entries;
  for (size_t i = 0; i < elements.size(); i += type->words_per_entry) {
    const bool is_scored = type->name == "zset";
    const std::string& name = elements[is_scored ? i + 1 : i];
    size_t entry = element_bytes(name.size() + (is_scored ? kScoreBytes : 0));
    if (type->name == "hash") entry += element_bytes(elements[i + 1].size());
    size_t& largest = entries[name];
    largest = std::max(largest, entry);
  }
  for (const auto& [name, entry] : entries) bytes += entry;
  return bytes;
}

std::expected<std::optional<DumpEntry>, std::string> DumpReader::next() {
  if (peek() == nullptr) {
    if (*ahead_) return std::nullopt;
    return std::unexpected(ahead_->error());
  }
  DumpEntry entry;
  if (const CollectionType* const type = type_added_by(peek())) {
    entry.command = {peek()->line, {peek()->words[0], peek()->words[1]}};
    entry.collection = {.type = type};
  } else {
    entry.command = take();
    const InputCommand& first = entry.command;
    if (!is_named(first, "del") || first.words.size() != 2 || !first.flaw.empty()) return entry;
    if (peek() == nullptr && !*ahead_) return std::unexpected(ahead_->error());
    if (!has_key(peek(), first.words[1]) || type_added_by(peek()) == nullptr) return entry;
    entry.collection = {.type = type_added_by(peek()), .replaces = true};
  }
  read_collection(entry);
  if (!ahead_ || *ahead_) return entry;
  return std::unexpected(ahead_->error() + "; key " + quoted_word(entry.command.words[1]) +
                         " of line " + std::to_string(entry.command.line) +
                         " may lack a part, and is not imported");
}

void DumpReader::read_collection(DumpEntry& entry) {
  InputCollection& collection = *entry.collection;
  const std::string& key = entry.command.words[1];
  std::string& flaw = entry.command.flaw;
  size_t held_bytes = 0;
  while (has_key(peek(), key) && type_added_by(peek()) == collection.type) {
    InputCommand command = take();
    if (flaw.empty()) flaw = flaw_of_add(command, *collection.type);
    for (size_t i = 2; flaw.empty() && i < command.words.size(); ++i) {
      held_bytes += sizeof(std::string) + command.words[i].size();
      collection.elements.push_back(std::move(command.words[i]));
      if (held_bytes > kHeldCollectionBytesMax) flaw = "TOOBIG it takes more than 1 GiB of memory";
    }
  }
  if (has_key(peek(), key) && is_named(*peek(), "pexpireat")) {
    const auto at_ms = time_of_pexpireat(take());
    if (at_ms) collection.expires_at_ms = *at_ms;
    if (!at_ms && flaw.empty()) flaw = at_ms.error();
  }
}

InputCommand DumpReader::take() {
  return ***std::exchange(ahead_, std::nullopt);
}

const InputCommand* DumpReader::peek() {
  if (!ahead_) ahead_ = reader_.next();
  return *ahead_ && **ahead_ ? &***ahead_ : nullptr;
}

bool is_named(const InputCommand& command, std::string_view name) {
  return !command.words.empty() && input::lower_case(command.words.front()) == name;
}

}  // namespace torc::ctl
