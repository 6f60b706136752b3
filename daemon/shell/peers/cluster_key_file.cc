#include "daemon/shell/peers/cluster_key_file.h"

#include <spdlog/spdlog.h>

#include <filesystem>
#include <memory>
#include <system_error>
#include <utility>

#include "daemon/input/text.h"
#include "daemon/shell/text_file.h"

namespace torc::shell {

std::expected<ClusterKeyFile, std::string> ClusterKeyFile::open(const std::string& path) {
  ClusterKeyFile file(path);
  auto keys = file.read();
  if (!keys) return std::unexpected(path + ": " + keys.error());
  file.keys_ = std::make_shared<const ClusterKeys>(*std::move(keys));
  return file;
}

std::expected<ClusterKeys, std::string> ClusterKeyFile::read() const {
  const auto saved = read_text(path_);
  const auto text = saved ? input::utf8_text(*saved) : saved;
  if (!text) return std::unexpected(text.error());
  return ClusterKeys::parse(*text);
}

std::string ClusterKeyFile::warning() const {
  namespace fs = std::filesystem;
  std::error_code error;
  const fs::perms others = fs::status(path_, error).permissions() & fs::perms::others_read;
  if (error || others == fs::perms::none) return "";
  return path_ + ": every user of this machine can read the cluster key";
}

bool ClusterKeyFile::refresh() {
  if (!file_.has_changed()) return false;
  if (const std::string exposed = warning(); !exposed.empty()) spdlog::warn("{}", exposed);
  auto keys = read();
  if (!keys) {
    spdlog::error("{}: {}; the cluster keys stay as they were: {}", path_, keys.error(),
                  keys_->to_string());
    return false;
  }
  keys_ = std::make_shared<const ClusterKeys>(*std::move(keys));
  spdlog::info("cluster keys: {}", keys_->to_string());
  return true;
}

}  // namespace torc::shell
