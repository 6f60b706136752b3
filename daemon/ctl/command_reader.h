// CommandReader: reads the commands of a file for `torc import`, one at a time: arrays of the Redis
// protocol, and lines with the quoting of redis-cli, in any mix. It counts lines as an editor does,
// also those inside values. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace torc::ctl {

struct InputCommand {
  uint64_t line = 0;                 // where it begins, from 1
  std::vector<std::string> words{};  // with a flaw, those before it; else at least one
  std::string flaw{};                // why its line is no command; the next one can still be read
};

class CommandReader {
 public:
  // The file stays the caller's, and must outlive the reader.
  explicit CommandReader(std::FILE* file) : file_(file) {}

  // Nothing at the end of the input. After an error, which names the line or the kind of the file,
  // it is unknown where the next command begins.
  std::expected<std::optional<InputCommand>, std::string> next();

 private:
  std::expected<std::optional<InputCommand>, std::string> read_command();
  // With its end, if it has one. Empty at the end of the input.
  std::string read_line(size_t bytes_max);
  std::expected<std::vector<std::string>, std::string> read_array(std::string_view head);

  std::FILE* file_;
  uint64_t line_ = 1;  // of the next byte
};

// In double quotes, as such a line would have it, and cut if it is long. For messages.
std::string quoted_word(std::string_view word);

}  // namespace torc::ctl
