#include "daemon/ctl/command_reader.h"

#include <absl/strings/str_cat.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "daemon/input/number.h"
#include "daemon/input/quoting.h"
#include "daemon/input/text.h"

namespace torc::ctl {
namespace {

// What a Redis takes by default in one argument.
constexpr size_t kRedisBulkBytesMax = size_t{512} << 20;
constexpr size_t kCommandWordsMax = size_t{1} << 20;
constexpr size_t kLengthLineBytesMax = 32;
constexpr size_t kMarkBytes = 3;  // of a byte order mark
constexpr size_t kQuotedBytesMax = 100;
constexpr std::string_view kCrLf = "\r\n";
constexpr std::string_view kEscapeLetters = "nrtba";
constexpr std::string_view kEscapedBytes = "\n\r\t\b\a";

// What to do with a file that holds no commands, by its first line. Empty for other files.
std::string advice_for_file(std::string_view start) {
  if (start.starts_with("\x1f\x8b")) return "this is compressed: zcat FILE | torc import";
  if (start.starts_with("\xff\xfe") || start.starts_with("\xfe\xff")) {
    return "this is UTF-16: iconv -f UTF-16 -t UTF-8 FILE | torc import";
  }
  return {};
}

// The number in "*3\r\n" or "$5\r\n".
std::optional<size_t> declared_length(std::string_view line, char mark) {
  const auto length = input::take_number<size_t>(line, {&mark, 1});
  return line == kCrLf ? length : std::nullopt;
}

void split_inline(std::string_view text, InputCommand& command) {
  while (true) {
    std::string word;
    const auto is_taken = input::take_word(text, word);
    if (!is_taken) command.flaw = is_taken.error();
    if (!is_taken.value_or(false)) return;
    command.words.push_back(std::move(word));
  }
}

}  // namespace

std::expected<std::optional<InputCommand>, std::string> CommandReader::next() {
  auto command = read_command();
  if (std::ferror(file_) == 0) return command;
  return std::unexpected(std::string("it cannot be read: ") + std::strerror(errno));
}

std::expected<std::optional<InputCommand>, std::string> CommandReader::read_command() {
  InputCommand command;
  const auto fail = [&command](const std::string& why) {
    return std::unexpected("line " + std::to_string(command.line) + ": " + why);
  };
  while (command.words.empty() && command.flaw.empty()) {
    command.line = line_;
    std::string text = read_line(kRedisBulkBytesMax);
    if (text.empty()) return std::nullopt;
    if (command.line == 1) {
      if (std::string advice = advice_for_file(text); !advice.empty()) {
        return std::unexpected(std::move(advice));
      }
    }
    if (text.size() == kRedisBulkBytesMax) return fail("it is longer than 512 MiB");
    // On any line, since files that begin with a mark get joined.
    if (input::plain_text(text.substr(0, kMarkBytes)).empty()) text.erase(0, kMarkBytes);
    if (text.starts_with('$')) return fail("the command before it has more words than it declares");
    if (text.starts_with('*')) {
      auto words = read_array(text);
      if (!words) return fail(words.error());
      command.words = *std::move(words);
    } else {
      split_inline(text, command);
    }
  }
  return command;
}

std::string CommandReader::read_line(size_t bytes_max) {
  std::string text;
  while (text.size() < bytes_max && !text.ends_with('\n')) {
    const int byte = getc_unlocked(file_);
    if (byte == EOF) break;
    text += static_cast<char>(byte);
  }
  if (text.ends_with('\n')) ++line_;
  return text;
}

std::expected<std::vector<std::string>, std::string> CommandReader::read_array(
    std::string_view head) {
  std::vector<std::string> words;
  const auto fail = [&](const std::string& why) {
    const std::string key = words.size() > 1 ? " (key " + quoted_word(words[1]) + ")" : "";
    const bool is_cut = std::feof(file_) != 0;
    return std::unexpected((is_cut ? "the input ends in the middle of a command" : why) + key);
  };
  const auto count = declared_length(head, '*');
  if (!count || *count > kCommandWordsMax) {
    return fail("expected *COUNT and CRLF, not " + quoted_word(head));
  }
  size_t room = kRedisBulkBytesMax;
  while (words.size() < *count) {
    const std::string text = read_line(kLengthLineBytesMax);
    const auto length = declared_length(text, '$');
    if (!length) return fail("expected $LENGTH and CRLF, not " + quoted_word(text));
    if (*length > room) return fail("the command is longer than 512 MiB");
    room -= *length;
    std::string word(*length + kCrLf.size(), '\0');
    if (std::fread(word.data(), 1, word.size(), file_) != word.size() || !word.ends_with(kCrLf)) {
      return fail("a word does not have the " + std::to_string(*length) +
                  " bytes that it declares");
    }
    line_ += static_cast<uint64_t>(std::ranges::count(word, '\n'));
    word.resize(*length);
    words.push_back(std::move(word));
  }
  return words;
}

std::string quoted_word(std::string_view word) {
  std::string text = "\"";
  for (const char byte : word.substr(0, kQuotedBytesMax)) {
    if (byte == '"' || byte == '\\') {
      text += {'\\', byte};
    } else if (const size_t known = kEscapedBytes.find(byte); known != std::string_view::npos) {
      text += {'\\', kEscapeLetters[known]};
    } else if (byte >= ' ' && byte <= '~') {
      text += byte;
    } else {
      absl::StrAppend(&text, "\\x", absl::Hex(byte, absl::kZeroPad2));
    }
  }
  return text + (word.size() > kQuotedBytesMax ? "\"..." : "\"");
}

}  // namespace torc::ctl
