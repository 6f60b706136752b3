// Settings: every value given to torcd, as text, with the flag, variable or line of the file
// it came from. A flag overrides a variable, and that the file; config.cc checks the values.
#pragma once

#include <expected>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/main/expansion.h"

namespace torc {

struct Setting {
  std::string text;      // of a switch: "true" or "false"
  std::string where;     // "--name", "TORCD_NAME" or "FILE: name"
  bool is_flag = false;  // or a variable: a shell may have read it before
  bool is_path = false;
};
using Settings = std::map<std::string, Setting, std::less<>>;

struct SettingsFile {
  std::string path;
  std::expected<std::string, std::string> text;  // or why it cannot be read
  std::string where = "--config";
};

struct CommandLine {
  Settings flags;
  Environment variables;             // those named TORCD_* that are not empty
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

std::expected<CommandLine, ConfigError> read_command_line(int argc, const char* const* argv,
                                                          const Environment& environment = {});

// Whether a flag or a variable asks for a log in JSON. It also reads a command line that is wrong.
bool asks_for_json_log(int argc, const char* const* argv, const Environment& environment);

// The flags, and the variables and keys of the file that are sound. Nothing if the file is no TOML
// at all.
std::optional<Settings> read_settings(const CommandLine& command_line, Findings& findings);

// The error for bad flags or a bad file, on one line.
ConfigError bad_config(const std::string& what);

// A name or a choice as it is spelt here: "Data_Dir" is "data-dir".
std::string usual_spelling(std::string_view word);

}  // namespace torc
