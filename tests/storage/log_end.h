// Where the records of a log end. The file of a store that is open or was killed may go on with
// zeros (storage/rocks/log_space.h).
#pragma once

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <string>

namespace torc::storage {

// REQUIRES: the last record does not end in a zero byte.
inline uint64_t end_of_records(const std::filesystem::path& log) {
  std::string bytes(std::filesystem::file_size(log), '\0');
  std::ifstream(log).read(bytes.data(), std::ssize(bytes));
  return bytes.find_last_not_of('\0') + 1;
}

}  // namespace torc::storage
