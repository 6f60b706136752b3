// Settings: every value given to torcd, as text, with the flag or the line of the file it came
// from. A flag overrides the file, and unknown names are errors; config.cc checks the values.
#pragma once

#include <expected>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace torc {

struct Setting {
  std::string text;   // of a switch: "true" or "false"
  std::string where;  // "--name", or "FILE: name"
  bool is_flag = false;
  bool is_path = false;
};
using Settings = std::map<std::string, Setting, std::less<>>;

struct SettingsFile {
  std::string path;
  std::expected<std::string, std::string> text;  // or why it cannot be read
};

struct CommandLine {
  Settings flags;
  std::optional<SettingsFile> file;  // of --config
  bool only_checks = false;
};

// Why there is no CommandLine: one line for standard error, or, with exit code 0, the text that was
// requested (--help, --version).
struct ConfigError {
  int exit_code = 2;
  std::string text;
};

struct Findings {
  std::vector<std::string> errors;  // each keeps the daemon from starting
  std::vector<std::string> warnings;
};

std::expected<CommandLine, ConfigError> read_command_line(int argc, const char* const* argv);

// The flags, and the keys of the file that are sound. Nothing if the file is no TOML at all.
std::optional<Settings> read_settings(const CommandLine& command_line, Findings& findings);

// The error for bad flags or a bad file, on one line.
ConfigError bad_config(const std::string& what);

// A name or a choice as it is spelt here: "Data_Dir" is "data-dir".
std::string usual_spelling(std::string_view word);

}  // namespace torc
