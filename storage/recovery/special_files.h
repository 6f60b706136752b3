// Opening a named pipe waits for its other end, and a device may never end. A start refuses both
// (data_dir.h); this is for those that take the name of a file while the store is open.
#pragma once

#include <filesystem>
#include <fstream>
#include <memory>

namespace rocksdb {
class FileSystem;
}

namespace torc::storage {

// A named pipe, device or socket, also behind a link.
bool is_special(const std::filesystem::path& path);

// Binary. A special file reads as an empty one.
std::ifstream open_to_read(const std::filesystem::path& path);
// Binary, and emptied. The stream has failed if the file is special.
std::ofstream open_to_write(const std::filesystem::path& path);

// `disk`, but opening a named pipe is an error that names it.
std::shared_ptr<rocksdb::FileSystem> without_pipes(
    const std::shared_ptr<rocksdb::FileSystem>& disk);

}  // namespace torc::storage
