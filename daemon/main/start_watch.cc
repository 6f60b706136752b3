#include "daemon/main/start_watch.h"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "daemon/main/secrets.h"
#include "daemon/shell/text_file.h"

namespace torc {
namespace {

// A cause outside the files, such as a lack of descriptors, ends without a change of them.
constexpr int kLooksUntilRetry = 10;
constexpr size_t kCauseBytesMax = 400;

bool is_pipe_or_device(const std::string& path) {
  std::error_code unknown;
  return std::filesystem::is_other(path, unknown);
}

std::string one_line(const std::string& cause) {
  std::string line = cause.substr(0, kCauseBytesMax);
  std::ranges::replace(line, '\n', ' ');
  return line + (cause.size() > kCauseBytesMax ? "..." : "");
}

}  // namespace

StartWatch::StartWatch(CommandLine command_line, Machine machine)
    : command_line_(std::move(command_line)), machine_(std::move(machine)) {
  machine_.resolve = nullptr;
  if (command_line_.file && !is_pipe_or_device(command_line_.file->path)) {
    settings_path_ = command_line_.file->path;
  }
}

const std::string& StartWatch::problem() {
  const bool is_due = looks_until_read_ == 1;
  if (looks_until_read_ > 0) --looks_until_read_;
  if (files_.has_changed() || is_due) read_files();
  return problem_;
}

void StartWatch::read_files() {
  if (!settings_path_.empty()) command_line_.file->text = shell::read_text(settings_path_);
  auto [config, findings, awaited] = read_config(command_line_, machine_);
  std::vector<std::string> paths = {config.tls_cert, config.tls_key, config.tls_ca};
  // OpenSSL would wait for a pipe's writer.
  if (std::ranges::any_of(paths, is_pipe_or_device)) config.tls_cert.clear();
  open_secrets(config, findings.errors);
  problem_ = findings.errors.empty() ? "" : one_line(findings.errors.front());
  looks_until_read_ = problem_.empty() ? 0 : kLooksUntilRetry;

  paths.insert(paths.end(), {settings_path_, config.users, config.cluster_key});
  if (paths == paths_) return;
  paths_ = std::move(paths);
  files_ = shell::FileWatch(paths_);
  looks_until_read_ = 1;  // they may have changed between the reading and the watch
}

}  // namespace torc
