// SyncedMark: a small file beside a store with the sequence number up to which the store was
// synced. It is written after each sync and synced itself only the first time: it can be behind, is
// exact after kill -9, and is never ahead. A store that ends before its mark has lost acknowledged
// writes. The file also has the ManifestMark. Used by the engine's one writer.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "storage/common/status.h"

namespace torc::storage {

// How far a manifest was synced (manifest.h).
struct ManifestMark {
  uint64_t number = 0;  // in its name; 0: there is no mark
  uint64_t bytes = 0;
  uint64_t hash = 0;  // of the last of these bytes
};

class SyncedMark {
 public:
  // Creates the file when it is missing. An error when it cannot be read or written.
  static Result<SyncedMark> open(const std::string& path);
  // The mark in the file; nullopt when there is none.
  static Result<std::optional<uint64_t>> read(const std::string& path);
  // Likewise. Older versions write none.
  static Result<ManifestMark> read_manifest(const std::string& path);
  SyncedMark(SyncedMark&& other) noexcept;
  ~SyncedMark();

  // The mark when the file was opened. nullopt: the file is new, or was torn by a crash.
  std::optional<uint64_t> found() const { return found_; }

  // Everything up to `sequence` is durable. A mark that cannot be written stays behind.
  void set(uint64_t sequence);
  // Each later set() writes it, too.
  void note(const ManifestMark& manifest) { manifest_ = manifest; }

 private:
  explicit SyncedMark(int fd) : fd_(fd) {}

  int fd_ = -1;
  std::optional<uint64_t> found_;
  bool is_file_synced_ = false;
  ManifestMark manifest_;
};

}  // namespace torc::storage
