#include "storage/rocks/store_files.h"

#include <rocksdb/metadata.h>
#include <rocksdb/transaction_log.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <memory>

#include "storage/engine/engine.h"
#include "storage/rocks/data_dir.h"

namespace torc::storage {

namespace fs = std::filesystem;

Result<std::vector<fs::path>> list_files(const fs::path& dir, const char* extension) {
  std::vector<fs::path> files;
  std::error_code error;
  for (fs::directory_iterator at(dir, error), end; !error && at != end; at.increment(error)) {
    const fs::path name = at->path().filename();
    if ((extension == nullptr || name.extension() == extension) && is_store_file(name.native()))
      files.push_back(at->path());
  }
  if (!error) return files;
  return std::unexpected(
      Status(StatusCode::kIoError, "cannot list " + dir.string() + ": " + error.message()));
}

std::vector<fs::path> files_of(const fs::path& dir, const char* extension) {
  return list_files(dir, extension).value_or(std::vector<fs::path>());
}

bool is_missing(const fs::path& file) {
  std::error_code error;
  return !fs::exists(file, error) && !error;
}

Status read_error(const fs::path& file) {
  const int error = errno;
  const std::string advice = error == EIO ? ". This may pass. " + std::string(kDamageAdvice) : "";
  return {StatusCode::kIoError,
          "cannot read " + file.string() + ": " + std::strerror(error) + advice};
}

uint64_t number_of_log(const fs::path& log) {
  return std::strtoull(log.stem().c_str(), nullptr, 10);
}

uint64_t oldest_needed_log(rocksdb::DB& db) {
  uint64_t number = 0;
  db.GetIntProperty(rocksdb::DB::Properties::kMinLogNumberToKeep, &number);
  return number;
}

std::optional<uint64_t> current_log(rocksdb::DB& db) {
  std::unique_ptr<rocksdb::LogFile> current;
  if (!db.GetCurrentWalFile(&current).ok()) return std::nullopt;
  return current->LogNumber();
}

std::optional<std::string> read_current(const fs::path& dir) {
  std::ifstream current(dir / "CURRENT");
  if (!current) return std::nullopt;
  std::string name;
  std::getline(current, name);
  const bool is_one_line = current.good() && current.peek() == EOF;
  if (current.bad()) return std::nullopt;
  return is_one_line ? name : "";
}

std::string manifest_of(const fs::path& dir) {
  return read_current(dir).value_or("");
}

std::set<fs::path> tables_of(rocksdb::DB& db) {
  std::vector<rocksdb::LiveFileMetaData> files;
  db.GetLiveFilesMetaData(&files);
  std::set<fs::path> names;
  for (const auto& file : files) names.insert(fs::path(file.name).filename());
  return names;
}

}  // namespace torc::storage
