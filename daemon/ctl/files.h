// Reads whole files and standard input, and writes standard output. Errors name the file and the
// system's reason. Plain functions.
#pragma once

#include <cstddef>
#include <cstdio>
#include <expected>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

namespace torc::ctl {

// Leaves standard input open.
struct CloseFile {
  void operator()(std::FILE* file) const;
};
using File = std::unique_ptr<std::FILE, CloseFile>;

// "-" is standard input, for both.
std::expected<File, std::string> open_input(const std::string& name);
std::expected<std::string, std::string> read_file(const std::string& name, size_t bytes_max);

// A standard stream that is closed would be the next socket, and values would go to the daemon as
// commands. This takes its number, and it still cannot be used.
void reserve_closed_streams();

// An error if anything that was printed to standard output could not be written.
std::expected<void, std::string> flush_output();
void print(std::string_view text, std::FILE* to = stdout);
// `as_ascii` escapes all other characters, of which a terminal obeys some.
void print_json(const nlohmann::json& json, bool as_ascii = false);

}  // namespace torc::ctl
