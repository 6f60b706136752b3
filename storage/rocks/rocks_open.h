// Opens a RocksDB. Every open goes through here. For the parts of RocksEngine and
// CheckpointReader.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/file_system.h>
#include <rocksdb/version.h>

#include <memory>
#include <string>

namespace torc::storage {

// The argument through which RocksDB hands over a store that it has opened.
inline auto opened_into(std::unique_ptr<rocksdb::DB>& db) {
#if ROCKSDB_MAJOR >= 10
  return &db;
#else
  return std::out_ptr(db);
#endif
}

inline rocksdb::Status open_rocks(const rocksdb::Options& options, const std::string& dir,
                                  std::unique_ptr<rocksdb::DB>& db) {
  return rocksdb::DB::Open(options, dir, opened_into(db));
}

// A store that is only read. Tables that the manifest does not list may be the only copy of their
// writes, and RocksDB 11.1 would delete them when it closes the store. So it can delete no file.
class ReadOnlyRocks {
 public:
  // REQUIRES: it is not open. After a failure it can be called again.
  rocksdb::Status open(rocksdb::Options options, const std::string& dir) {
    env_ = rocksdb::NewCompositeEnv(std::make_shared<KeptFiles>(options.env->GetFileSystem()));
    options.env = env_.get();
    return rocksdb::DB::OpenForReadOnly(options, dir, opened_into(db_));
  }

  // REQUIRES: open() has succeeded.
  rocksdb::DB& db() const { return *db_; }

 private:
  struct KeptFiles : rocksdb::FileSystemWrapper {
    using FileSystemWrapper::FileSystemWrapper;
    const char* Name() const override { return "torc.KeptFiles"; }
    rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& /*options*/,
                                 rocksdb::IODebugContext* /*debug*/) override {
      return rocksdb::IOStatus::NotSupported("the store is only read", path);
    }
    // RocksDB can also delete a file by moving it to its trash.
    rocksdb::IOStatus RenameFile(const std::string& path, const std::string& /*target*/,
                                 const rocksdb::IOOptions& options,
                                 rocksdb::IODebugContext* debug) override {
      return DeleteFile(path, options, debug);
    }
  };

  std::unique_ptr<rocksdb::Env> env_;  // outlives the store
  std::unique_ptr<rocksdb::DB> db_;
};

// Takes back one DisableFileDeletions(), and leaves those of other threads in force.
inline rocksdb::Status resume_file_deletions(rocksdb::DB& db) {
#if ROCKSDB_MAJOR >= 9
  return db.EnableFileDeletions();
#else
  return db.EnableFileDeletions(/*force=*/false);
#endif
}

}  // namespace torc::storage
